"""Ports are lent by a create and settled by a worker, at the same moment."""

import threading
from datetime import timedelta

import pytest
from django.db import IntegrityError, connection, transaction

from clusters.engine import ports
from clusters.engine.journal import Journal
from clusters.models import Cluster, Host, Member, PortLease

LEASE = timedelta(seconds=30)


@pytest.fixture
def settling(create):
    """A worker, on a thread of its own, that writes down the ports of a."""
    operation = create("a", size=1)
    operation.claim("me", LEASE)
    journal, cluster = Journal(operation, LEASE), Cluster.objects.get(name="a")
    spec = cluster.to_spec()

    def settle():
        try:
            ports._save_ports(journal, cluster, spec)
        finally:
            connection.close()

    return threading.Thread(target=settle)


def test_create_and_worker_do_not_deadlock(create, settling, caplog):
    """The create holds the host and wants a port; the worker holds the port."""
    create("b", size=1)
    wanted = Member.objects.get(cluster__name="a").client_port
    other_member = Member.objects.get(cluster__name="b")
    with transaction.atomic():
        host = Host.objects.select_for_update().get()
        settling.start()
        settling.join(0.5)
        with pytest.raises(IntegrityError), transaction.atomic():
            PortLease.objects.create(host=host, port=wanted, member=other_member)
    settling.join(60)
    assert not settling.is_alive()
    assert PortLease.objects.get(port=wanted).member.cluster.name == "a"
    assert "did not answer" not in caplog.text, "one was ended, and began anew"

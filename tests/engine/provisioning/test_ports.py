"""A create allocates ports while a worker is saving its own."""

import threading
from datetime import timedelta

import pytest
from django.db import IntegrityError, connection, transaction

from clusters.engine.operations import port_conflicts
from clusters.engine.operations.journal import Journal
from clusters.models import Cluster, Host, Member, PortLease

LEASE = timedelta(seconds=30)


@pytest.fixture
def settling(create):
    """Return a worker thread, not yet started, that saves the ports of cluster `a`."""
    operation = create("a", size=1)
    operation.claim("me", LEASE)
    journal, cluster = Journal(operation, LEASE), Cluster.objects.get(name="a")
    spec = cluster.to_spec()

    def settle():
        try:
            port_conflicts._save_ports(journal, cluster, spec)
        finally:
            connection.close()

    return threading.Thread(target=settle)


def test_create_and_worker_do_not_deadlock(create, settling, caplog):
    """The create locks the host and needs a port; the worker locks that port."""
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

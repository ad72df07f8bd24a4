"""A create or join with TLS waits for both directions of every pair of members."""

from contextlib import closing

import pytest
from django.db import connection

from clusters.etcd.fake_connection import FakeConnection
from clusters.models import Cluster


@pytest.fixture
def cut(monkeypatch):
    """Give fake members metrics; return the set of links that they report as down."""
    links = set()

    def metrics(_self, name, _seconds):
        with closing(connection):  # that of a thread which is about to end
            spec = Cluster.objects.get().to_spec()
        lines = (
            f'etcd_network_active_peers{{Local="1",Remote="{spec.member_id(m):x}"}} '
            f"{int((name, m.name) not in links)}\n"
            for m in spec.peers
        )
        return "\netcd_server_has_leader 1\n" + "".join(lines)

    monkeypatch.setattr(FakeConnection, "metrics", metrics)
    return links


@pytest.mark.parametrize("link", [("etcd1", "etcd3"), ("etcd3", "etcd1")])
def test_a_one_way_link_fails_the_create_by_name(create, finish, cut, settings, link):
    cut.add(link)
    settings.PANEL_BOOTSTRAP_SECONDS = 3
    done = finish(create(tls=True))
    assert (done.state, done.code) == ("failed", "peer_link_broken")
    assert "{} cannot connect to {}".format(*link) in done.explanation
    assert not Cluster.objects.exists()


def test_a_create_succeeds_when_all_links_are_up(create, finish, cut):
    assert finish(create(tls=True)).state == "succeeded"

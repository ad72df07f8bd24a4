"""Probes of real members over channels that stay open."""

from dataclasses import replace

import psutil
import pytest

from clusters.core.etcd.access import Endpoint, MemberAccess
from clusters.core.etcd.credentials import EtcdLogin
from clusters.etcd.channels import CONNECTION_LOST, ChannelPool
from clusters.etcd.connection import EtcdConnection
from tests.etcd.conftest import site_with  # noqa: F401 (a fixture)
from tests.etcd.test_status import TIMEOUT, enable_auth
from tests.up.panels import until

pytestmark = pytest.mark.real


@pytest.fixture
def pool():
    pool = ChannelPool(limit=2)
    yield pool
    pool.close_idle(0)


@pytest.fixture
def build(site_with):  # noqa: F811 (the fixture)
    def make(size):
        site = site_with("3.7", size)
        site.build()
        return site, [site.spec.endpoint(member) for member in site.spec.members]

    return make


def connections(endpoints):
    """Return this process's ends of its connections to the endpoints."""
    ports = {int(endpoint.rpartition(":")[2]) for endpoint in endpoints}
    own = psutil.Process().net_connections()
    return {one.laddr for one in own if one.raddr and one.raddr.port in ports}


def test_channels_are_reused_up_to_the_limit(build, pool):
    _, endpoints = build(3)
    seen = []
    for _ in range(2):
        assert all(pool.probe(e, TIMEOUT, None, None).serves for e in endpoints)
        until(lambda: len(connections(endpoints)) == 2)
        seen.append(connections(endpoints))
    assert seen[0] == seen[1]
    pool.close_idle(0)
    until(lambda: not connections(endpoints))


def test_a_full_check_replaces_the_channels_and_leaves_them_open(build, pool):
    _, (endpoint,) = build(1)
    access = MemberAccess(client=Endpoint.from_url(f"http://{endpoint}"))
    assert EtcdConnection(lambda _: access, pool).probe("a", TIMEOUT).serves
    old = connections([endpoint])
    assert EtcdConnection(lambda _: access, pool).probe_all("a", TIMEOUT)["a"].serves
    until(lambda: not connections([endpoint]) & old)
    new = connections([endpoint])
    assert EtcdConnection(lambda _: access, pool).probe("a", TIMEOUT).serves
    assert (len(new), connections([endpoint])) == (1, new)


def test_a_restart_between_two_probes_is_reported_once(build, pool):
    site, (endpoint,) = build(1)
    (member,) = site.spec.members
    assert pool.probe(endpoint, TIMEOUT, None, None).serves
    site.driver.stop_instance(site.id_of(member))
    assert "stopping grpc server due to error" not in site.last_lines(member)
    site.start(member)
    site.await_service(member)
    assert pool.probe(endpoint, TIMEOUT, None, None).error == CONNECTION_LOST
    assert pool.probe(endpoint, TIMEOUT, None, None).serves


def test_an_open_channel_follows_authentication_being_enabled(build, pool):
    site, (endpoint,) = build(1)
    root = EtcdLogin(user="root", password="x")
    assert not pool.probe(endpoint, TIMEOUT, root, None).wants_login
    enable_auth(site.spec.members[0])
    report = pool.probe(endpoint, TIMEOUT, root, None)
    assert (report.serves, report.is_authenticated, len(pool)) == (True, True, 1)


def test_only_members_of_one_cluster_share_a_member_list(build, pool):
    _, (first, second, _) = build(3)
    peer = pool.probe(first, TIMEOUT, None, None)
    assert pool.probe(second, TIMEOUT, None, None, peer).members is peer.members
    foreign = replace(peer, cluster_id=1, members=peer.members[:1])
    assert len(pool.probe(second, TIMEOUT, None, None, foreign).members) == 3


@pytest.mark.parametrize("login", [None, EtcdLogin(user="root", password="x")])
def test_a_read_confirms_only_the_same_member_in_the_same_term(build, pool, login):
    site, (endpoint,) = build(1)
    if login:
        enable_auth(site.spec.members[0])
    expected = replace(pool.probe(endpoint, TIMEOUT, login, None), db_size=1)

    def confirm(report, login=login):
        return pool.probe(endpoint, TIMEOUT, login, None, expected=report)

    assert confirm(expected) is expected
    for name in ("cluster_id", "member_id", "raft_term", "revision"):
        other = replace(expected, **{name: getattr(expected, name) + 1})
        assert not confirm(other).serves
        # On a new channel, the member may have been restarted.
        assert confirm(expected).db_size > 1
    assert confirm(expected, None).serves is (login is None)

"""Patroni and kube-apiserver stay attached through two restores and an undo."""

from contextlib import closing

import pytest

from clusters.etcd.compat import open_client
from tests.clients.kubernetes import ETCD_PREFIX, api_server
from tests.clients.patroni import LEADER_KEY, assert_setting_reaches_all, patroni
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.conftest import driven_panel
from tests.scenarios.discovery_setup import version
from tests.up.panels import until

pytestmark = pytest.mark.guarantee

NAME = "shared"


@pytest.fixture
def driven(tmp_path):
    yield from driven_panel(tmp_path, {})


@pytest.fixture
def members(driven):
    driven.succeeded(driven.create(NAME, "local", version=version("3.6")))
    return endpoints(driven, NAME)


@pytest.fixture
def kubernetes(members, tmp_path):
    flags = ["--etcd-servers=" + ",".join(f"http://{one}" for one in members)]
    with api_server(tmp_path / "kubernetes", flags) as server:
        yield server


@pytest.fixture
def postgres(members):
    """Each node with a session, which a demotion or a restart would end."""
    with (
        patroni({"hosts": members}) as (primary, replica),
        primary.connect() as first,
        replica.connect() as second,
    ):
        yield [(primary, first), (replica, second)]


def read(members, prefix):
    host, _, port = members[0].rpartition(":")
    with closing(open_client(host, int(port), 60.0)) as client:
        return list(client.get_prefix(prefix))


def assert_lists_match_etcd(kubernetes, members, expected):
    stored = {
        found.key.decode().removeprefix(ETCD_PREFIX): found.mod_revision
        for _, found in read(members, ETCD_PREFIX)
    }
    assert stored.keys() == expected
    # A consistent list may fail while the server reconnects, but is never wrong.
    assert until(kubernetes.listed) == stored
    cached = "?resourceVersion=0"  # from the watch cache, which may lag
    until(lambda: kubernetes.listed(cached) == stored)


def assert_patroni_follows_etcd(postgres, members, work_mem):
    assert_setting_reaches_all(postgres, work_mem)
    assert [value for value, _ in read(members, LEADER_KEY)] == [b"primary"]


def test_clients_follow_two_restores_and_an_undo(driven, members, kubernetes, postgres):
    in_snapshot = kubernetes.create("snapshot", 5)
    submit_and_wait(driven, "POST", f"/clusters/{NAME}/snapshots/")
    snapshot = driven.get(f"/clusters/{NAME}/snapshots/")["results"][0]["id"]
    restore = f"/snapshots/{snapshot}/restore/", {"in_place": True, "confirm": NAME}
    kubernetes.create("original", 20)

    submit_and_wait(driven, "POST", *restore)
    assert_lists_match_etcd(kubernetes, members, in_snapshot)
    assert_patroni_follows_etcd(postgres, members, "5MB")
    after_first = in_snapshot | kubernetes.create("first", 20)
    assert_lists_match_etcd(kubernetes, members, after_first)

    submit_and_wait(driven, "POST", *restore)
    assert_lists_match_etcd(kubernetes, members, in_snapshot)
    assert_patroni_follows_etcd(postgres, members, "6MB")
    after_second = in_snapshot | kubernetes.create("second", 40)
    assert_lists_match_etcd(kubernetes, members, after_second)

    submit_and_wait(
        driven, "POST", f"/clusters/{NAME}/undo-restore/", {"confirm": NAME}
    )
    assert_lists_match_etcd(kubernetes, members, after_first)
    assert_patroni_follows_etcd(postgres, members, "7MB")
    after_undo = after_first | kubernetes.create("undone", 5)
    assert_lists_match_etcd(kubernetes, members, after_undo)

"""The members of a cluster get other etcd options, one after the other."""

import pytest

from clusters import actions, queries
from clusters.engine import watch
from clusters.models import Cluster, Operation
from clusters.queries import ChangeRequest
from tests.engine.changing import is_well, refused
from tests.engine.conftest import ASKER

OTHER = {"snapshot_count": 5000}


def made_of(world):
    """What each member was made of, as a hash."""
    labels = world.labels()["instances"]
    return {name: found["io.etcdpanel.spec"] for name, found in labels.items()}


def made(world, before):
    """Who was made anew since then, in order."""
    calls = world.calls()[before:]
    return [c["target"] for c in calls if c["verb"] == "create_instance"]


def test_all_members_have_them_and_their_data(cluster, change, world):
    change("lead", "etcd1")
    before, volumes = len(world.calls()), world.things()["volumes"]
    revision = world.write(queries.cluster_page("a").endpoints[0])
    assert change("configure", options=OTHER).state == "succeeded"
    is_well(3)
    assert queries.cluster_page("a").options == OTHER
    assert made(world, before) == ["a-etcd2", "a-etcd3", "a-etcd1"]
    assert world.things()["volumes"] == volumes
    assert world.write(queries.cluster_page("a").endpoints[0]) == revision + 1
    assert change("configure", options={"snapshot_count": None}).state == "succeeded"
    assert queries.cluster_page("a").options == {}


def test_one_that_does_not_come_back_has_its_old_ones_again(cluster, change, world):
    change("lead", "etcd1")
    first = made_of(world)["a-etcd1"]
    world.die_on_start("a-etcd3", ["unknown flag"])
    done = change("configure", options=OTHER)
    assert (done.state, done.code) == ("failed", "member_exited")
    is_well(3)
    assert queries.cluster_page("a").options == {}
    old = made_of(world)
    assert old["a-etcd1"] == first, "nobody had come to it"
    for value in (5000, None):
        change("configure", options={"snapshot_count": value})
    new = made_of(world)
    assert (new["a-etcd2"], new["a-etcd3"]) == (old["a-etcd2"], old["a-etcd3"])


def test_a_retry_asks_for_the_same(cluster, change, world, finish):
    world.die_on_start("a-etcd3", ["it died"])
    failed = change("configure", options=OTHER)
    done = finish(actions.retry_operation(ASKER, failed.id))
    assert done.state == "succeeded", done
    assert queries.cluster_page("a").options == OTHER


def test_a_long_heartbeat_comes_after_the_long_election_timeout(cluster, change, world):
    before = len(world.calls())
    slow = {"heartbeat_interval": 1500, "election_timeout": 15_000}
    assert change("configure", options=slow).state == "succeeded"
    assert queries.cluster_page("a").options == slow
    assert len(made(world, before)) == 6
    is_well(3)


def test_a_stopped_member_has_them_when_it_starts(cluster, change, world):
    change("stop", "etcd2")
    before = made_of(world)
    accepted = {"accept": ["breaks_quorum"], "confirm": "a"}
    assert change("configure", options=OTHER, **accepted).state == "succeeded"
    assert queries.cluster_page("a").members[1].cause == "stopped"
    assert made_of(world)["a-etcd2"] != before["a-etcd2"]
    assert change("start", "etcd2").state == "succeeded"
    is_well(3)


@pytest.mark.parametrize(
    ("options", "code"),
    [
        ({}, "options_unchanged"),
        ({"snapshot_count": 1}, "option_invalid"),
        ({"data_dir": "/tmp"}, "option_invalid"),
        ({"heartbeat_interval": 900}, "election_timeout_too_short"),
        ({"quota_backend_bytes": 16 * 1024**2}, "quota_below_data"),
    ],
)
def test_what_is_refused(cluster, world, options, code):
    world.fill("a-etcd2", 20 * 1024**2)
    watch.observe_cluster(cluster)
    assert refused("configure", options=options) == [code]


def test_whoever_is_down_must_serve_first(cluster, world):
    world.remove("a-etcd3")
    watch.observe_cluster(cluster)
    assert "other_member_down" in refused("configure", options=OTHER)


def test_a_database_that_has_grown_meanwhile_is_seen(cluster, world, finish):
    watch.observe_cluster(cluster)
    quota = {"quota_backend_bytes": 16 * 1024**2}
    operation = actions.change_members(
        ASKER, "a", ChangeRequest(kind="configure", options=quota)
    )
    world.fill("a-etcd2", 20 * 1024**2)
    done = finish(operation)
    assert (done.state, done.code) == ("rejected", "quota_below_data")
    assert Operation.objects.filter(touched=True).count() == 1  # the create
    assert Cluster.objects.get().options == {}

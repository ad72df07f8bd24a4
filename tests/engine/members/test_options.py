"""Rolling changes of a cluster's etcd options."""

import pytest

from clusters import actions, queries
from clusters.core.errors import SpecError
from clusters.engine.health import full_check
from clusters.models import Cluster, Operation
from clusters.queries import ChangeRequest
from tests.engine.change_helpers import assert_healthy, get_rejection_codes
from tests.engine.conftest import ACTOR

NEW_OPTIONS = {"snapshot_count": 5000}


def get_spec_hashes(world):
    """Return the configuration hash of each instance, by name."""
    labels = world.labels()["instances"]
    return {name: found["io.etcdpanel.spec"] for name, found in labels.items()}


def get_recreated(world, before):
    """Return the instances created since call number `before`, in order."""
    calls = world.calls()[before:]
    return [c["target"] for c in calls if c["verb"] == "create_instance"]


def test_options_are_applied_and_data_is_kept(cluster, change, world):
    change("lead", "etcd1")
    before, volumes = len(world.calls()), world.things()["volumes"]
    revision = world.write(queries.cluster_page("a").endpoints[0])
    assert change("configure", options=NEW_OPTIONS).state == "succeeded"
    assert_healthy(3)
    assert queries.cluster_page("a").options == NEW_OPTIONS
    assert get_recreated(world, before) == ["a-etcd2", "a-etcd3", "a-etcd1"]
    assert world.things()["volumes"] == volumes
    assert world.write(queries.cluster_page("a").endpoints[0]) == revision + 1
    assert change("configure", options={"snapshot_count": None}).state == "succeeded"
    assert queries.cluster_page("a").options == {}


def test_failed_member_rolls_back_to_the_old_options(cluster, change, world):
    change("lead", "etcd1")
    first = get_spec_hashes(world)["a-etcd1"]
    world.die_on_start("a-etcd3", ["unknown flag"])
    done = change("configure", options=NEW_OPTIONS)
    assert (done.state, done.code) == ("failed", "member_exited")
    assert_healthy(3)
    assert queries.cluster_page("a").options == {}
    old = get_spec_hashes(world)
    assert old["a-etcd1"] == first, "nobody had come to it"
    for value in (5000, None):
        change("configure", options={"snapshot_count": value})
    new = get_spec_hashes(world)
    assert (new["a-etcd2"], new["a-etcd3"]) == (old["a-etcd2"], old["a-etcd3"])


def test_retry_applies_the_same_options(cluster, change, world, finish):
    world.die_on_start("a-etcd3", ["it died"])
    failed = change("configure", options=NEW_OPTIONS)
    done = finish(actions.retry_operation(ACTOR, failed.id))
    assert done.state == "succeeded", done
    assert queries.cluster_page("a").options == NEW_OPTIONS


def test_election_timeout_is_raised_before_the_heartbeat(cluster, change, world):
    before = len(world.calls())
    slow = {"heartbeat_interval": 1500, "election_timeout": 15_000}
    assert change("configure", options=slow).state == "succeeded"
    assert queries.cluster_page("a").options == slow
    assert len(get_recreated(world, before)) == 6
    assert_healthy(3)


def test_stopped_member_gets_the_options_and_stays_stopped(cluster, change, world):
    change("stop", "etcd2")
    before = get_spec_hashes(world)
    accepted = {"accept": ["breaks_quorum"], "confirm": "a"}
    assert change("configure", options=NEW_OPTIONS, **accepted).state == "succeeded"
    assert queries.cluster_page("a").members[1].cause == "stopped"
    assert get_spec_hashes(world)["a-etcd2"] != before["a-etcd2"]
    assert change("start", "etcd2").state == "succeeded"
    assert_healthy(3)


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
def test_invalid_options_are_rejected(cluster, world, options, code):
    world.fill("a-etcd2", 20 * 1024**2)
    full_check.observe_cluster(cluster)
    assert get_rejection_codes("configure", options=options) == [code]


def test_change_is_rejected_while_a_member_is_down(cluster, world):
    world.remove("a-etcd3")
    full_check.observe_cluster(cluster)
    assert "other_member_down" in get_rejection_codes("configure", options=NEW_OPTIONS)


def test_quota_is_checked_again_when_the_operation_starts(cluster, world, finish):
    full_check.observe_cluster(cluster)
    quota = {"quota_backend_bytes": 16 * 1024**2}
    operation = actions.change_members(
        ACTOR, "a", ChangeRequest(kind="configure", options=quota)
    )
    world.fill("a-etcd2", 20 * 1024**2)
    done = finish(operation)
    assert (done.state, done.code) == ("rejected", "quota_below_data")
    assert Operation.objects.filter(touched=True).count() == 1  # the create
    assert Cluster.objects.get().options == {}


def test_other_flag_is_accepted_once_and_checked_before_a_downgrade(form, change):
    form(version="3.7.4")
    options = {"priority_request": True}
    assert get_rejection_codes("configure", options=options) == ["other_flag"]
    done = change("configure", options=options, accept=["other_flag"])
    assert done.state == "succeeded"
    assert change("configure", options=NEW_OPTIONS).state == "succeeded"
    assert get_rejection_codes("downgrade", version="3.6.17") == ["option_invalid"]


@pytest.mark.parametrize("off", [False, None])
def test_turning_lease_checkpoints_off_needs_acceptance(form, change, off):
    form(version="3.7.4")
    change("configure", options={"lease_checkpoint": True}, accept=["other_flag"])
    change("configure", options=NEW_OPTIONS)
    options = {"lease_checkpoint": off}
    with pytest.raises(SpecError) as refused:
        change("configure", options=options, accept=["other_flag"])
    assert [one.code for one in refused.value.problems] == ["lease_remainders"]
    accept = ["other_flag", "lease_remainders"]
    assert change("configure", options=options, accept=accept).state == "succeeded"

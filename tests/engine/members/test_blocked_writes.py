"""Operations when writes stay blocked or the disk is too full to defragment."""

import pytest

from clusters import actions, queries
from clusters.core.errors import BackendError
from clusters.core.plan import StepKind
from clusters.core.text import quote
from clusters.engine.hosts.volume_data import has_formed
from clusters.engine.steps import space
from clusters.etcd.fake_connection import FakeMaintenance
from clusters.models import Cluster, Snapshot
from tests.engine.conftest import ACTOR, set_step_timeout

pytestmark = pytest.mark.guarantee

QUOTA = {"quota_backend_bytes": 64 * 1024**2}


def called_methods(world):
    return [call["verb"] for call in world.calls()]


def test_a_failed_check_keeps_the_change_and_is_retried_alone(
    cluster, change, world, finish
):
    world.refuse("member_test_write", code="maintenance_refused")
    done = change("configure", options=QUOTA)
    assert (done.state, done.code) == ("failed", "writes_blocked")
    assert not any(step.rollback for step in done.steps)
    assert queries.cluster_options("a") == QUOTA

    again = finish(actions.retry_operation(ACTOR, done.id))
    assert (again.kind, again.state) == ("clear_alarms", "succeeded")


def test_other_options_can_change_while_writes_are_blocked(cluster, change, world):
    world.refuse("member_test_write", code="maintenance_refused")
    assert change("configure", options={"snapshot_count": 5000}).state == "succeeded"


def test_a_write_that_times_out_counts_as_blocked(cluster, change, world, monkeypatch):
    set_step_timeout(monkeypatch, StepKind.VERIFY_WRITES, 0)
    world.refuse("member_test_write", code="members_unavailable")
    assert change("clear_alarms").code == "writes_blocked"


def test_a_restored_cluster_that_refuses_writes_is_kept(cluster, world, finish):
    finish(actions.take_snapshot(ACTOR, "a"))
    world.refuse("member_test_write", code="maintenance_refused")
    done = finish(actions.restore_as_new(ACTOR, Snapshot.objects.get().pk, name="b"))
    assert (done.state, done.code) == ("failed", "writes_blocked")
    assert queries.cluster_page("b").serving == 3
    assert has_formed(Cluster.objects.get(name="b"))


def test_defragmenting_does_not_start_without_disk_space(
    cluster, change, world, monkeypatch
):
    monkeypatch.setattr(space, "SETTLE_SECONDS", 0)
    world.free_disk(1000)
    done = change("free_space")
    assert (done.state, done.code) == ("failed", "disk_full")
    assert "member_defragment" not in called_methods(world)


def test_disk_full_during_defragmentation_advises_a_restart(
    cluster, change, monkeypatch
):
    def fail(_self):
        message = quote("write db.tmp.1: no space left on device")
        raise BackendError(message, code="maintenance_refused")

    monkeypatch.setattr(FakeMaintenance, "defragment", fail)
    done = change("defragment")
    assert done.code == "disk_full"
    assert "etcdpanel member restart a etcd" in done.advice


def test_every_restore_and_no_other_write_check_cancels_a_downgrade(
    cluster, change, world, finish
):
    def count_after(operation):
        assert operation.state == "succeeded"
        return called_methods(world).count("member_downgrade")

    finish(actions.take_snapshot(ACTOR, "a"))
    snapshot = Snapshot.objects.get().pk
    in_place = actions.restore_in_place(
        ACTOR, snapshot, confirm="a", accept=["empties_cluster"]
    )
    assert count_after(finish(in_place)) == 1
    assert count_after(finish(actions.restore_as_new(ACTOR, snapshot, name="b"))) == 2
    assert count_after(change("clear_alarms")) == 2

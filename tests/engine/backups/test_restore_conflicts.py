"""Repeated and conflicting restore, undo and recovery requests."""

import pytest

from clusters import actions
from clusters.actions import Actor
from clusters.core.errors import ConflictError, SpecError
from clusters.engine import sweep
from clusters.models import Operation, Snapshot
from clusters.models.audit import AuditEntry
from clusters.models.operation import Via
from tests.engine.backups.test_restore import (
    get_revision,
    lose_members,
    snapshot_dir,
    taken,
    write_keys,
)
from tests.engine.conftest import ACTOR

__all__ = ["snapshot_dir", "taken"]


@pytest.fixture
def restore(taken):
    def ask(actor=ACTOR):
        return actions.restore_in_place(actor, taken.pk, confirm="a")

    return ask


def undo(actor=ACTOR):
    return actions.undo_restore(actor, "a", confirm="a")


def get_conflict_message(ask):
    with pytest.raises(ConflictError) as refusal:
        ask()
    assert refusal.value.code == "operation_running"
    assert (
        str(refusal.value.advice) == "Wait for that operation to finish, or cancel it."
    )
    return str(refusal.value)


def test_second_concurrent_restore_is_rejected(restore, finish):
    first = restore()
    assert get_conflict_message(restore).startswith(
        "(command) started restore of a at "
    )
    assert finish(first).state == "succeeded"
    assert Operation.objects.filter(kind="restore").count() == 1


def test_audit_log_has_only_the_warnings_that_the_user_accepted(taken, finish):
    finish(actions.restore_in_place(ACTOR, taken.pk, confirm="a"))
    finish(actions.undo_restore(ACTOR, "a", confirm="a", accept=["exceeds_quota"]))
    undone, restored = AuditEntry.objects.all()[:2]
    assert (restored.action, restored.new.get("accept")) == ("cluster.restore", None)
    assert undone.new["accept"] == ["exceeds_quota"]


def test_restore_preempts_only_automatic_snapshots(restore, finish):
    """A snapshot that a user started blocks the restore; the panel's is cancelled."""
    manual_snapshot = actions.take_snapshot(ACTOR, "a")
    assert get_conflict_message(restore).startswith(
        "(command) started snapshot of a at "
    )
    Operation.objects.filter(pk=manual_snapshot.pk).update(via=Via.PANEL)
    assert finish(restore()).state == "succeeded"
    manual_snapshot.refresh_from_db()
    assert manual_snapshot.state == "cancelled"


def test_second_undo_conflicts_at_first_then_redoes_the_restore(restore, world, finish):
    assert finish(restore()).state == "succeeded"
    restored = get_revision("a")
    first = undo()
    assert get_conflict_message(undo).startswith("(command) started undo of a at ")
    assert finish(first).state == "succeeded"
    assert get_revision("a") == restored + 3
    assert finish(undo()).state == "succeeded"
    assert get_revision("a") == restored


def test_undo_is_idempotent_with_a_key(restore, finish):
    assert finish(restore()).state == "succeeded"
    script = Actor(user=None, via=Via.REST, key="once")
    first = undo(script)
    assert undo(script) == first
    assert finish(first).state == "succeeded"
    assert undo(script) == first


def test_recovery_is_idempotent_with_a_key(cluster, world, finish):
    write_keys(world, "a", 2)
    lose_members(world, "etcd1", "etcd2")
    script = Actor(user=None, via=Via.REST, key="once")

    def recover(actor):
        return actions.recover_cluster(actor, "a", confirm="a")

    first = recover(script)
    assert recover(script) == first
    assert get_conflict_message(lambda: recover(ACTOR)).startswith(
        "(rest) started recover of a"
    )
    assert finish(first).state == "succeeded"
    assert recover(script) == first
    assert Snapshot.objects.filter(deleted_at=None).count() == 1


def test_restore_and_undo_are_rejected_if_a_host_is_unreachable(restore, world, finish):
    """Otherwise the operation would wait an hour for that host."""
    assert finish(restore()).state == "succeeded"
    world.stop_engine()
    sweep.check_hosts()
    for ask in (restore, undo):
        with pytest.raises(SpecError) as refusal:
            ask()
        assert refusal.value.code == "host_away"

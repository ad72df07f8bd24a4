"""Who asks twice, or for two things at once, is told what is going on."""

import pytest

from clusters import actions
from clusters.actions import Actor
from clusters.core.errors import ConflictError, SpecError
from clusters.engine import sweep
from clusters.models import Operation, Snapshot
from clusters.models.operation import Via
from tests.engine.conftest import ASKER
from tests.engine.test_restoring import lose, place, revision, taken, write

__all__ = ["place", "taken"]


@pytest.fixture
def restore(taken):
    def ask(asker=ASKER):
        return actions.restore_in_place(asker, taken.pk, confirm="a")

    return ask


def undo(asker=ASKER):
    return actions.undo_restore(asker, "a", confirm="a")


def refused(ask):
    with pytest.raises(ConflictError) as refusal:
        ask()
    assert refusal.value.code == "operation_running"
    assert (
        str(refusal.value.advice) == "Wait for that operation to finish, or cancel it."
    )
    return str(refusal.value)


def test_the_second_of_two_restores_is_refused(restore, finish):
    first = restore()
    assert refused(restore).startswith("(command) started restore of a at ")
    assert finish(first).state == "succeeded"
    assert Operation.objects.filter(kind="restore").count() == 1


def test_a_restore_waits_for_no_snapshot_of_the_panels_own(restore, finish):
    """What a person began is not cut off; what the panel did gives way."""
    mine = actions.take_snapshot(ASKER, "a")
    assert refused(restore).startswith("(command) started snapshot of a at ")
    Operation.objects.filter(pk=mine.pk).update(via=Via.PANEL)
    assert finish(restore()).state == "succeeded"
    mine.refresh_from_db()
    assert mine.state == "cancelled"


def test_a_second_undo_waits_and_then_leads_forth_again(restore, world, finish):
    assert finish(restore()).state == "succeeded"
    restored = revision("a")
    first = undo()
    assert refused(undo).startswith("(command) started restore of a at ")
    assert finish(first).state == "succeeded"
    assert revision("a") == restored + 3
    assert finish(undo()).state == "succeeded"
    assert revision("a") == restored


def test_an_undo_that_a_script_sends_twice_is_done_once(restore, finish):
    assert finish(restore()).state == "succeeded"
    script = Actor(user=None, via=Via.REST, key="once")
    first = undo(script)
    assert undo(script) == first
    assert finish(first).state == "succeeded"
    assert undo(script) == first


def test_a_recovery_that_a_script_sends_twice_is_done_once(cluster, world, finish):
    write(world, "a", 2)
    lose(world, "etcd1", "etcd2")
    script = Actor(user=None, via=Via.REST, key="once")

    def recover(asker):
        return actions.recover_cluster(asker, "a", confirm="a")

    first = recover(script)
    assert recover(script) == first
    assert refused(lambda: recover(ASKER)).startswith("(rest) started recover of a")
    assert finish(first).state == "succeeded"
    assert recover(script) == first
    assert Snapshot.objects.filter(deleted_at=None).count() == 1


def test_without_one_of_its_hosts_nothing_is_begun(restore, world, finish):
    """It would wait for that host for an hour."""
    assert finish(restore()).state == "succeeded"
    world.stop_engine()
    sweep.check_hosts()
    for ask in (restore, undo):
        with pytest.raises(SpecError) as refusal:
            ask()
        assert refusal.value.code == "host_away"

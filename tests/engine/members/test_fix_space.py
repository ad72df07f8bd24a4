"""The operation that reclaims space and sets the quota and auto-compaction."""

import time
from dataclasses import replace

import pytest

from clusters import actions, queries
from clusters.core.errors import BackendError
from clusters.core.plan import StepKind
from clusters.core.text import Text, quote
from clusters.engine.health import full_check
from clusters.engine.operations.executor import HANDLERS
from clusters.engine.steps import space
from clusters.etcd.fake_connection import FakeConnection, FakeMaintenance
from clusters.models import ChangeRecorder, Event, Operation, Snapshot, SnapshotSchedule
from tests.engine.change_helpers import assert_healthy
from tests.engine.conftest import ACTOR

OPTIONS = {"quota_backend_bytes": 4 * 1024**3, "auto_compaction_retention": "5m"}


def verbs(world):
    return [call["verb"] for call in world.calls()]


def test_space_is_reclaimed_before_the_restarts_and_the_alarm_cleared_last(
    cluster, change, world
):
    world.fill("a-etcd2", 10_000_000)
    full_check.observe_cluster(cluster)
    world.raise_alarm("a-etcd1", int(queries.cluster_page("a").members[2].id, 16))
    done = change("fix_space", options=OPTIONS)
    assert done.state == "succeeded", done
    assert [step.kind for step in done.steps[:3]] == [
        "check_space",
        "copy_first",
        "compact",
    ]
    order = [*["member_defragment"] * 3, *["stop_instance"] * 3, "disarm"]
    assert [verb for verb in verbs(world) if verb in order] == order
    assert queries.cluster_options("a") == OPTIONS
    assert Snapshot.objects.get().manifest["reason"] == "before_change"


def test_without_disk_space_nothing_is_compacted(cluster, change, world):
    world.free_disk(1000)
    done = change("fix_space", options=OPTIONS)
    assert (done.state, done.code) == ("rejected", "disk_full")
    assert "member_compact" not in verbs(world)


def test_a_failed_snapshot_stops_it_and_can_be_skipped(
    cluster, change, world, finish, monkeypatch
):
    def fail(*_):
        raise BackendError(quote("refused"), code="snapshot_refused")

    monkeypatch.setattr(type(HANDLERS[StepKind.COPY_FIRST]), "apply", fail)
    done = change("fix_space", keep_options=True)
    assert done.state == "rejected"
    assert "member_compact" not in verbs(world)
    again = actions.retry_operation(ACTOR, done.id, snapshot=False)
    assert again.request["keep_options"]
    assert finish(again).state == "succeeded"
    assert "stop_instance" not in verbs(world)


def test_a_failed_write_check_keeps_the_options_and_a_retry_restarts_nothing(
    cluster, change, world, finish
):
    world.refuse("member_test_write", code="maintenance_refused")
    done = change("fix_space", options=OPTIONS)
    assert (done.code, queries.cluster_options("a")) == ("writes_blocked", OPTIONS)
    assert finish(actions.retry_operation(ACTOR, done.id)).state == "succeeded"
    called = verbs(world)
    assert (called.count("member_compact"), called.count("stop_instance")) == (2, 3)


@pytest.mark.parametrize("kind", [StepKind.DEFRAGMENT, StepKind.START_MEMBER])
def test_a_cancel_rolls_back_only_restarted_members(
    cluster, change, world, finish, monkeypatch, kind
):
    stops = 2 if kind == StepKind.START_MEMBER else 0
    handler, before = type(HANDLERS[kind]), queries.cluster_options("a")
    apply = handler.apply

    def cancel_after(*arguments):
        apply(*arguments)
        monkeypatch.setattr(handler, "apply", apply)
        actions.cancel_operation(ACTOR, Operation.objects.get(kind="fix_space").pk)

    monkeypatch.setattr(handler, "apply", cancel_after)
    done = change("fix_space", options=OPTIONS)
    assert (done.state, verbs(world).count("stop_instance")) == ("cancelled", stops)
    assert queries.cluster_options("a") == before
    assert_healthy(3)
    assert finish(actions.retry_operation(ACTOR, done.id)).state == "succeeded"
    assert queries.cluster_options("a") == OPTIONS


@pytest.mark.parametrize(("catches_up", "revision"), [(True, 90), (False, 100)])
def test_compaction_waits_a_limited_time_for_the_change_log(
    cluster, change, monkeypatch, catches_up, revision
):
    schedule, _ = SnapshotSchedule.objects.get_or_create(cluster=cluster)
    ChangeRecorder.objects.create(schedule=schedule, log="log", revision=50)
    probe, observe, compacted = FakeConnection.probe, space.Compact.observe, []

    def record_afterwards(*arguments):
        found = observe(*arguments)
        ChangeRecorder.objects.update(revision=90, confirmed_at=time.time() + 60)
        return found

    monkeypatch.setattr(
        FakeConnection, "probe", lambda *a: replace(probe(*a), revision=100)
    )
    monkeypatch.setattr(FakeMaintenance, "compact", lambda _, to: compacted.append(to))
    if catches_up:
        monkeypatch.setattr(space.Compact, "observe", record_afterwards)
    else:
        monkeypatch.setattr(space, "RECORDER_SECONDS", 0)
    assert change("fix_space", keep_options=True, no_snapshot=True).state == "succeeded"
    assert compacted == [revision]
    assert mentions_gap() != catches_up


def mentions_gap():
    lines = (str(Text.from_json(event.text)) for event in Event.objects.all())
    return any("revision 50, so its change log may have a gap" in one for one in lines)


@pytest.mark.parametrize(("age", "has_stopped"), [(0, False), (60, True)])
def test_any_compaction_says_that_it_overtook_a_stopped_recorder(
    cluster, change, monkeypatch, age, has_stopped
):
    schedule, _ = SnapshotSchedule.objects.get_or_create(cluster=cluster)
    ChangeRecorder.objects.create(
        schedule=schedule, log="log", revision=50, confirmed_at=time.time() + 30 - age
    )
    probe = FakeConnection.probe
    monkeypatch.setattr(
        FakeConnection, "probe", lambda *a: replace(probe(*a), revision=100)
    )
    monkeypatch.setattr(FakeMaintenance, "compact", lambda *_: None)
    assert change("compact").state == "succeeded"
    assert mentions_gap() == has_stopped


@pytest.mark.parametrize("writes", [0, 5])
def test_a_database_that_stays_full_is_told_from_one_that_filled_again(
    cluster, change, world, monkeypatch, writes
):
    probe = FakeConnection.probe

    def report_full(*arguments):
        revision = 100 + writes * ("member_compact" in verbs(world))
        return replace(probe(*arguments), revision=revision, db_size=3 * 1024**3)

    monkeypatch.setattr(FakeConnection, "probe", report_full)
    done = change("fix_space", keep_options=True, no_snapshot=True)
    assert done.code == "writes_blocked"
    assert ("Nothing to reclaim" in done.explanation) == (not writes)

"""Restores that fail, repeat or race keep all data and never lower the revision."""

from datetime import timedelta
from unittest.mock import Mock

import pytest
from django.db.models import F

from clusters import actions, queries
from clusters.core.backups.restore_settings import RestoreSettings
from clusters.core.backups.revisions import MARGIN
from clusters.core.errors import BackendError, ConflictError, SpecError
from clusters.core.health.watermark import RevisionWatermark
from clusters.core.plan import StepKind
from clusters.core.text import quote
from clusters.drivers.memory import MemoryDriver
from clusters.engine import sweep
from clusters.engine.backups import scheduler
from clusters.engine.steps import restore_state
from clusters.engine.steps.health import AwaitHealth
from clusters.engine.steps.writes import VerifyWrites
from clusters.models import Cluster, Observation, Operation, Snapshot, SnapshotSchedule
from clusters.models.backups.snapshot_damage import confirm_damage
from clusters.models.clusters.restores import count_writes
from clusters.queries import ChangeRequest
from clusters.queries.backups.recovery_reports import describe_lost_writes
from clusters.queries.lookup import find_snapshot
from tests.engine.backups.test_restore import (
    MEMBERS,
    get_revision,
    lose_members,
    snapshot_dir,
    taken,
    write_keys,
)
from tests.engine.conftest import ACTOR

__all__ = ["snapshot_dir", "taken"]

pytestmark = pytest.mark.guarantee


def restore(snapshot, **how):
    return actions.restore_in_place(ACTOR, snapshot.pk, confirm="a", **how)


def undo(**how):
    return actions.undo_restore(ACTOR, "a", confirm="a", **how)


@pytest.fixture
def succeed(finish):
    def run(operation):
        done = finish(operation)
        assert done.state == "succeeded", done

    return run


@pytest.fixture
def bumps(monkeypatch):
    """Record the `--bump-revision` of each restored volume; fake members ignore it."""
    seen, original = [], MemoryDriver.restore_volume

    def record(driver, request, *rest):
        flags = dict(flag.partition("=")[::2] for flag in request.flags)
        seen.append(int(flags.get("--bump-revision", 0)))
        original(driver, request, *rest)

    monkeypatch.setattr(MemoryDriver, "restore_volume", record)
    return seen


def test_each_restore_continues_above_all_earlier_ones(taken, succeed, bumps):
    succeed(restore(taken))
    succeed(restore(taken, raise_revision=False))
    succeed(restore(taken))
    assert bumps == [MARGIN + 3] * 3 + [0] * 3 + [2 * MARGIN + 3] * 3


def test_a_copy_continues_above_its_source_and_earlier_copies(taken, succeed, bumps):
    kept = RestoreSettings(raise_revision=False)
    succeed(actions.restore_as_new(ACTOR, taken.pk, "kept", settings=kept))
    succeed(actions.clone_cluster(ACTOR, "a", "clone"))
    succeed(actions.restore_as_new(ACTOR, taken.pk, "copy"))
    assert bumps == [0] * 3 + [MARGIN] * 3 + [2 * MARGIN + 3] * 3


def test_a_copy_continues_above_a_revision_that_no_snapshot_has(taken, succeed, bumps):
    reached = RevisionWatermark(revision=taken.revision + 5 * MARGIN)
    rows = Observation.objects.filter(cluster__name="a")
    rows.update(facts=rows.get().facts | reached.as_facts())
    succeed(actions.restore_as_new(ACTOR, taken.pk, "copy"))
    assert bumps == [6 * MARGIN] * 3


def test_a_copy_continues_above_the_target_of_its_sources_migration(
    taken, succeed, bumps
):
    cut_over = Operation.objects.create(
        cluster_name="target", kind="restore", state="succeeded"
    )
    result = {"snapshot": taken.key, "highest_revision": taken.revision + MARGIN}
    cut_over.steps.create(
        seq=1, kind=StepKind.COMMIT_DATA, state="succeeded", result=result
    )
    succeed(actions.restore_as_new(ACTOR, taken.pk, "copy"))
    assert bumps == [2 * MARGIN] * 3


def test_each_successor_of_a_deleted_cluster_continues_above_the_last(
    taken, succeed, delete, bumps
):
    succeed(restore(taken))
    succeed(delete())
    succeed(actions.restore_as_new(ACTOR, taken.pk, "a"))
    assert bumps == [MARGIN + 3] * 3 + [2 * MARGIN + 3] * 3
    succeed(delete())
    succeed(actions.restore_as_new(ACTOR, taken.pk, "b"))
    succeed(delete("b"))
    succeed(actions.restore_as_new(ACTOR, taken.pk, "a"))
    assert bumps[6:] == [3 * MARGIN + 3] * 3 + [4 * MARGIN + 3] * 3


def test_a_new_panel_continues_above_a_restore_without_a_snapshot(
    taken, succeed, delete, bumps, monkeypatch
):
    succeed(restore(taken))
    succeed(delete())
    for minutes in (1, 3):  # the first new panel is lost too
        Operation.objects.all().delete()
        later = Snapshot.objects.first().taken_at + timedelta(minutes=minutes)
        with monkeypatch.context() as patched:
            patched.setattr(
                restore_state, "timezone", Mock(**{"now.return_value": later})
            )
            operation = actions.restore_as_new(ACTOR, taken.pk, "a")
            Operation.objects.update(created_at=later)
            succeed(operation)
        succeed(delete())
    assert bumps == [MARGIN + 3] * 3 + [4 * MARGIN + 3] * 3 + [6 * MARGIN + 3] * 3


def test_a_snapshot_before_an_unrecorded_restore_counts_as_raised(
    taken, succeed, bumps
):
    first = restore(taken)
    succeed(first)
    first.steps.filter(kind="commit_data").delete()
    succeed(restore(taken))
    assert bumps == [MARGIN + 3] * 3 + [2 * MARGIN + 3] * 3


def test_a_snapshot_follows_every_restore(taken, succeed, delete, world):
    def recover():
        spec = Cluster.objects.get().to_spec()
        for member in spec.members[:2]:
            world.remove(spec.instance(member))
            world.remove(spec.volume(member))
        sweep.check_clusters()
        return actions.recover_cluster(ACTOR, "a", confirm="a")

    def restore_deleted():
        succeed(delete())
        return actions.restore_as_new(ACTOR, taken.pk, "a")

    SnapshotSchedule.objects.all().delete()
    for request in (lambda: restore(taken), undo, recover, restore_deleted):
        operation = request()
        succeed(operation)
        assert scheduler.continue_restore(operation.pk)
        succeed(Operation.objects.get(kind="snapshot", state="queued"))
        Operation.objects.filter(kind="snapshot").delete()  # as after ten minutes
        sweep.check_clusters()
        assert scheduler.start_due_snapshots() == 0
    assert Snapshot.objects.filter(manifest__reason="after_restore").count() == 4


def test_a_preempted_snapshot_after_a_restore_is_repeated(taken, succeed):
    operation = restore(taken)
    succeed(operation)
    assert scheduler.continue_restore(operation.pk)
    restart = ChangeRequest(kind="restart", member="etcd2")
    succeed(actions.change_members(ACTOR, "a", restart, confirm="etcd2"))
    sweep.check_clusters()
    assert scheduler.start_due_snapshots() == 0
    Operation.objects.update(created_at=F("created_at") - timedelta(minutes=1))
    assert scheduler.start_due_snapshots() == 1


def test_a_cluster_name_does_not_select_the_safety_snapshot(taken, succeed):
    operation = restore(taken)
    succeed(operation)
    scheduler.continue_restore(operation.pk)
    succeed(Operation.objects.get(kind="snapshot", state="queued"))
    assert find_snapshot("a") == taken.pk


def test_members_that_had_a_quorum_are_not_rolled_back(taken, world, finish, succeed):
    world.die_on_start("a-etcd2", ["panic: no"], times=1)
    failed = restore(taken)
    done = finish(failed)
    assert done.state == "failed"
    assert done.advice.startswith("The restored data is kept")
    assert Cluster.objects.get().snapshot == taken.key
    with pytest.raises(ConflictError, match="already uses restored data"):
        actions.retry_operation(ACTOR, failed.pk)
    succeed(undo())
    assert get_revision("a") == taken.revision + 3


@pytest.mark.parametrize("step", [AwaitHealth, VerifyWrites])
def test_members_killed_late_in_a_restore_are_started_again(
    taken, world, succeed, monkeypatch, step
):
    original_observe, alive = step.observe, list(MEMBERS)

    def reboot(handler, job):
        while alive:
            world.crash(f"a-{alive.pop()}", 137)
        return original_observe(handler, job)

    monkeypatch.setattr(step, "observe", reboot)
    succeed(restore(taken))
    assert not alive
    assert get_revision("a") == taken.revision


def test_a_failed_restore_of_a_resized_cluster_rolls_back(
    taken, world, finish, succeed
):
    succeed(actions.change_members(ACTOR, "a", ChangeRequest(kind="resize", size=5)))
    for name in MEMBERS:
        world.die_on_start(f"a-{name}", ["panic: no"], times=1)
    assert finish(restore(taken)).state == "failed"
    assert get_revision("a") == taken.revision + 3


def test_volumes_without_a_snapshot_are_saved_by_the_next_restore(
    taken, succeed, monkeypatch
):
    def refuse(*_):
        raise BackendError(quote("No space left on device."), code="disk_full")

    with monkeypatch.context() as patched:
        patched.setattr(MemoryDriver, "rescued", refuse)
        succeed(restore(taken))
    assert Snapshot.objects.count() == 1
    assert queries.pre_restore_view("a") is not None
    succeed(restore(taken))
    succeed(restore(Snapshot.objects.get(revision=taken.revision + 3)))
    assert get_revision("a") == taken.revision + 3


def test_undo_is_rejected_if_another_restore_happened(taken, succeed):
    succeed(restore(taken))
    shown = queries.pre_restore_view("a").since.isoformat()
    succeed(restore(taken))
    with pytest.raises(ConflictError, match="restored again"):
        undo(shown=shown)


def test_a_recovery_is_rejected_if_the_quorum_has_returned(cluster, world, finish):
    sweep.check_clusters()
    Observation.objects.filter(member__isnull=False).update(facts={})
    before = world.things()
    done = finish(
        actions.recover_cluster(ACTOR, "a", confirm="a", accept=["can_return"])
    )
    assert (done.state, done.code) == ("rejected", "has_quorum")
    assert world.things() == before


def test_a_recovery_prefers_a_stopped_member_to_a_lagging_one(cluster, world, succeed):
    Cluster.objects.update(hands_off=True)
    driver = MemoryDriver(world.socket)
    driver.stop_instance(driver.find_instance("a-etcd3").id)
    for _ in range(5):
        world.write(queries.cluster_page("a").endpoints[1])
    driver.stop_instance(driver.find_instance("a-etcd2").id)
    lose_members(world, "etcd1")
    driver.start_instance(driver.find_instance("a-etcd3").id)
    succeed(actions.recover_cluster(ACTOR, "a", confirm="a", accept=["can_return"]))
    assert get_revision("a") == 6
    saved = queries.recovery_report("a").saved
    assert saved.startswith("All members now serve the data of etcd2 (keys: 5,")


def test_a_recovery_from_a_snapshot_does_not_bring_back_discarded_data(
    taken, world, succeed
):
    succeed(restore(taken))
    spec = Cluster.objects.get().to_spec()
    for member in spec.members:
        world.remove(spec.instance(member))
        world.remove(spec.volume(member))
    sweep.check_clusters()
    succeed(actions.recover_cluster(ACTOR, "a", confirm="a", accept=["from_snapshot"]))
    assert get_revision("a") == taken.revision
    left = queries.recovery_report("a").left
    assert {old.volume for old in left} == set(map(spec.volume, spec.members))


def test_losing_authentication_and_exceeding_the_quota_need_consent(taken, world):
    world.set_users("a-etcd1", {"root": "secret"})
    sweep.check_clusters()
    taken.manifest["size"] = 3 * 1024**3
    taken.save()
    with pytest.raises(SpecError) as refusal:
        restore(taken)
    codes = [problem.code for problem in refusal.value.problems]
    assert codes == ["exceeds_quota", "disables_authentication"]
    assert restore(taken, accept=codes).state == "queued"


def test_an_internal_error_after_the_start_keeps_the_restored_volumes(
    taken, succeed, monkeypatch
):
    operation = restore(taken)
    with monkeypatch.context() as patched:
        patched.setattr(AwaitHealth, "observe", lambda *_: 1 / 0)
        with pytest.raises(ZeroDivisionError):
            succeed(operation)
    assert Cluster.objects.get().snapshot == taken.key
    with pytest.raises(ConflictError, match="already uses restored data"):
        actions.retry_operation(ACTOR, operation.pk)
    succeed(undo())
    assert get_revision("a") == taken.revision + 3


def test_a_snapshot_does_not_prevent_the_retry_of_a_restore(
    taken, world, finish, succeed
):
    for name in MEMBERS:
        world.die_on_start(f"a-{name}", ["panic: no"], times=1)
    failed = restore(taken)
    assert finish(failed).state == "failed"
    succeed(actions.take_snapshot(ACTOR, "a"))
    succeed(actions.retry_operation(ACTOR, failed.pk))
    assert get_revision("a") == taken.revision


@pytest.mark.parametrize("reason", ["manual", "analysis"])
def test_a_recovery_prefers_a_snapshot_that_is_ahead_of_the_survivor(
    cluster, world, succeed, reason
):
    Cluster.objects.update(hands_off=True)
    driver = MemoryDriver(world.socket)
    driver.stop_instance(driver.find_instance("a-etcd3").id)
    write_keys(world, "a", 5)
    taking = actions.take_snapshot(ACTOR, "a")
    Operation.objects.filter(pk=taking.pk).update(request={reason: True})
    succeed(taking)
    assert Snapshot.objects.get().manifest["reason"] == reason
    lose_members(world, "etcd1", "etcd2")
    succeed(actions.recover_cluster(ACTOR, "a", confirm="a"))
    assert get_revision("a") == 6
    assert Snapshot.objects.get(manifest__reason="recovery").revision == 1


def test_a_cancel_after_the_members_started_comes_too_late(taken, succeed, monkeypatch):
    operation, original_observe = restore(taken), AwaitHealth.observe

    def cancel(handler, job):
        actions.cancel_operation(ACTOR, operation.pk)
        return original_observe(handler, job)

    monkeypatch.setattr(AwaitHealth, "observe", cancel)
    succeed(operation)
    assert operation.events.filter(code="too_late_to_cancel").exists()
    assert get_revision("a") == taken.revision


@pytest.mark.parametrize("found_by", ["test restore", "download"])
def test_recovery_skips_a_damaged_snapshot_and_reconfirms(
    taken, world, finish, succeed, snapshot_dir, found_by
):
    succeed(actions.take_snapshot(ACTOR, "a"))
    newer = Snapshot.objects.exclude(pk=taken.pk).get()
    lose_members(world, *MEMBERS)
    shown = queries.preview_recovery("a").fingerprint
    assert shown == str(newer.pk)
    (snapshot_dir / f"{newer.key}.db").write_bytes(bytes(newer.size))
    if found_by == "download":
        assert confirm_damage(snapshot_dir, newer.key)
    else:
        assert finish(actions.verify_snapshot(ACTOR, newer.pk)).state == "failed"
    assert queries.preview_recovery("a").snapshot.id == str(taken.pk)
    accept = ["from_snapshot", "newer_data_unreadable"]
    with pytest.raises(ConflictError, match="has changed"):
        actions.recover_cluster(ACTOR, "a", confirm="a", accept=accept, shown=shown)


@pytest.mark.parametrize(
    ("writes", "lost"),
    [(0, "Includes all writes"), (2, "2 writes are"), (MARGIN, "Writes made just")],
)
def test_a_recovery_counts_no_bump_as_writes(
    taken, succeed, bumps, world, writes, lost
):
    succeed(restore(taken))
    succeed(restore(taken))
    lose_members(world, *MEMBERS)
    for volume in world.things()["volumes"]:
        world.remove(volume)
    sweep.check_clusters()
    seen = Observation.objects.get(cluster__name="a")
    reached = RevisionWatermark(revision=taken.revision + bumps[-1] + writes)
    Observation.objects.filter(pk=seen.pk).update(facts=seen.facts | reached.as_facts())

    assert queries.preview_recovery("a").lost.startswith(lost)
    succeed(actions.recover_cluster(ACTOR, "a", confirm="a", accept=["from_snapshot"]))
    assert queries.recovery_report("a").lost.startswith(lost)


def test_a_backup_that_is_newer_than_the_last_check_gets_no_earlier_time(taken):
    cluster = Cluster.objects.get(name="a")
    reached = RevisionWatermark(revision=5, seen_at="2020-01-01T10:00:00")
    assert "10:00:00" in describe_lost_writes(cluster, reached, 6)
    lost = describe_lost_writes(cluster, reached, 6, is_backup=True)
    assert lost == "Writes made after that backup may be missing."


def test_no_count_of_writes_is_given_for_a_revision_that_a_restore_abandoned(
    taken, succeed, bumps
):
    succeed(restore(taken))
    cluster, reached = Cluster.objects.get(name="a"), taken.revision + bumps[-1] + 2
    assert count_writes(cluster, taken.revision, reached) == 2
    assert count_writes(cluster, taken.revision + 1, reached) is None


def test_a_recovery_after_an_unaccepted_reset_promises_no_writes(taken, world):
    lose_members(world, *MEMBERS)
    for volume in world.things()["volumes"]:
        world.remove(volume)
    sweep.check_clusters()
    seen = Observation.objects.get(cluster__name="a")
    reached = RevisionWatermark(revision=taken.revision, fell_to=1)
    Observation.objects.filter(pk=seen.pk).update(facts=seen.facts | reached.as_facts())

    assert queries.preview_recovery("a").lost.startswith("Writes made just")

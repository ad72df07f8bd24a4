"""A recovery drill's faults, its cleanup, and its place among other operations."""

import hashlib
import os
import socket
import sys
import threading
from datetime import timedelta
from functools import partial
from itertools import count
from unittest.mock import Mock

import pytest
from django.db.models import F

from clusters import actions, queries
from clusters.actions.backups.destination_repair import repair_destination
from clusters.actions.backups.destinations import approve_archives
from clusters.actions.backups.drill import start_drill
from clusters.actions.backups.drill_schedule import set_drill_schedule
from clusters.backups import destination, object_stores
from clusters.backups.destination_errors import RangeIgnoredError
from clusters.backups.folder import SnapshotFolder
from clusters.core.errors import ConflictError, NotFoundError, Unavailable
from clusters.core.plan import StepKind
from clusters.core.plan.step_rules import STEPS
from clusters.core.text import NOTHING, quote
from clusters.disk import read_json
from clusters.drivers.memory import MemoryDriver
from clusters.engine.backups import scheduler
from clusters.engine.backups.drill_scheduler import start_due_drill
from clusters.engine.drill import download, workspace
from clusters.engine.health import automation, full_check
from clusters.engine.reconcile import maintain_snapshots
from clusters.engine.snapshot_catalog.catalog import SnapshotCatalog
from clusters.engine.steps import drill as steps
from clusters.models import (
    AuditEntry,
    Cluster,
    Destination,
    DrillResult,
    DrillState,
    Operation,
    Snapshot,
)
from clusters.models.backups.history import load_history
from clusters.queries.advisory import collect_advisory
from clusters.tasks import run_operation
from tests.engine.backups import test_destination_sync as syncs
from tests.engine.backups.test_bulk_writes import write
from tests.engine.backups.test_destination_sync import sync_destinations
from tests.engine.conftest import ACTOR
from tests.support.backups.destination_requests import destination_request
from tests.support.backups.key_files import flip_byte, lock_quickly
from tests.support.backups.s3 import KEY, bucket_at

home, add, take, passphrase_file = (
    syncs.home,
    syncs.add,
    syncs.take,
    syncs.passphrase_file,
)


@pytest.fixture
def nas(take, add):
    folder = add()
    take()
    sync_destinations()
    return folder


@pytest.fixture
def drill(finish, home):
    """Return a function that finishes a drill and returns its report, if any."""

    def run(operation=None):
        done = finish(operation or start_drill(ACTOR, "a"))
        assert not list(home.glob(".drill*"))
        result = DrillResult.objects.filter(operation_id=done.id).first()
        assert (result is None) == (done.state == "cancelled")
        return result and result.report

    return run


def contents(folder):
    return {p: p.read_bytes() for p in folder.rglob("*") if p.is_file()}


def after_listing(monkeypatch, act):
    """Act once, between the choice of the files and their download."""
    select = download.select_data

    def select_and_act(*arguments):
        monkeypatch.setattr(download, "select_data", select)
        select(*arguments)
        act()

    monkeypatch.setattr(download, "select_data", select_and_act)


def test_a_drill_is_not_the_daily_verification(nas, drill, home):
    before = contents(home), contents(nas)
    report = drill()
    assert (report.passed, report.compared_with) == (True, "digest"), report
    assert (contents(home), contents(nas)) == before
    assert scheduler.start_due_verification() == 1
    assert "users and roles after the snapshot" in str(report.comparison)


def test_the_measured_time_is_apart_from_the_estimate(nas, drill, monkeypatch):
    verify = steps.run_verification
    monkeypatch.setattr(steps, "run_verification", lambda *a: (verify(*a)[0], 10_000))
    report = drill()
    times = report.recovery_seconds, report.estimated_restore_seconds
    assert times == pytest.approx((10_000, 18_000), rel=0.05)  # three members


@pytest.fixture
def sync_while_waiting(monkeypatch):
    check = steps._awaits_copy

    def check_and_sync(job):
        if is_waiting := check(job):
            sync_destinations()
        return is_waiting

    monkeypatch.setattr(steps, "_awaits_copy", check_and_sync)


def test_a_drill_waits_for_a_snapshots_copy(add, take, drill, sync_while_waiting):
    add()
    taken, report = take(), drill()
    assert (report.passed, report.snapshot) == (True, taken.key)


def test_a_drill_waits_for_a_repair(nas, drill, sync_while_waiting):
    (nas / "etcdpanel.json").unlink()
    assert drill().code == "drill_files_faulty"
    repair_destination(ACTOR, "nas")
    assert queries.destination_row("nas").waiting == 1
    assert drill().passed
    assert queries.destination_row("nas").waiting == 0


def test_the_audit_entry_names_the_destination_once(nas):
    start_drill(ACTOR, "a", destination="nas")
    assert AuditEntry.objects.get(action="cluster.drill").new == {"destination": "nas"}


@pytest.mark.parametrize(("failures", "minutes"), [(1, 0), (0, 11)])
def test_a_copy_that_fails_or_is_late_is_not_awaited(
    nas, take, drill, failures, minutes
):
    copied = Snapshot.objects.get()
    take()
    Destination.objects.update(failures=failures)
    operation = start_drill(ACTOR, "a")
    Operation.objects.update(created_at=F("created_at") - timedelta(minutes=minutes))
    assert drill(operation).snapshot == copied.key


def test_without_copies_a_working_destination_is_chosen(cluster, add):
    add("broken")
    Destination.objects.update(code="place_silent")
    add()
    assert start_drill(ACTOR, "a").request["destination"] == "nas"


def test_an_error_without_advice_gets_a_next_step(nas, drill, monkeypatch):
    def refuse():
        raise Unavailable(quote("400"), code="place_silent")

    after_listing(monkeypatch, refuse)
    assert "run the drill again" in str(drill().advice)


def test_a_weekly_drill_waits_for_the_copy_after_a_restore(nas, take, finish):
    set_drill_schedule(ACTOR, "nas", weekly=True)
    restore = actions.restore_in_place(
        ACTOR, Snapshot.objects.get().pk, confirm="a", accept=["empties_cluster"]
    )
    finish(restore)
    sync_destinations()
    full_check.observe_cluster(Operation.objects.get(pk=restore.pk).cluster)
    assert not start_due_drill()
    take()
    sync_destinations()
    assert start_due_drill()


@pytest.mark.parametrize("wanted", [{}, {"base_of": "log"}, {"after_restore": True}])
def test_a_requested_drill_yields_only_to_a_first_snapshot(nas, drill, wanted):
    operation = start_drill(ACTOR, "a")
    Operation.objects.update(created_at=F("created_at") - timedelta(minutes=20))
    scheduler.start_operation(operation.cluster, "snapshot", wanted, quote("due"))
    assert (drill(operation) is None) == bool(wanted)


def test_a_failed_drill_does_not_blame_the_local_snapshot(nas, drill, world):
    world.refuse("try_snapshot", code="restore_failed")
    report = drill()
    assert report.code == "restore_failed"
    assert {report.revision, report.lost_seconds, report.lost_revisions} == {None}
    assert not load_history(Snapshot.objects.get().cluster_uuid).failed
    assert len(queries.snapshot_list()[0]) == 1
    retried = actions.retry_operation(ACTOR, DrillResult.objects.get().operation_id)
    assert (retried.variant, retried.request["destination"]) == ("drill", "nas")


def test_an_unknown_destination_is_refused(cluster):
    with pytest.raises(ConflictError, match="no backup destination"):
        start_drill(ACTOR, "a")
    with pytest.raises(NotFoundError):
        start_drill(ACTOR, "a", destination="nas")


def test_destinations_take_turns_unless_one_has_failed(nas, add, drill):
    add("other")
    sync_destinations()
    assert [drill().passed, drill().passed] == [True, True]
    next(nas.glob("*/*.db")).write_bytes(b"")
    assert [drill().code, drill().code] == ["drill_files_faulty"] * 2
    names = DrillResult.objects.order_by("pk").values_list("destination", flat=True)
    assert list(names) == ["nas", "other", "nas", "nas"]


def test_only_a_scheduled_drill_yields_to_another(nas):
    first = start_drill(ACTOR, "a")
    with pytest.raises(ConflictError, match="Another recovery drill"):
        start_drill(ACTOR, "a")
    Operation.objects.filter(pk=first.pk).update(via="panel")
    with collect_advisory() as warnings:
        assert start_drill(ACTOR, "a") == Operation.active_drills().get()
    assert [warning.code for warning in warnings] == ["drill_preempted"]


def test_a_drill_yields_to_a_repair(nas, drill):
    operation = start_drill(ACTOR, "a")
    automation.start_automatic_operation(operation.cluster, "repair", {})
    assert drill(operation) is None


@pytest.mark.parametrize(
    ("minutes", "attempts", "yields"), [(10, 1, False), (20, 1, True), (20, 2, False)]
)
def test_a_long_drill_yields_to_a_due_snapshot(nas, drill, minutes, attempts, yields):
    operation = start_drill(ACTOR, "a")
    DrillState.objects.update_or_create(
        {"attempts": attempts},
        cluster=operation.cluster,
        place=Destination.objects.get(),
    )
    Operation.objects.update(
        via="panel", created_at=F("created_at") - timedelta(minutes=minutes)
    )
    Snapshot.objects.update(taken_at=F("taken_at") - timedelta(days=2))
    assert scheduler.start_due_snapshots() == 0
    assert (drill(operation) is None) == yields


def test_a_full_disk_fails_before_the_download(nas, drill, monkeypatch):
    monkeypatch.setattr(SnapshotFolder, "free", lambda _: 1000)
    report = drill()
    assert (report.code, report.downloaded_bytes) == ("disk_full", 0)
    assert Snapshot.objects.get().deleted_at is None


def test_a_snapshot_that_is_deleted_meanwhile_is_no_failure(
    nas, take, drill, monkeypatch
):
    older, newer = Snapshot.objects.get(), take()
    sync_destinations()
    after_listing(
        monkeypatch,
        lambda: (actions.delete_snapshot(ACTOR, newer.pk), sync_destinations()),
    )
    report = drill()
    assert (report.passed, report.snapshot) == (True, older.key)


@pytest.fixture
def restore(nas, finish):
    done = finish(
        actions.restore_in_place(
            ACTOR, Snapshot.objects.get().pk, confirm="a", accept=["empties_cluster"]
        )
    )
    sync_destinations()
    return done


@pytest.mark.parametrize("has_begun", [True, False])
def test_a_drill_after_a_restore_tests_the_snapshot_that_follows_it(
    restore, drill, sync_while_waiting, has_begun
):
    assert not has_begun or scheduler.continue_restore(restore.id)
    report = drill()
    assert report.passed, report
    taken = Snapshot.objects.get(key=report.snapshot)
    assert taken.manifest["reason"] == "after_restore"
    assert drill().snapshot == report.snapshot
    full_check.observe_cluster(Cluster.objects.get())
    assert scheduler.start_due_snapshots() == 0


def test_a_drill_takes_the_scheduled_snapshot_that_it_preempts(
    nas, drill, sync_while_waiting
):
    old = Snapshot.objects.get()
    Operation.objects.filter(kind="snapshot").delete()
    Snapshot.objects.update(taken_at=F("taken_at") - timedelta(days=2))
    assert scheduler.start_due_snapshots() == 1
    report = drill()
    assert (report.passed, report.snapshot != old.key) == (True, True)
    assert Snapshot.objects.get(key=report.snapshot).manifest["reason"] == "scheduled"


@pytest.mark.parametrize("wanted", [{"base_of": "log"}, {"after_restore": True}])
@pytest.mark.parametrize("has_tried", [False, True])
def test_a_long_drill_is_spared_only_while_it_owes_the_snapshot(
    restore, drill, sync_while_waiting, monkeypatch, wanted, has_tried
):
    operation, take_snapshot = start_drill(ACTOR, "a"), steps._take_snapshot

    def want_snapshot():
        rows = Operation.objects.filter(pk=operation.pk)
        rows.update(created_at=F("created_at") - timedelta(minutes=20))
        scheduler.start_operation(operation.cluster, "snapshot", wanted, quote("due"))

    if has_tried:
        after_listing(monkeypatch, want_snapshot)
    else:
        monkeypatch.setattr(
            steps, "_take_snapshot", lambda job: (want_snapshot(), take_snapshot(job))
        )
    assert (drill(operation) is None) == has_tried


def test_a_drill_takes_the_snapshot_that_is_due_after_a_write(
    nas, drill, sync_while_waiting
):
    write()
    report = drill()
    assert report.passed, report
    assert Snapshot.objects.get(key=report.snapshot).to_retention_entry().after_writes
    assert scheduler.start_due_snapshots() == 0
    assert drill().snapshot == report.snapshot


@pytest.mark.parametrize("fault", ["cap", "silence"])
def test_data_from_before_a_restore_fails_if_no_snapshot_can_follow(
    restore, take, drill, monkeypatch, fault
):
    def refuse(*_):
        raise Unavailable(quote("no answer"), code="member_down")

    with monkeypatch.context() as patch:
        patch.setattr(steps, "SNAPSHOT_RETRY_SECONDS", 0)
        if fault == "cap":
            patch.setattr(SnapshotCatalog, "available_bytes", lambda *_: -1)
        else:
            patch.setattr(SnapshotCatalog, "save", refuse)
        assert drill().code == "drill_data_replaced"
    restored = take()
    sync_destinations()
    report = drill()
    assert (report.passed, report.snapshot) == (True, restored.key)


@pytest.mark.parametrize("seconds", [0, 60])
def test_a_download_continues_after_a_slice_or_an_outage(
    take, add, drill, monkeypatch, seconds
):
    folder = add(passphrase=syncs.PASSPHRASE)
    take()
    sync_destinations()
    size = next(folder.glob("*/*.db.age")).stat().st_size
    read, part, offsets = destination.SnapshotDestination.read_file, size // 3 + 1, []

    def read_part(files, key, offset):
        offsets.append(offset)
        yield b"".join(read(files, key, offset))[:part]
        raise Unavailable(quote("reset"), code="place_silent")

    monkeypatch.setattr(destination.SnapshotDestination, "read_file", read_part)
    monkeypatch.setattr(download, "SLICE_SECONDS", seconds)
    report = drill()
    assert (report.passed, report.downloaded_bytes) == (True, size)
    assert offsets == [0, part, 2 * part]


@pytest.mark.parametrize("others_wait", [False, True])
def test_a_download_saves_its_progress_and_yields_only_to_other_operations(
    nas, drill, home, monkeypatch, others_wait
):
    read, offsets, saved = destination.SnapshotDestination.read_file, [], []

    def read_in_thirds(files, key, offset):
        offsets.append(offset)
        content = b"".join(read(files, key, 0))
        for start in range(offset, len(content), third):
            saved.extend(map(read_json, home.glob(".drill*/progress.json")))
            yield content[start : start + third]

    third, waiting = Snapshot.objects.get().size // 3 + 1, Mock(wraps=Operation)
    waiting.objects = Operation.objects
    if others_wait:
        waiting.claimable = Mock()
    monkeypatch.setattr(download, "Operation", waiting)
    monkeypatch.setattr(destination.SnapshotDestination, "read_file", read_in_thirds)
    monkeypatch.setattr(download, "CHECKPOINT_SECONDS", 0)
    assert drill().passed
    assert offsets == ([0, 2 * third] if others_wait else [0])
    assert saved[-1]["report"]["downloaded_bytes"] == 2 * third
    assert saved[-1]["source"]
    assert saved[-1]["seconds"] > 0


@pytest.fixture
def slices(nas, monkeypatch):
    """End each slice after a third of the copy; return the offsets of all reads."""
    read, offsets = destination.SnapshotDestination.read_file, []

    def read_third(files, key, offset):
        offsets.append(offset)
        assert len(offsets) < 20
        content = b"".join(read(files, key, 0))
        yield content[offset:][: len(content) // 3 + 1]

    monkeypatch.setattr(destination.SnapshotDestination, "read_file", read_third)
    monkeypatch.setattr(download, "SLICE_SECONDS", 0)
    return offsets


def test_a_damaged_copy_that_takes_several_slices_fails_the_drill(nas, slices, drill):
    flip_byte(next(nas.glob("*/*.db")))
    assert [file.fault for file in drill().files] == ["damaged"]
    assert slices.count(0) == 3


@pytest.mark.parametrize("cause", ["time", "other operations"])
def test_a_download_that_cannot_be_continued_yields_only_once(
    slices, drill, monkeypatch, cause
):
    read_third = destination.SnapshotDestination.read_file

    def ignore_range(files, key, offset):
        if offset:
            raise RangeIgnoredError(NOTHING, code="place_silent")
        while chunk := b"".join(read_third(files, key, offset)):
            offset += len(chunk)
            yield chunk

    monkeypatch.setattr(destination.SnapshotDestination, "read_file", ignore_range)
    if cause == "time":
        clock = Mock(monotonic=partial(next, count(0, 3600)))
        monkeypatch.setattr(download, "time", clock)
    else:
        monkeypatch.setattr(download, "SLICE_SECONDS", 600)
        monkeypatch.setattr(download, "CHECKPOINT_SECONDS", 0)
        monkeypatch.setattr(download, "Operation", Mock(objects=Operation.objects))
    assert drill().passed
    assert slices.count(0) == 2


def test_the_recovery_time_omits_what_a_slice_decrypts_again(
    slices, drill, monkeypatch
):
    clock = Mock(**{"monotonic.return_value": 0})

    def take_a_second_per_byte(_files, chunks):
        for chunk in chunks:
            clock.monotonic.return_value += len(chunk)
            yield chunk

    monkeypatch.setattr(workspace, "time", clock)
    monkeypatch.setattr(
        destination.SnapshotDestination, "decrypt", take_a_second_per_byte
    )
    assert drill().recovery_seconds <= Snapshot.objects.get().size < clock.monotonic()


def test_a_killed_download_is_continued_and_counted(nas, drill, home, monkeypatch):
    read, offsets = destination.SnapshotDestination.read_file, []
    size = Snapshot.objects.get().size

    def die_halfway(files, key, offset):
        offsets.append(offset)
        content = b"".join(read(files, key, offset))
        if len(offsets) == 1:
            yield content[: size // 2]
            sys.exit()
        yield content

    monkeypatch.setattr(destination.SnapshotDestination, "read_file", die_halfway)
    operation = start_drill(ACTOR, "a")
    with pytest.raises(SystemExit):
        drill(operation)
    # The download ran for 1,000 s, and then the worker was down for 9,000 s.
    for pattern, age in (("progress.json", 10_000), ("*/*.part", 9_000)):
        for file in home.glob(f".drill*/{pattern}"):
            os.utime(file, (0, file.stat().st_mtime - age))
    Operation.objects.filter(pk=operation.pk).update(owner="")

    report = drill(operation)

    assert (offsets, report.downloaded_bytes) == ([0, size // 2], size)
    assert report.recovery_seconds == pytest.approx(1_000, rel=0.5)


def test_a_drills_task_may_run_for_as_long_as_its_download(nas, monkeypatch):
    operation, sent = start_drill(ACTOR, "a"), Mock()
    monkeypatch.setattr(run_operation, "apply_async", sent)

    def deliver(*limits):
        route, args = {"exchange": "", "routing_key": "home.1"}, [str(operation.pk)]
        run_operation.push_request(
            args=args, called_directly=False, delivery_info=route, timelimit=limits
        )
        try:
            run_operation.run(*args)
        finally:
            run_operation.pop_request()

    deliver(run_operation.time_limit, run_operation.soft_time_limit)
    options = sent.call_args.kwargs
    assert (options["queue"], operation.steps.count()) == ("home.1", 0)
    assert options["soft_time_limit"] > STEPS[StepKind.FETCH_BACKUP].timeout_seconds
    deliver(options["time_limit"], options["soft_time_limit"])
    assert operation.steps.filter(state="succeeded").exists()


@pytest.mark.parametrize("is_preempted", [True, False])
def test_a_drill_stops_while_a_call_hangs(nas, drill, home, monkeypatch, is_preempted):
    operation, released, threads = (
        start_drill(ACTOR, "a"),
        threading.Event(),
        [],
    )

    def hang():
        threads.append(threading.current_thread())
        if is_preempted:
            actions.take_snapshot(ACTOR, "a")
        else:
            actions.cancel_operation(ACTOR, operation.pk)
        released.wait()

    after_listing(monkeypatch, hang)
    assert drill(operation) is None
    released.set()
    threads[0].join()
    assert not list(home.glob(".drill*"))
    logged = str(list(operation.events.values()))
    assert is_preempted or "The step was stopped" in logged


def test_each_step_has_its_own_cause(nas, drill):
    drill(operation := start_drill(ACTOR, "a"))
    assert len({str(one.to_step().cause) for one in operation.steps.all()}) == 4


def test_the_sweep_removes_what_a_killed_and_preempted_drill_left(
    nas, finish, home, monkeypatch
):
    operation, removed = start_drill(ACTOR, "a"), []
    monkeypatch.setattr(MemoryDriver, "try_snapshot", lambda *_: sys.exit())
    monkeypatch.setattr(
        MemoryDriver, "remove_temporary_member", lambda _, *a: removed.append(a)
    )
    with pytest.raises(SystemExit):
        finish(operation)
    scratch = home / f".drill-{operation.pk}"
    assert scratch.stat().st_mode & 0o777 == 0o700
    successor = actions.take_snapshot(ACTOR, "a")
    maintain_snapshots()
    assert (scratch.exists(), removed) == (False, [])
    finish(successor)
    maintain_snapshots()
    assert (list(home.glob(".drill*")), removed) == ([], [("a", "a-trial")])


def test_a_bucket_that_hangs_fails_the_drill(take, drill, monkeypatch):
    monkeypatch.setattr(object_stores, "READ_TIMEOUT", timedelta(seconds=0.1))
    with socket.create_server(("127.0.0.1", 0)) as silent:
        where = bucket_at(f"http://127.0.0.1:{silent.getsockname()[1]}", "drill")
        actions.add_destination(
            ACTOR, destination_request(name="s3", where=where, secrets=KEY)
        )
        report = drill()
    assert (report.code, report.files) == ("place_silent", ()), report


def test_a_destination_without_a_snapshot_fails(cluster, add, drill):
    add()
    sync_destinations()
    assert drill().code == "drill_no_backup"


def test_a_wrong_passphrase_fails(cluster, add, drill):
    add(passphrase=syncs.PASSPHRASE)
    sync_destinations()
    Destination.objects.all().delete()
    add(passphrase=syncs.PASSPHRASE + "!")
    assert drill().code == "passphrase_wrong"


def test_a_proxy_that_hides_the_size_causes_no_false_damage(nas, drill, monkeypatch):
    files = destination.SnapshotDestination
    monkeypatch.setattr(files, "stat", lambda *_: (0, "version"))
    assert drill().passed


def test_the_estimate_has_the_costs_that_do_not_grow_with_the_data(
    nas, drill, monkeypatch
):
    monkeypatch.setattr(steps, "find_start_seconds", lambda _: 100)
    report = drill()
    assert report.estimated_restore_seconds - report.recovery_seconds > 103


def test_an_outage_shows_on_the_destination_until_a_sync_succeeds(
    nas, drill, monkeypatch
):
    def time_out():
        raise Unavailable(quote("timed out"), code="place_silent")

    after_listing(monkeypatch, time_out)
    assert drill().code == queries.destination_row("nas").code == "place_silent"
    sync_destinations()
    assert not queries.destination_row("nas").code


def test_one_repair_replaces_a_missing_manifest_and_damaged_data(nas, drill):
    next(nas.glob("*/*Z-r*.json")).unlink()
    flip_byte(next(nas.glob("*/*.db")))
    assert [file.fault for file in drill().files] == ["missing", "damaged"]
    repair_destination(ACTOR, "nas")
    sync_destinations()
    assert drill().passed


def test_a_drill_records_whether_the_copy_is_damaged(nas, drill):
    intact = (file := next(nas.glob("*/*.db"))).read_bytes()
    flip_byte(file)
    assert not drill().passed
    assert syncs.row().damaged_places == ("nas",)
    file.write_bytes(intact)
    assert drill().passed
    assert syncs.row().damaged_places == ()


def test_a_large_archive_is_read_in_slices(take, add, drill, monkeypatch):
    monkeypatch.setattr(destination, "lock_identity", lock_quickly)
    folder = add(passphrase=syncs.PASSPHRASE)
    taken = take()
    approve_archives(ACTOR, "nas")
    sync_destinations()
    (file := max(folder.glob("*/*.archive"))).write_bytes(content := bytes(17 << 20))
    written = {"size": len(content), "sha256": hashlib.sha256(content).hexdigest()}
    Destination.objects.update(
        last_archive=Destination.objects.get().last_archive | written
    )
    assert queries.weekly_drill_bytes() == taken.size + len(content)
    with monkeypatch.context() as patch:
        patch.setattr(download, "SLICE_SECONDS", 0)
        report = drill()
    assert (report.passed, report.downloaded_bytes >> 20) == (True, 17), report
    assert "not tested" not in str(report.comparison)
    flip_byte(file)
    assert [folder / one.name for one in drill().files] == [file]
    after_listing(monkeypatch, file.unlink)
    assert "archive was not tested" in str(drill().comparison)

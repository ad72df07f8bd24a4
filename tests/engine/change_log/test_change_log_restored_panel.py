"""A panel from an old archive warns of a gap only if the change log has one."""

import shutil
from datetime import timedelta
from pathlib import Path

import pytest
from django.core.management import call_command
from django.db.models import F
from django.utils import timezone

from clusters import queries
from clusters.actions import delete_snapshot
from clusters.actions.backups.panel import backup_panel, restore_panel
from clusters.actions.takeover import take_over
from clusters.backups.change_log import ChangeLogFolder
from clusters.core.errors import ConflictError
from clusters.engine import wiring
from clusters.engine.change_log import recording, upkeep
from clusters.engine.snapshot_catalog import change_logs
from clusters.models import ChangeRecorder, ChangeSegment, Destination, Snapshot
from clusters.queries.backups.recorded_changes import ChangeFilter, list_changes
from clusters.queries.backups.restore_window import change_timeline, restore_window
from tests.engine.change_log import test_change_log as logs
from tests.engine.change_log.test_change_log import compact, put, sync, warnings
from tests.engine.conftest import ACTOR
from tests.support.backups.panel_archives import (
    PASSPHRASE,
    passphrase_file,  # noqa: F401 (a fixture)
    use_home,
)
from tests.up.panels import until

broker, etcd, process_host = logs.broker, logs.etcd, logs.process_host
connect, keys, log, short_cycles = logs.connect, logs.keys, logs.log, logs.short_cycles

pytestmark = [
    pytest.mark.usefixtures("process_host", "short_cycles", "passphrase_file"),
    pytest.mark.real,
]


@pytest.fixture
def write_archive(log, tmp_path):
    logs.add_destination(tmp_path / "nas")
    return lambda: backup_panel(ACTOR, tmp_path / "archive", PASSPHRASE)


@pytest.fixture
def restore(log, settings, tmp_path):
    """Return a function that replaces the panel with its archive, in a new home."""

    def replace_panel(*, takes_over=True):
        sync()
        call_command("flush", interactive=False)
        use_home(settings, tmp_path / "new", key="the new home's key")
        chunks = [(tmp_path / "archive").read_bytes()]
        restore_panel(ACTOR, "archive", chunks, PASSPHRASE)
        if takes_over:
            take_over(ACTOR)
        log.catalog = wiring.get_snapshot_catalog()
        log.folder = ChangeLogFolder(log.catalog.folder.root, log.uuid)
        log.catalog.maintain()

    return replace_panel


@pytest.fixture
def outdated(log, keys, write_archive, restore):
    """Restore an archive from before changes that were recorded and compacted."""
    with log.recording():
        log.take_base()
        sync()
        write_archive()
        put(keys, a="1", b="1")
        log.reach(last := put(keys, c="1"))
        keys.client.compact(last, physical=True)
    restore()
    return last


def sync_until(condition):
    until(lambda: sync() or condition())


@pytest.mark.parametrize("backlog", [2, 5000])
def test_recording_continues_where_the_previous_panel_stopped(
    outdated, log, keys, monkeypatch, backlog
):
    monkeypatch.setattr(recording, "MAX_BACKLOG", backlog)
    name, last = log.row.log, put(keys, d="1")
    with log.recording():
        until(lambda: restore_window("prod").problem or log.row.log != name)
        sync_until(lambda: log.row.revision >= last)
    assert "change_log_gap" not in warnings()
    assert [(run.log, run.last) for run in log.window.runs] == [(name, last)]


def test_a_change_of_users_gets_a_snapshot_after_the_previous_panels(
    log, etcd, write_archive, restore
):
    with log.recording():
        log.take_base()
        sync()
        write_archive()
        etcd.etcdctl("user", "add", "ann:secret")
        log.take_base()
    restore()
    sync()
    etcd.etcdctl("user", "add", "bob:secret")
    with log.recording():
        log.take_base()
    assert len({base.tag for base in log.window.runs[0].bases}) == 3


def test_the_timeline_does_not_count_unfetched_changes_as_none(outdated, log):
    sync()
    now = timezone.now().timestamp()
    assert any(bar.is_incomplete for bar in change_timeline(log.uuid, now - 600, now))

    ChangeSegment.objects.filter(activity__isnull=True).update(wanted_here=True)
    sync()
    bars = change_timeline(log.uuid, now - 600, now)
    assert not any(bar.is_incomplete for bar in bars)
    assert sum(bar.puts for bar in bars) >= 3


def test_changes_that_both_panels_recorded_are_shown_once_at_their_time(
    log, keys, write_archive, restore
):
    with log.recording():
        log.take_base()
        sync()
        write_archive()
        log.reach(first := put(keys, a="1"))
        log.reach(put(keys, b="1"))
    restore()
    taken_over, last = timezone.now(), put(keys, c="1")
    with log.recording():
        log.reach(last)
    sync()
    with pytest.raises(ConflictError, match="being copied"):
        list_changes(log.uuid, ChangeFilter(since=1))
    sync()  # one attempt has requested all the files

    now = timezone.now().timestamp()
    assert sum(bar.puts for bar in change_timeline(log.uuid, now - 600, now)) == 3
    oldest_first, _ = list_changes(log.uuid, ChangeFilter(since=1))
    assert [(one.revision, one.at < taken_over) for one in oldest_first] == [
        (first, True),
        (first + 1, True),
        (last, False),
    ]
    assert list_changes(log.uuid, ChangeFilter())[0] == oldest_first[::-1]


def test_a_log_that_awaits_the_takeover_advises_it(log, write_archive, restore):
    def read_lag():
        return [
            one
            for one in queries.cluster_row("prod").warnings
            if one.code == "change_log_lag"
        ]

    with log.recording():
        log.take_base()
        write_archive()
    restore(takes_over=False)
    ChangeRecorder.objects.update(confirmed_at=F("confirmed_at") - 70)

    (lag,) = read_lag()
    assert "restored from a backup" in lag.what
    assert "panel take-over" in lag.do

    take_over(ACTOR)
    assert "worker" in read_lag()[0].do
    with log.recording():
        until(lambda: not read_lag())


def test_changes_that_neither_panel_recorded_are_a_gap(outdated, log, keys):
    put(keys, d="1")
    last = compact(keys)
    with log.recording():
        sync_until(lambda: log.row.revision >= last)
    assert "change_log_gap" in warnings()


def test_other_data_is_not_appended_to_the_previous_panels_log(
    outdated, log, monkeypatch
):
    monkeypatch.setattr(recording, "_read_tail", lambda *_: 1)
    with log.recording():
        sync_until(lambda: log.row.gap_at)
    assert log.row.gap_reason == "reset"


def test_recording_does_not_wait_long_for_a_destination(outdated, log, monkeypatch):
    monkeypatch.setattr(recording, "COPIES_SECONDS", 0.5)
    with log.recording():
        log.reach(outdated)
    assert Destination.objects.get().listed_at is None
    assert ChangeRecorder.objects.get().gap_reason == "compacted"


def test_a_base_that_was_copied_after_the_archive_is_no_gap(
    log, keys, write_archive, restore
):
    with log.recording():
        sync()
        log.take_base()
        log.reach(put(keys, a="1"))
    write_archive()
    restore()
    sync()
    assert "change_log_gap" not in warnings()
    assert log.window.ranges


@pytest.mark.parametrize("has_expired", [True, False])
def test_a_deleted_base_is_a_gap_only_if_the_window_needs_it(
    log, keys, write_archive, restore, monkeypatch, has_expired
):
    with log.recording():
        log.take_base()
        log.reach(put(keys, a="1"))
        log.take_snapshot()
    sync()
    write_archive()
    first = log.window.runs[0].bases[0]
    restore()
    for file in Path(Destination.objects.get().where["address"]).glob(f"{first.key}.*"):
        file.unlink()
    later = timezone.now() + timedelta(hours=25 * has_expired)
    monkeypatch.setattr(timezone, "now", lambda: later)
    sync()
    assert not Snapshot.objects.filter(key=first.key).exists()
    assert (log.row.gap_at is None) == has_expired


@pytest.fixture
def tidy_up(log, keys, write_archive, restore, monkeypatch, tmp_path):
    """Restore a panel, and let it list the destination.

    Return a function that applies what the previous panel did there afterwards: it
    recorded two revisions, merged the segments and deleted a snapshot.
    """
    monkeypatch.setattr(upkeep, "PERIOD_SECONDS", 10**10)  # all in one period
    monkeypatch.setattr(change_logs, "READ_GRACE", timedelta(0))
    copies, earlier, later = (tmp_path / n for n in (f"nas/{log.uuid}", "1", "2"))
    with log.recording():
        log.take_base()
        log.take_snapshot()
        sync()
        write_archive()
        shutil.copytree(copies, earlier)
        log.reach(put(keys, a="1"))
        log.reach(put(keys, b="1"))
    manual = Snapshot.objects.get(manifest__reason="manual")
    delete_snapshot(ACTOR, manual.pk, accept=["base_snapshot"])
    ChangeSegment.objects.update(held_until=timezone.now().timestamp() + 60)
    log.keep_up()
    restore(takes_over=False)
    copies.rename(later)
    earlier.rename(copies)
    sync()

    def apply(folder=""):
        before = set((copies / folder).rglob("*"))
        shutil.rmtree(copies / folder)
        (later / folder).rename(copies / folder)
        assert not all(file.exists() for file in before)

    return apply


def assert_intact(log, keys):
    assert not warnings() & {"faulty_copies", "change_log_gap"}
    last = logs.current(keys)
    assert [(one.run.start, one.last) for one in log.window.ranges] == [
        (last - 2, last)
    ]


def test_files_deleted_before_the_takeover_are_not_missing(tidy_up, log, keys):
    tidy_up()
    take_over(ACTOR)
    sync()
    assert_intact(log, keys)


def test_segments_merged_after_the_takeover_are_not_missing(tidy_up, log, keys):
    take_over(ACTOR)
    sync()
    tidy_up("changes")
    sync()
    assert_intact(log, keys)


@pytest.mark.parametrize("pattern", ["*.db", "changes/*"])
def test_files_lost_after_the_takeover_are_missing(tidy_up, log, tmp_path, pattern):
    take_over(ACTOR)
    sync()
    for file in (tmp_path / "nas" / log.uuid).glob(pattern):
        file.unlink()
    sync()
    assert "faulty_copies" in warnings()

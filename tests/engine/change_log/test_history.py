"""Choices from a real etcd's history, and what retention keeps of it."""

import re
import shutil
import time
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import pytest
from django.db.models import F
from django.utils import timezone

from clusters import actions, queries
from clusters.actions.backups import deleted_keys, listing
from clusters.actions.backups.deleted_keys import find_deletes
from clusters.actions.backups.point_in_time import preview_point_in_time
from clusters.actions.backups.point_in_time_restore import restore_point_keys
from clusters.backups.point_in_time import read_users
from clusters.backups.snapshot_files import open_intact
from clusters.core.backups.choice import choose
from clusters.core.backups.history import Branch
from clusters.core.backups.key_restore import KeySelection
from clusters.core.backups.manifest import Manifest
from clusters.engine.backups import survivors
from clusters.engine.change_log import recording
from clusters.engine.health import full_check
from clusters.management.terminal.current import current_terminal
from clusters.models import (
    ChangeSegment,
    Destination,
    Operation,
    Snapshot,
    SnapshotSchedule,
)
from clusters.models.backups.history import load_history
from clusters.queries.backups.newer_data import newer_data_warnings
from clusters.queries.backups.point_in_time_checks import Moment
from tests.backups import test_point_in_time as files
from tests.engine.change_log import change_logs
from tests.engine.change_log import test_change_log as logs
from tests.engine.change_log.change_logs import Log
from tests.engine.change_log.test_change_log import put, refusal, replace_panel, sync
from tests.engine.conftest import ACTOR
from tests.engine.external import backups
from tests.engine.external.rows import store_external
from tests.engine.keyspace import key_restore
from tests.management import conftest as commands
from tests.support.external.external_etcd import running_etcd
from tests.up.panels import until

broker, etcd, process_host = key_restore.broker, key_restore.etcd, backups.process_host
connect, keys, log = key_restore.connect, key_restore.keys, change_logs.log
short_cycles, manage = change_logs.short_cycles, commands.manage

pytestmark = [
    pytest.mark.guarantee,
    pytest.mark.usefixtures("process_host", "short_cycles"),
    pytest.mark.real,
]


def newest_manifest():
    return Manifest.from_json(Snapshot.objects.first().manifest)


def empty(etcd):
    (member,) = etcd.members
    member.kill()
    shutil.rmtree(member.folder / "data")
    member.start()
    etcd.wait_healthy()


def write(etcd, value, count):
    for number in range(count):
        etcd.etcdctl("put", f"key{number}", value)


def test_after_an_external_cluster_restarts_empty_the_user_chooses_the_history(
    tmp_path, finish, admin_client, monkeypatch
):
    logs.add_destination(tmp_path / "nas")
    with running_etcd(tmp_path, flags=files.FAST) as etcd:
        log = Log(finish, store_external("prod", etcd.settings))
        with log.recording():
            log.take_base()
            write(etcd, "old", 3)
            log.reach(4)
        old = Snapshot.objects.get()
        full_check.observe_cluster(log.cluster)
        empty(etcd)
        full_check.observe_cluster(log.cluster)
        with log.recording():
            log.take_base()
            write(etcd, "new", 5)
            log.reach(6)
    for wanted in ({"at": "latest"}, {"revision": 4}):
        problem = refusal(**wanted)
        assert (problem.code, str(old.pk)[:8] in str(problem.text)) == (
            "several_histories",
            True,
        )
    page = admin_client.get(
        "/clusters/prod/restore/?goal=copy&when=newest"
    ).content.decode()
    assert len(re.findall("Use this history", page)) == 2
    (warning,) = newer_data_warnings(old)
    assert f"restore {str(old.pk)[:8]} --at latest" in str(warning.text)
    assert log.write(at="latest", snapshot=str(old.pk)).manifest["keys"] == 3

    later = timezone.now() + timedelta(days=40)
    with monkeypatch.context() as patch:
        patch.setattr(timezone, "now", lambda: later)
        log.catalog.maintain()
    sync()
    replace_panel(log)
    assert refusal(at="latest").code == "several_histories"
    chosen = preview_point_in_time(ACTOR, "prod", at="latest", snapshot=str(old.pk))
    assert chosen.revision == 4


def read_choice(page):
    chosen = re.search(r'name="shown_deletes" value="([^"]*)"', page)[1]
    return {"delete": chosen, "shown_deletes": chosen}


def test_deletes_are_undone_exactly_from_the_backups_tab(log, keys, admin_client):
    with log.recording():
        log.take_base()
        keys.put({f"app/{number}": b"old" for number in range(30)})
        put(keys, **{"app/0": "edited", "other": "kept"})
        before = keys.values()
        keys.client.delete_prefix(keys.key("app/"))
        log.reach(logs.compact(keys))
    assert "30 deletes" in admin_client.get("/clusters/prod/").content.decode()
    url = "/clusters/prod/backups/"
    for link in (
        r'mass-delete">.*?<a href="([^"]+)"',
        r'href="([^"]+)">Undo these deletes',
    ):
        page = admin_client.get(url).content.decode()
        url = re.search(link, page)[1].replace("&amp;", "&")
    page = admin_client.get(url).content.decode()
    assert "0 keys now, 30 afterwards." in page
    shown = read_choice(page)
    assert admin_client.post(url, {"way": "keys", **shown}).status_code == 302
    assert log.finish(Operation.objects.get(kind="restore_keys")).state == "succeeded"
    assert keys.values() == before | {"compacted": b"1"}


def test_a_mass_delete_is_undone_only_by_a_restore_of_its_own_keys(
    log, keys, admin_client
):
    def is_undone_by(revision):
        selection = KeySelection(prefix=keys.prefix, changed=True)
        started = restore_point_keys(
            ACTOR, "prod", Moment(revision=revision), selection
        )
        assert log.finish(started).state == "succeeded"
        log.reach(logs.current(keys))
        page = admin_client.get("/clusters/prod/").content.decode()
        assert "30 deletes" in page
        return ">undone<" in page

    with log.recording():
        log.take_base()
        early = put(keys, **{f"other/{number}": "old" for number in range(30)})
        put(keys, **{f"other/{number}": "new" for number in range(30)})
        complete = put(keys, **{f"app/{number}": "1" for number in range(30)})
        keys.client.delete_prefix(keys.key("app/"))
        log.reach(logs.current(keys))
        assert not is_undone_by(early)
        assert is_undone_by(complete)


def test_two_deletes_of_the_same_keys_are_undone_by_two_restores(
    log, keys, admin_client
):
    def is_shown_as_undone():
        log.reach(logs.current(keys))
        page = admin_client.get("/clusters/prod/").content.decode()
        assert "mass-delete" in page
        return ">undone<" in page

    with log.recording():
        log.take_base()
        complete = put(keys, **{f"app/{number}": "1" for number in range(30)})
        for _ in range(2):
            keys.client.delete_prefix(keys.key("app/"))
            assert not is_shown_as_undone()
            selection = KeySelection(prefix=keys.prefix)
            moment = Moment(revision=complete)
            started = restore_point_keys(ACTOR, "prod", moment, selection)
            assert log.finish(started).state == "succeeded"
            assert is_shown_as_undone()


def test_some_keys_are_taken_from_just_before_their_delete_without_a_change_log(
    keys, finish, admin_client, manage
):
    keys.put({f"app/{number}": b"old" for number in range(30)})
    keys.take_snapshot()
    revision = put(keys, **{"app/0": "edited", "app/new": "added"})
    before, prefix = keys.values(), f"{keys.prefix}app/"
    keys.client.delete_prefix(prefix)
    full_check.observe_cluster(keys.cluster)

    def read(url):
        return admin_client.get(url).content.decode()

    changes = read(f"/clusters/prod/changes/?prefix={prefix}")
    assert f'delete={revision + 1}">Undo these deletes' in changes
    shown = manage("restore_keys", "prod", "--prefix", prefix, "--dry-run")
    assert shown.out.startswith(f"Under {prefix}: 0 keys now, 30 afterwards.")
    assert f"--undo-delete {revision + 1}" in shown.err
    url = f"/clusters/prod/restore/?what=keys&prefix={prefix}"
    assert 'id="later-delete"' in read(f"{url}&when=newest")
    assert 'id="no-delete"' in read(f"{url}none")
    page = read(url)
    assert f"Under {prefix}: 0 keys now, 31 afterwards." in page
    assert "<strong>31 keys</strong>" in page
    earlier = read(f"{url}&revision={revision}")
    assert f"Under {prefix}: 0 keys now, 31 afterwards." in earlier
    moment = ("--at-revision", str(revision), "--dry-run")
    printed = manage("restore_keys", "prod", "--prefix", prefix, *moment).out
    for text in (earlier, printed):
        assert "The data comes from" in text
        assert "Users and roles are" not in text
    mistyped = manage("restore_keys", "prod", "--prefix", f"{prefix}none", *moment)
    assert "No key had this prefix at that moment." in mistyped.err
    shown = read_choice(page)
    assert admin_client.post(url, {"way": "keys", **shown}).status_code == 302
    assert finish(Operation.objects.get(kind="restore_keys")).state == "succeeded"
    assert keys.values() == before


def test_the_last_delete_comes_from_the_change_log_after_a_compaction(log, keys):
    with log.recording():
        log.take_base()
        revision = put(keys, a="1", b="2")
        keys.delete_all()
        log.reach(logs.compact(keys))
    found = find_deletes(ACTOR, "prod", keys.prefix).last
    assert (found.before, found.keys) == (revision, 2)
    past = preview_point_in_time(ACTOR, "prod", revision=revision)
    assert past.keys_afterwards == log.write(revision=revision).manifest["keys"]


def test_a_recorded_delete_from_before_a_reset_is_not_the_last(log, keys, monkeypatch):
    with log.recording():
        log.take_base()
        put(keys, a="1")
        keys.delete_all()
        log.reach(logs.compact(keys))
    assert find_deletes(ACTOR, "prod", keys.prefix).last
    history = SimpleNamespace(current=Branch("", reset=time.time() + 1))
    monkeypatch.setattr(deleted_keys, "load_history", lambda _: history)
    assert find_deletes(ACTOR, "prod", keys.prefix).last is None


def test_a_recorded_loop_is_one_delete_and_the_end_of_a_lease_is_none(log, keys):
    with log.recording():
        log.take_base()
        revision = put(keys, **{f"app/{number}": "" for number in range(12)})
        for number in range(12):
            keys.client.delete(f"{keys.prefix}app/{number}")
            put(keys, other=str(number))
        lease = keys.client.lease(60)
        keys.client.put(f"{keys.prefix}app/leased", "", lease)
        lease.revoke()
        log.reach(put(keys, other=""))
    found = find_deletes(ACTOR, "prod", f"{keys.prefix}app/")
    assert (found.last.before, found.last.keys, found.is_complete) == (
        revision,
        12,
        True,
    )


def test_a_time_of_a_predecessor_names_it_and_waits_for_its_log(
    tmp_path, log, keys, etcd, manage, monkeypatch
):
    logs.add_destination(tmp_path / "nas")
    with log.recording():
        log.take_base()
        log.reach(revision := put(keys, a="1"))
        at = datetime.fromtimestamp(int(time.time()) + 2, UTC)
        until(lambda: time.time() > at.timestamp() + 1)
        log.reach(put(keys, a="2"))
    base = str(Snapshot.objects.get().pk)
    sync()
    replace_panel(log)
    full_check.observe_cluster(store_external("prod", etcd.settings))
    problem = refusal(at=at.isoformat())
    assert (problem.code, base[:8] in str(problem.text)) == ("time_before_window", True)

    command = (
        "restore_cluster",
        base,
        "--at",
        at.isoformat(),
        "--as",
        "b",
        "--dry-run",
    )
    assert manage(*command).code == 3
    monkeypatch.setattr(type(current_terminal()), "wait", lambda *_: sync())
    done = manage(*command, "--wait", "--json")
    assert (done.code, done.json()["revision"]) == (0, revision)


def test_keys_return_from_etcds_own_history_and_their_snapshot_expires(
    keys, finish, monkeypatch
):
    log = Log(finish, keys.cluster)
    revision = put(keys, a="1")
    keys.delete("a")
    full_check.observe_cluster(keys.cluster)
    selection = KeySelection(prefix=keys.prefix)
    started = restore_point_keys(ACTOR, "prod", Moment(revision=revision), selection)
    assert (finish(started).state, keys.values()) == ("succeeded", {"a": b"1"})
    temporary = Snapshot.objects.get(is_point_in_time=True)
    kept = log.write(revision=revision)
    moment = Moment(revision=revision, snapshot=str(kept.pk))
    mistyped = restore_point_keys(ACTOR, "prod", moment, KeySelection(prefix="nope"))
    assert finish(mistyped).code == "no_such_key"
    for days, expected in ((7, {temporary, kept}), (9, {kept})):
        later = timezone.now() + timedelta(days=days)
        with monkeypatch.context() as patch:
            patch.setattr(timezone, "now", lambda later=later: later)
            log.catalog.maintain()
        assert set(Snapshot.objects.filter(is_point_in_time=True)) == expected


def test_a_survivor_with_a_higher_revision_must_have_the_last_recorded_change(
    tmp_path, finish
):
    """Other data under the same ID stands in for a deposed leader's WAL."""
    with running_etcd(tmp_path, flags=files.FAST) as etcd:
        log = Log(finish, store_external("prod", etcd.settings))
        with log.recording():
            log.take_base()
            write(etcd, "acknowledged", 2)
            log.reach(3)
        history = load_history(log.uuid)
        rival = choose(history)
        write(etcd, "later", 1)
        log.take_snapshot()
        complete = newest_manifest()
        empty(etcd)
        write(etcd, "unacknowledged", 5)
        etcd.etcdctl("user", "add", "app:secret")
        log.take_snapshot()
    deposed, folder = newest_manifest(), log.catalog.folder
    segments = survivors.find_last_segments(history, rival)
    found = [
        survivors.has_all_writes(folder, one, rival, segments, lambda: None)
        for one in (complete, deposed)
    ]
    assert found == [True, False]
    assert survivors.has_newer_users(folder, deposed, rival.source)
    with open_intact(folder, deposed) as data:
        assert [name for name, _ in read_users(data)[b"authUsers"]] == [b"app"]


def test_a_jump_of_the_clock_deletes_no_log_and_postpones_no_snapshot(
    log, keys, monkeypatch
):
    with log.recording():
        log.take_base()
        log.reach(put(keys, a="1"))
        log.take_snapshot()
    actions.change_schedule(
        ACTOR, "prod", {"continuous": False, "hourly": 0}, accept=["less_protection"]
    )
    log.catalog.maintain()
    counts, now = (Snapshot.objects.count(), ChangeSegment.objects.count()), time.time()
    with monkeypatch.context() as patch:
        patch.setattr(time, "time", lambda: now + 365 * 86_400)
        patch.setattr(timezone, "now", lambda: datetime.fromtimestamp(time.time(), UTC))
        log.catalog.maintain()
    live = (
        model.objects.filter(deleted_at=None) for model in (Snapshot, ChangeSegment)
    )
    assert tuple(rows.count() for rows in live) == counts
    assert "clock_jumped" in logs.warnings()
    Snapshot.objects.update(taken_at=F("taken_at") + timedelta(days=365))
    due = SnapshotSchedule.objects.get().find_due_time()
    assert due is None or due < timezone.now() + timedelta(hours=1)


def test_a_clock_that_was_behind_puts_no_later_delete_into_an_earlier_time(
    log, keys, monkeypatch
):
    def await_time():
        moment = timezone.now()
        until(lambda: log.row.confirmed_at > moment.timestamp())
        return moment.isoformat()

    def is_behind():
        return log.row.confirmed_at < time.time() - 200

    with log.recording():
        log.take_base()
        before = log.reach(put(keys, a="1"))
        until(lambda: time.time() > log.window.ranges[0].since)
        moment, read = await_time(), recording.database_now
        with monkeypatch.context() as patch:
            step = timedelta(minutes=5)
            patch.setattr(recording, "database_now", lambda row: read(row) - step)
            until(is_behind)
            keys.delete_all()
            log.reach(before + 1)
        until(lambda: not is_behind())
        last = log.reach(put(keys, b="1"))
        times = {moment: before, await_time(): last}
    for at, revision in times.items():
        assert preview_point_in_time(ACTOR, "prod", at=at).revision == revision
    assert set(log.gaps) == {"clock"}
    assert log.write(revision=before + 1).revision == before + 1


def test_a_clock_step_between_two_recorders_keeps_the_confirmed_times(
    log, keys, monkeypatch
):
    with log.recording():
        log.take_base()
        revision = log.reach(put(keys, a="1"))
        until(lambda: log.row.confirmed_at > log.window.ranges[0].since + 2)
    confirmed, read = log.row.confirmed_at, recording.database_now
    monkeypatch.setattr(recording, "database_now", lambda row: read(row) + timedelta(1))
    with log.recording("second"):
        until(lambda: log.row.confirmed_at > confirmed + 3600)
        monkeypatch.setattr(recording, "database_now", read)
        until(lambda: log.row.confirmed_at < confirmed + 3600)
        log.reach(put(keys, b="1"))
    first = log.window.ranges[0]
    assert (first.last, first.until) == (revision, pytest.approx(confirmed, abs=0.002))


def test_a_deleted_cluster_keeps_its_own_window_and_a_shorter_one_is_reported(
    log, keys, monkeypatch
):
    actions.change_schedule(ACTOR, "prod", {"window_hours": 720})
    with log.recording():
        log.take_base()
        log.reach(put(keys, a="1"))
    later = timezone.now() + timedelta(hours=30)
    monkeypatch.setattr(timezone, "now", lambda: later)
    warnings = queries.preview_schedule("prod", {"window_hours": 24}).problems
    codes = [(each.code, each.needs_acceptance) for each in warnings]
    assert codes == [("less_protection", False), ("window_shortened", True)]
    ChangeSegment.keep_window(SnapshotSchedule.objects.get())
    log.cluster.delete()
    monkeypatch.setattr(logs.retention, "get_capped_clusters", lambda: {log.uuid})
    log.catalog.maintain()
    assert log.window.ranges


def test_changes_that_a_new_schedule_drops_are_kept_for_one_more_day(
    log, keys, monkeypatch
):
    with log.recording():
        log.take_base()
        log.reach(put(keys, a="1"))
    now = timezone.now()

    def is_kept_after(hours):
        monkeypatch.setattr(timezone, "now", lambda: now + timedelta(hours=hours))
        log.catalog.maintain()
        return bool(log.window.ranges)

    assert is_kept_after(3)
    shorter = {"window_hours": 1, "continuous": False}
    accept = ["less_protection", "window_shortened"]
    actions.change_schedule(ACTOR, "prod", shorter, accept=accept)
    assert [is_kept_after(hours) for hours in (4, 26, 28)] == [True, True, False]


def test_latest_waits_for_a_listing_and_warns_about_a_silent_destination(
    log, keys, tmp_path, monkeypatch
):
    logs.add_destination(tmp_path / "nas")
    with log.recording():
        log.take_base()
        sync()
        last = log.reach(put(keys, a="1"))
    sync()
    replace_panel(log)
    ChangeSegment.objects.filter(
        until=max(s.until for s in log.window.runs[0].select(last - 1, last))
    ).delete()
    Destination.objects.update(listed_at=timezone.now() - timedelta(minutes=1))
    monkeypatch.setattr(listing, "TIMEOUT_SECONDS", 0)
    found = preview_point_in_time(ACTOR, "prod", at="latest")
    assert found.revision < last
    (warning,) = found.cautions
    assert (warning.code, warning.needs_acceptance) == ("destination_not_listed", True)

    monkeypatch.setattr(listing, "TIMEOUT_SECONDS", 600)
    monkeypatch.setattr(
        listing, "enqueue_destination_sync", lambda _: logs.sync_destinations()
    )
    found = preview_point_in_time(ACTOR, "prod", at="latest")
    assert (found.revision, found.cautions) == (last, ())

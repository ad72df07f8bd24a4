"""Continuous backup of a real etcd: recording, gaps, verification and restores."""

import itertools
import random
import re
import shutil
import threading
from contextlib import closing
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from functools import partial
from unittest.mock import patch

import pytest
from django.db import transaction
from django.db.models import F
from django.utils import timezone

from clusters import actions, queries
from clusters.actions.backups import downloads
from clusters.actions.backups.point_in_time import (
    preview_point_in_time,
    take_point_in_time_snapshot,
)
from clusters.actions.backups.point_in_time_restore import restore_point_keys
from clusters.backups.change_log import CHANGES, pack_records
from clusters.backups.folder import SnapshotFolder
from clusters.backups.point_in_time import write_database_at
from clusters.backups.snapshot_files import open_intact
from clusters.core.backups import restore_window as windows
from clusters.core.backups.change_log import CLOCK_STEP_SECONDS
from clusters.core.backups.choice import choose
from clusters.core.backups.destinations import (
    DestinationAddress,
    DestinationSecrets,
)
from clusters.core.backups.key_restore import KeySelection
from clusters.core.clock import ClockReading
from clusters.core.errors import ConflictError, SpecError
from clusters.engine.backups import scheduler
from clusters.engine.change_log import recording, upkeep
from clusters.engine.change_log.recorder import Recorder
from clusters.engine.health import full_check
from clusters.engine.snapshot_catalog import change_logs as retention
from clusters.engine.snapshot_catalog.catalog import SnapshotCatalog
from clusters.engine.snapshot_catalog.retention import apply_retention
from clusters.engine.steps import restore as restore_steps
from clusters.etcd.compat import etcdrpc
from clusters.etcd.keyspace.change_stream import ChangeStream
from clusters.etcd_files.snapshot_users import read_auth_state
from clusters.models import (
    ChangeRecorder,
    ChangeSegment,
    Cluster,
    Destination,
    Operation,
    Snapshot,
    SnapshotSchedule,
)
from clusters.models.backups.history import load_history
from clusters.models.backups.snapshot_damage import confirm_damage, record_damage
from clusters.queries.backups import recorded_changes
from clusters.queries.backups.point_in_time_checks import Moment
from clusters.queries.backups.recorded_changes import read_recorded_value
from clusters.queries.backups.restore_window import restore_window
from tests.backups import test_point_in_time as files
from tests.engine.backups.test_destination_sync import sync_destinations
from tests.engine.change_log import change_logs
from tests.engine.change_log.change_logs import Log
from tests.engine.conftest import ACTOR
from tests.engine.external import backups
from tests.engine.external.rows import store_external
from tests.engine.external.test_routes import grpc_proxy
from tests.engine.keyspace import key_restore
from tests.management import conftest as commands
from tests.support import dependencies
from tests.support.backups.destination_requests import destination_request
from tests.support.backups.key_files import flip_byte
from tests.support.etcd_files.samples import LINES
from tests.support.external.external_etcd import running_etcd
from tests.up.panels import until

broker, etcd, process_host = key_restore.broker, key_restore.etcd, backups.process_host
connect, keys, log = key_restore.connect, key_restore.keys, change_logs.log
short_cycles, manage = change_logs.short_cycles, commands.manage

pytestmark = [pytest.mark.usefixtures("process_host", "short_cycles"), pytest.mark.real]


def test_the_changes_of_a_file_that_was_only_indexed_are_counted(log, keys):
    with log.recording():
        log.take_base()
        log.reach(put(keys, a="1"))
    ChangeSegment.objects.update(activity=None)
    log.keep_up()
    counts = ChangeSegment.usable(str(log.row.pk)).values_list("activity", flat=True)
    assert sum(puts for one in counts for _, puts, _ in one) == 1


def test_an_expired_base_is_kept_for_continuous_backup(log, etcd):
    with log.recording():
        log.take_base()
        etcd.etcdctl("put", "a", "1")
        log.keep_up()
    base = Snapshot.objects.get()
    Snapshot.objects.update(
        taken_at=base.taken_at - timedelta(days=9),
        manifest=base.manifest | {"reason": "before_change"},
    )
    assert queries.snapshot_row(base.pk).expiry_note == "kept for continuous backup"
    ChangeSegment.objects.all().delete()
    assert "no longer needed" in queries.snapshot_row(base.pk).expiry_note


def put(keys, **values):
    """Return the revision after the puts."""
    keys.put({name: value.encode() for name, value in values.items()})
    return current(keys)


def current(keys):
    return keys.client.kvstub.Range(etcdrpc.RangeRequest(key=b"-")).header.revision


def compact(keys):
    keys.client.compact(revision := put(keys, compacted="1"), physical=True)
    return revision


def warnings():
    return {warning.code for warning in queries.cluster_row("prod").warnings}


def refusal(**target):
    with pytest.raises(SpecError) as refused:
        preview_point_in_time(ACTOR, "prod", **target)
    return refused.value.problems[0]


@pytest.mark.guarantee
@pytest.mark.parametrize("line", LINES)
def test_fifty_recorded_revisions_equal_the_original(line, tmp_path, finish):
    chance = random.Random(line)
    with (
        running_etcd(tmp_path, line=line, flags=files.FAST) as etcd,
        (original := files.Member(etcd, tmp_path)).client,
    ):
        log = Log(finish, store_external("prod", etcd.settings))
        original.put(b"k/00", b"in the base")
        with log.recording():
            log.take_base()
            original.grant(9)
            log.reach(first := original.put(b"leased", b"", 9))
            last, twice = files.write_mixed(original, chance)
            log.reach(last)
            log.take_snapshot()
        log.keep_up()
        assert restore_window("prod").verified_revision == last
        (run,), path = log.window.runs, tmp_path / "written.db"
        base = log.catalog.folder.manifest(run.bases[0].key)
        others = [n for n in range(first + 1, last) if n - 1 not in twice]
        for revision in [*sorted(chance.sample(others, 49)), last]:
            original.compact(revision - 1)
            changes = partial(
                log.folder.read_events, run.select(base.revision, revision)
            )
            with (
                open_intact(log.catalog.folder, base) as data,
                path.open("w+b") as file,
            ):
                written = write_database_at(data, file, revision, lambda: None, changes)
            found = (files.read_keys(files.with_checksum(path)), written.hash_kv)
            assert found == original.state(revision), revision
            if revision < last:
                expected, snapshot = found, path.replace(tmp_path / "kept.db")
                restored_revision = revision
    with files.running(tmp_path / "restored", line, snapshot) as restored:
        assert restored.state(restored_revision) == expected
        assert restored.ttl(9) == 900


def test_a_mass_delete_is_found_and_undone_after_a_compaction(log, keys, admin_client):
    with log.recording():
        log.take_base()
        keys.put({f"app/{number}": b"old" for number in range(300)})
        log.reach(before := put(keys, config="last"))
        until(lambda: log.row.confirmed_at > log.window.runs[0].segments[-1].until)
        moment = timezone.now()
        until(lambda: log.row.confirmed_at > moment.timestamp())
        keys.delete_all()
        log.reach(compact(keys))
    assert (
        preview_point_in_time(ACTOR, "prod", at=moment.isoformat()).revision == before
    )
    tab = admin_client.get("/clusters/prod/backups/").content.decode()
    link = re.search(r'mass-delete">.*?href="([^"]+)">301 deletes', tab)[1]
    page = admin_client.get(link.replace("&amp;", "&")).content.decode()
    (link,) = re.findall(r'href="([^"]+)">Just before this', page)
    assert link.endswith(f"revision={before}")
    page = admin_client.get(link.replace("&amp;", "&")).content.decode()
    assert "The change log is applied to the snapshot" in page
    keys.snapshot = log.write(revision=before)

    key = {"key": keys.prefix + "config"}
    page = admin_client.get("/clusters/prod/keys/key/", key).content.decode()
    assert f"deleted at revision {before + 1}." in page
    url = f"/clusters/prod/keys/edit/?key={key['key']}"
    assert admin_client.post(url, {"put_back": before}).status_code == 302
    assert keys.values() == {"config": b"last", "compacted": b"1"}
    put(keys, config="newer")
    assert admin_client.post(url, {"put_back": before}).status_code == 409
    assert keys.restore().state == "succeeded"
    assert len(keys.values()) == 302


def test_a_mass_delete_has_its_exact_time_and_is_marked_when_undone(
    log, keys, admin_client
):
    def shown():
        paths = ("/clusters/prod/", "/clusters/prod/backups/")
        pages = (admin_client.get(path).content.decode() for path in paths)
        (line,) = {re.search(r">60 deletes.*?</p>", page)[0] for page in pages}
        return line

    with log.recording():
        log.take_base()
        keys.put({f"{folder}/{n}": b"" for folder in "ab" for n in range(30)})
        keys.delete_all()
        log.reach(after := put(keys, config="last"))
    wanted = recorded_changes.ChangeFilter(only_deletes=True)
    (delete,), _ = recorded_changes.list_changes(str(log.row.pk), wanted)
    assert f"{delete.at:%H:%M:%S} UTC" in shown()
    keys.snapshot = log.write(revision=after - 2)
    keys.restore(prefix=keys.prefix + "a/")
    assert "undone" not in shown()
    keys.restore()
    assert "undone" in shown()


def test_a_deleted_key_is_found_in_the_history_without_a_recorder(keys, admin_client):
    put(keys, config="first")
    last = put(keys, config="pool: 99")
    keys.delete("config")
    keys.put({str(number): b"" for number in range(12)})
    key = {"key": keys.prefix + "config"}
    page = admin_client.get("/clusters/prod/keys/key/", key).content.decode()
    assert f"deleted at revision {last + 1}." in page
    assert "pool: 99" in page
    compact(keys)
    assert admin_client.get("/clusters/prod/keys/key/", key).status_code == 404


def test_changes_are_listed_in_pages_in_both_orders(log, keys, monkeypatch):
    monkeypatch.setattr(recorded_changes, "PAGE_SIZE", 2)
    with log.recording():
        log.take_base()
        written = [log.reach(put(keys, b="", a1="", a2="")) for _ in range(3)]
    expected = sorted([*written, *(revision - 1 for revision in written)])
    for since, order in ((1, 1), (0, -1)):
        found, cursor = [], ""
        while cursor or not found:
            wanted = recorded_changes.ChangeFilter(
                prefix=keys.key("a"), since=since, cursor=cursor
            )
            page, cursor = recorded_changes.list_changes(log.uuid, wanted)
            found += [change.revision for change in page]
        assert found == expected[::order]


def test_an_outage_loses_times_and_a_compaction_or_backlog_begins_another_log(
    log, keys, monkeypatch, manage, admin_client
):
    monkeypatch.setattr(windows, "MAX_UNTIMED_SECONDS", 0)
    with log.recording():
        log.take_base()
    moment, missed = timezone.now().isoformat(), put(keys, a="1")
    with log.recording("second"):
        log.reach(missed)
    assert (log.gaps, warnings()) == (["untimed"], set())
    assert refusal(at=moment).code == "time_in_gap"
    assert preview_point_in_time(ACTOR, "prod", revision=missed).source

    put(keys, b="1")
    compact(keys)
    with log.recording():
        log.take_base()
    gap = restore_window("prod").gaps[-1]
    assert (gap.reason, gap.has_revisions) == ("compacted", False)
    assert refusal(revision=current(keys) - 1).code == "revision_compacted"
    assert "has a new gap" in manage("show_cluster", "prod").out
    base = Snapshot.objects.get(key=log.window.runs[-1].bases[0].key)
    page = admin_client.get(f"/snapshots/{base.pk}/delete/").content.decode()
    assert "Shorten the restore window" in page

    monkeypatch.setattr(recording, "MAX_BACKLOG", 2)
    missed = put(keys, c="1", d="1", e="1") - 1
    with log.recording():
        log.take_base()
    gap = restore_window("prod").gaps[-1]
    assert (gap.reason, gap.has_revisions) == ("backlog", True)
    assert log.write(revision=missed).revision == missed
    ChangeRecorder.objects.update(confirmed_at=F("confirmed_at") - 70)
    assert "change_log_lag" in warnings()


@pytest.mark.parametrize("writes", [1, 2, 3])
def test_another_history_with_the_same_id_is_never_appended(writes, tmp_path, finish):
    with running_etcd(tmp_path, flags=files.FAST) as etcd:
        log, (member,) = (
            Log(finish, store_external("prod", etcd.settings)),
            etcd.members,
        )
        with log.recording():
            log.take_base()
            for _ in range(2):
                etcd.etcdctl("put", "key", "first history")
            log.reach(3)
        member.kill()
        shutil.rmtree(member.folder / "data")
        member.start()
        etcd.wait_healthy()
        for _ in range(writes):
            etcd.etcdctl("put", "key", "second history")
        with log.recording():
            log.take_base()
    assert log.gaps == ["reset"]
    assert [run.last for run in log.window.runs] == [3, 1 + writes]


def test_a_change_of_users_leads_to_a_snapshot_over_tls_with_a_password(
    tmp_path, finish
):
    with running_etcd(tmp_path, tls=True, flags=files.FAST) as etcd:
        etcd.enable_auth()
        log = Log(finish, store_external("prod", etcd.settings))
        with log.recording():
            log.take_base()
            etcd.etcdctl("user", "add", "app:secret")
            log.take_base()
            etcd.etcdctl("put", "a", "1")
            log.reach(2)
    (run,) = log.window.runs
    assert run.find_base(2) == run.bases[1]


def test_each_time_keeps_its_users_after_later_snapshots(tmp_path, finish):
    def await_recorded_time():
        """Return a time that a snapshot's rounding cannot confuse with another."""
        at = int(timezone.now().timestamp()) + 2
        until(lambda: log.row.confirmed_at > at + 1)
        return datetime.fromtimestamp(at, UTC).isoformat()

    def is_uncertain(at):
        notes = preview_point_in_time(ACTOR, "prod", at=at).notes
        return any("may have changed" in note for note in notes)

    with running_etcd(tmp_path, flags=files.FAST) as etcd:
        log, times = Log(finish, store_external("prod", etcd.settings)), []
        actions.change_schedule(ACTOR, "prod", {"hourly": 0, "daily": 0, "weekly": 0})
        with log.recording():
            for number, user in enumerate(["", "ann", "bob"]):
                if user:
                    etcd.etcdctl("user", "add", f"{user}:secret")
                log.take_base()
                etcd.etcdctl("put", "key", user)
                log.reach(2 + number)
                times.append(await_recorded_time())
            log.take_snapshot()
            log.catalog.maintain()
            assert [is_uncertain(at) for at in times] == [True, True, False]
            written = [log.write(at=at) for at in times]
            etcd.etcdctl("user", "add", "eve:secret")  # its snapshot has to wait
            until(lambda: not log.row.has_current_base())
            assert is_uncertain(await_recorded_time())

    paths = (log.catalog.folder.root / f"{row.key}.db" for row in written)
    users = [set(read_auth_state(path).users) for path in paths]
    assert users == [set(), {"ann"}, {"ann", "bob"}]


def test_the_cap_first_deletes_a_snapshot_that_is_only_kept_for_its_users(
    tmp_path, finish
):
    with running_etcd(tmp_path, flags=files.FAST) as etcd:
        log = Log(finish, store_external("prod", etcd.settings))
        with log.recording():
            log.take_base()
            for user in ("ann", "bob"):
                etcd.etcdctl("user", "add", f"{user}:secret")
                log.take_base()
    first, for_users, newest = log.window.runs[0].bases
    daily = Snapshot.objects.get(key=first.key).to_retention_entry()
    daily = replace(daily, key=f"{log.uuid}/daily", at=first.at - 86_400, order=0)
    entries = [daily, *(row.to_retention_entry() for row in Snapshot.objects.all())]
    cap = sum(one.size for one in entries) - 1
    logs = retention.LogRetention(log.catalog.folder.root)
    clock = ClockReading(time=newest.at, boot="", uptime=0)
    actions.change_schedule(ACTOR, "prod", {"hourly": 0, "daily": 0, "weekly": 0})

    apply_retention({log.uuid: entries}, cap, logs, [daily.key], clock=clock)

    assert log.window.runs[0].bases == [first, newest]
    assert Snapshot.objects.get(key=for_users.key).deleted_at


def test_a_user_who_is_added_before_the_users_could_be_read_leads_to_a_snapshot(
    tmp_path, finish, monkeypatch
):
    with running_etcd(tmp_path, flags=files.FAST) as etcd:
        log = Log(finish, store_external("prod", etcd.settings))
        read_users = ChangeStream.read_users
        monkeypatch.setattr(ChangeStream, "read_users", lambda _: None)
        with log.recording():
            log.take_base()
            etcd.etcdctl("user", "add", "app:secret")
            monkeypatch.setattr(ChangeStream, "read_users", read_users)
            log.take_base()
    assert len(log.window.runs[0].bases) == 2


@pytest.mark.parametrize("has_auth", [False, True])
@pytest.mark.parametrize("line", ["3.4", "3.5", "3.6", "3.7"])
def test_a_user_who_is_added_while_the_users_are_read_is_noticed(
    line, has_auth, tmp_path, monkeypatch
):
    describe, numbers = ChangeStream._describe_users, itertools.count()

    def describe_and_add(stream, version):
        yield from describe(stream, version)
        etcd.etcdctl("user", "add", f"app{next(numbers)}:secret")

    with running_etcd(tmp_path, line=line, tls=has_auth, flags=files.FAST) as etcd:
        if has_auth:
            etcd.enable_auth()
        cluster = store_external("prod", etcd.settings)
        full_check.observe_cluster(cluster)
        with (
            recording.prepare_session(cluster)(b"") as session,
            closing(ChangeStream(session, 1, is_duplex=False)) as stream,
        ):
            with monkeypatch.context() as patch:
                patch.setattr(ChangeStream, "_describe_users", describe_and_add)
                seen = [stream.read_users() for _ in range(4)]
            seen.append(stream.read_users())
            assert len(set(seen) - {None}) == 5
            assert stream.read_users() is None


def test_a_recorder_that_lost_its_lease_stores_nothing_more(log, keys):
    with log.recording() as first:
        log.take_base()
        ChangeRecorder.objects.update(owner="another")
        names = log.folder.list_names()
        put(keys, a="1")
        first.join(60)
        assert not first.is_alive()
    assert log.folder.list_names() == names


def test_recording_pauses_on_a_full_disk_and_then_catches_up(log, keys, monkeypatch):
    with log.recording():
        log.take_base()
        with monkeypatch.context() as patch:
            patch.setattr(recording, "DISK_NEEDED", 2**62)
            revision = put(keys, a="1")
            until(lambda: "nearly full" in restore_window("prod").problem)
        log.reach(revision)
    assert (len(log.window.runs), restore_window("prod").problem) == (1, "")


@pytest.mark.parametrize("fault", ["torn", "missing", "altered"])
def test_a_bad_file_becomes_a_gap_and_leads_to_a_snapshot(fault, log, keys):
    with log.recording():
        log.take_base()
        bad = log.reach(put(keys, a="right"))
        log.reach(put(keys, b="1"))
        log.take_snapshot()
        (segment,) = log.window.runs[0].select(bad - 1, bad)
        path = log.folder.path / segment.name
        records = [
            (k, at, m.replace(b"right", b"wrong"))
            for k, at, m in log.folder.read_records(segment)
            if k == CHANGES
        ]
        path.write_bytes(pack_records(records)[: -3 if fault == "torn" else None])
        if fault == "missing":
            path.unlink()
        log.keep_up()
        log.reach(last := put(keys, c="1"))
    assert "change_log_gap" in warnings()
    assert log.window.find_run(log.row.log, bad - 1).last == bad - 1
    assert log.gaps == ["damaged"]
    assert log.write(at="latest").revision == last


def test_damage_after_the_last_snapshot_leads_to_another(log, keys):
    with log.recording():
        log.take_base()
        bad = log.reach(put(keys, a="1"))
        log.reach(put(keys, b="1"))
        (log.folder.path / log.window.runs[0].select(bad - 1, bad)[0].name).unlink()
        log.catalog.maintain()
        log.keep_up()
        assert scheduler.start_base_snapshot(log.row)
        log.take_base()
    assert log.gaps == ["damaged"]


def test_a_damaged_base_leaves_the_window_and_leads_to_another(log, keys):
    with log.recording():
        log.take_base()
        last = log.reach(put(keys, a="1"))
        base, root = Snapshot.objects.get(), log.catalog.folder.root
        flip_byte(root / f"{base.key}.db")
        assert confirm_damage(root, base.key)
        window = restore_window("prod")
        assert not window.ranges
        assert f"snapshot {str(base.id)[:8]} is damaged" in window.problem

        log.keep_up()
        assert scheduler.start_base_snapshot(log.row)
        log.take_base()
        log.keep_up()
        assert not scheduler.start_base_snapshot(log.row)
    assert "change_log_gap" in warnings()
    window = restore_window("prod")
    assert (window.problem, window.ranges[-1].last_revision) == ("", last)
    assert log.write(revision=last).revision == last


@pytest.mark.parametrize("reader", ["comparison", "value"])
def test_a_reader_of_the_log_records_a_damaged_base(log, keys, reader):
    with log.recording():
        log.take_base()
        base = Snapshot.objects.get()
        revision = log.reach(put(keys, a="1"))
        log.reach(put(keys, a="2"))
        log.take_snapshot()
    flip_byte(log.catalog.folder.data(base.key))
    read = partial(read_recorded_value, log.cluster, keys.key("a"), revision)

    if reader == "comparison":
        log.keep_up()
    else:
        with pytest.raises(ConflictError, match="damaged"):
            read()

    assert load_history(log.uuid).lost == {base.key}
    assert read().mod_revision == revision


@pytest.mark.parametrize("has_copy", [False, True])
def test_a_restore_of_the_latest_data_gets_past_a_damaged_base(
    log, keys, finish, tmp_path, monkeypatch, has_copy
):
    if has_copy:
        add_destination(tmp_path / "nas")
    with log.recording():
        log.take_base()
        log.reach(put(keys, a="1"))
        log.take_snapshot()
        last = log.reach(put(keys, a="2"))
    sync()
    monkeypatch.setattr(restore_steps, "start_downloads", sync)
    damaged = Snapshot.objects.first()
    flip_byte(log.catalog.folder.data(damaged.key))

    if not has_copy:
        selection = KeySelection(prefix=keys.prefix)
        restore = restore_point_keys(ACTOR, "prod", Moment(at="latest"), selection)
        assert "try again" in finish(restore).advice
        assert load_history(log.uuid).lost == {damaged.key}

    assert log.write(at="latest").revision == last


def test_the_loss_of_a_base_snapshots_files_is_a_gap(log, keys):
    with log.recording():
        log.take_base()
        log.reach(put(keys, a="1"))
    log.catalog.folder.data(Snapshot.objects.get().key).unlink()

    log.catalog.maintain()

    assert "change_log_gap" in warnings()


def add_destination(folder, **secrets):
    folder.mkdir(exist_ok=True)
    actions.add_destination(
        ACTOR,
        destination_request(
            name="nas",
            where=DestinationAddress(address=str(folder)),
            secrets=DestinationSecrets(**secrets),
        ),
    )


def sync():
    Destination.objects.update(listed_at=None, next_try_at=None)
    sync_destinations()


def replace_panel(log):
    """Lose everything but the destination, and list it."""
    Cluster.objects.all().delete()
    for model in (Operation, ChangeSegment, Snapshot):
        model.objects.all().delete()
    shutil.rmtree(log.folder.path.parent)
    sync()


def test_a_new_panel_knows_that_a_log_differed_from_a_snapshot(log, keys, tmp_path):
    add_destination(tmp_path / "nas")
    with log.recording():
        log.take_base()
        bad = log.reach(put(keys, a="right"))
        log.reach(following := put(keys, b="1"))
        log.take_snapshot()
        log.reach(last := put(keys, c="1"))
    (segment,) = log.window.runs[0].select(bad - 1, bad)
    records = log.folder.read_records(segment)
    altered = [(kind, at, m.replace(b"right", b"wrong")) for kind, at, m in records]
    (log.folder.path / segment.name).write_bytes(pack_records(altered))
    sync()
    log.keep_up()
    sync()

    replace_panel(log)
    runs = [(run.start, run.last) for run in log.window.runs]
    assert runs == [(bad - 1, bad - 1), (following, last)]
    assert [gap.reason for gap in log.window.gaps] == ["damaged"]


def test_merged_and_overlapping_files_restore_on_a_panel_with_only_the_destination(
    log, keys, tmp_path, monkeypatch, admin_client
):
    add_destination(tmp_path / "nas")
    with log.recording():
        log.take_base()
        last = [log.reach(put(keys, a=str(number))) for number in range(4)][-1]
    sync()
    parts = log.folder.list_names()
    monkeypatch.setattr(upkeep, "PERIOD_SECONDS", timezone.now().timestamp())
    log.keep_up()
    assert ChangeSegment.usable(log.uuid).count() < len(parts)
    sync()
    remote = tmp_path / "nas" / log.uuid / "changes"
    assert {file.name for file in remote.iterdir()} > parts

    replace_panel(log)
    base = Snapshot.objects.get()
    page = admin_client.get(f"/snapshots/{base.pk}/restore/").content.decode()
    assert f"lacks {last - base.revision} revisions that" in page
    Destination.objects.update(code="unreachable")  # no wait would help
    with pytest.raises(ConflictError, match="is at the destination nas"):
        preview_point_in_time(ACTOR, "prod", revision=last - 1)
    Destination.objects.update(code="")
    with patch.object(downloads, "enqueue_destination_sync", lambda _: sync()):
        found = preview_point_in_time(ACTOR, "prod", revision=last - 1)
    assert found.revision == last - 1
    started = take_point_in_time_snapshot(ACTOR, "prod", at="latest")
    Snapshot.objects.update(wanted_here=True)
    ChangeSegment.objects.update(wanted_here=True)
    sync()
    assert log.finish(started).state == "succeeded"
    written = Snapshot.objects.get(is_point_in_time=True)
    assert (written.revision, bool(written.proven_at)) == (last, True)
    ChangeSegment.objects.update(until=0)
    Snapshot.objects.update(deleted_at=timezone.now())
    sync()
    assert not ChangeSegment.objects.exclude(deleted_at=None).exists()


def test_a_new_panel_restores_times_from_a_merged_file_beside_its_parts(
    log, keys, tmp_path, monkeypatch
):
    add_destination(tmp_path / "nas", passphrase="correct horse")
    written = []
    with log.recording():
        log.take_base()
        # The parts must span more time than a step of the clock that is ignored.
        end = timezone.now() + timedelta(seconds=3 * CLOCK_STEP_SECONDS)
        while timezone.now() < end:
            revision = log.reach(put(keys, a=str(len(written))))
            at = timezone.now()
            until(lambda at=at: log.row.confirmed_at > at.timestamp())
            written.append((at.isoformat(), revision))
        log.reach(put(keys, a="too late"))
    sync()
    parts = log.folder.list_names()
    monkeypatch.setattr(upkeep, "PERIOD_SECONDS", timezone.now().timestamp())
    log.keep_up()
    sync()
    remote = tmp_path / "nas" / log.uuid / "changes"
    assert {file.name.removesuffix(".age") for file in remote.iterdir()} > parts

    replace_panel(log)
    Snapshot.objects.update(wanted_here=True)
    ChangeSegment.objects.update(wanted_here=True)
    sync()
    found = [preview_point_in_time(ACTOR, "prod", at=at) for at, _ in written]
    assert [one.revision for one in found] == [revision for _, revision in written]
    at, revision = written[number := len(written) // 2]
    restored = log.write(at=at)
    rows = files.read_keys(log.catalog.folder.data(restored.key))
    values = [row.value for row in rows if row.key == keys.key("a")]
    assert (restored.revision, values) == (revision, [b"%d" % number])


def test_a_damaged_file_is_replaced_from_an_encrypted_destination(log, keys, tmp_path):
    add_destination(tmp_path / "nas", passphrase="correct horse battery")
    with log.recording():
        log.take_base()
        last = log.reach(put(keys, a="a secret value"))
    sync()
    copies = list((tmp_path / "nas").glob("*/changes/*"))
    assert {file.read_bytes()[:14] for file in copies} == {b"age-encryption"}
    (segment,) = log.window.runs[0].select(last - 1, last)
    (log.folder.path / segment.name).write_bytes(b"damage")
    with pytest.raises(ConflictError, match="missing or damaged"):
        preview_point_in_time(ACTOR, "prod", revision=last)
    sync()
    assert log.write(revision=last).revision == last


def test_the_window_keeps_its_base_and_shortens_at_the_cap(
    log, keys, monkeypatch, settings
):
    monkeypatch.setattr(retention, "READ_GRACE", timedelta())
    with log.recording():
        log.take_base()
        for number in range(3):
            log.reach(put(keys, a=str(number)))
            second = int(timezone.now().timestamp())
            until(lambda end=second + 1: timezone.now().timestamp() > end)
            log.take_snapshot()
    full_check.observe_cluster(log.cluster)
    bases = log.window.runs[0].bases
    actions.change_schedule(ACTOR, "prod", {"hourly": 0, "daily": 0, "weekly": 0})
    log.catalog.maintain()
    assert log.window.runs[0].bases == bases

    later = datetime.fromtimestamp(bases[2].at + 24 * 3600, UTC)
    with monkeypatch.context() as patch:
        patch.setattr(timezone, "now", lambda: later)
        SnapshotSchedule.objects.update(is_stale=True)
        log.catalog.maintain()
        assert log.window.runs[0].bases == bases
        SnapshotSchedule.objects.update(is_stale=False)
        log.catalog.maintain()
    assert log.window.runs[0].bases == bases[1:]  # its last segment stays
    ChangeSegment.objects.exclude(deleted_at=None).update(deleted_at=timezone.now())
    assert "restore_window_shortened" not in warnings()

    log.catalog.max_bytes = 1
    log.catalog.maintain()
    (kept,) = log.window.ranges
    assert (kept.run.start, kept.last) == (bases[2].revision, bases[3].revision)
    assert "restore_window_shortened" in warnings()

    actions.change_schedule(
        ACTOR, "prod", {"continuous": False}, accept=["less_protection"]
    )
    ChangeSegment.objects.update(until=0)
    SnapshotSchedule.objects.update(keeps_log_until=0)  # as a day later
    for _ in range(3):
        log.catalog.maintain()
    assert (log.folder.list_names(), ChangeSegment.objects.count()) == (set(), 0)


@pytest.mark.parametrize("lost", [0, -1])
def test_retention_keeps_the_log_and_an_intact_base(log, keys, monkeypatch, lost):
    monkeypatch.setattr(retention, "READ_GRACE", timedelta())
    with log.recording():
        log.take_base()
        for number in range(4):
            last = log.reach(put(keys, a=str(number)))
            second = int(timezone.now().timestamp())
            until(lambda end=second + 1: timezone.now().timestamp() > end)
            if number == 2:
                log.take_snapshot()
    bases = log.window.runs[0].bases
    record_damage(bases.pop(lost).key)
    assert bases[0].key in log.window.base_keys

    log.catalog.max_bytes = 1
    log.catalog.maintain()

    assert choose(load_history(str(log.cluster.pk))).revision == last


def test_the_lost_end_of_a_log_is_not_shown_as_restorable(log, keys):
    with log.recording():
        log.take_base()
        last = log.reach(put(keys, a="1"))
    (run,) = log.window.runs
    for lost in (one for one in run.segments if one.last == last):
        (log.folder.path / lost.name).unlink()
    log.catalog.maintain()
    (shown,) = log.window.ranges
    assert (shown.last, shown.until < lost.until) == (last - 1, True)
    # The base may have taken some seconds, and is no alternative to itself.
    Snapshot.objects.update(taken_at=F("taken_at") + timedelta(seconds=5))
    notes = preview_point_in_time(ACTOR, "prod", at="latest").notes
    assert notes[0] == restore_window("prod").problem
    assert f"had reached revision {last}," in notes[0]


def test_turning_it_off_and_on_ends_the_running_recording(log):
    with log.recording() as first:
        log.take_base()
        with transaction.atomic():
            for is_on in (False, True):
                actions.change_schedule(ACTOR, "prod", {"continuous": is_on})
            ChangeRecorder.objects.update(owner="first")
        first.join(60)
        assert not first.is_alive()


def test_a_worker_with_another_snapshot_folder_takes_no_cluster(log, tmp_path):
    log.catalog.maintain()
    log.take_snapshot()
    (other := tmp_path / "other").mkdir()
    catalog = SnapshotCatalog(SnapshotFolder(other), 2**40)
    Recorder(catalog, threading.Event()).run("worker", "none")
    assert (log.row.owner, list(other.iterdir())) == ("", [])


def test_bad_input_is_refused_and_changes_nothing(log, admin_client):
    path = "/api/v1/clusters/prod/snapshots/schedule/"
    for body in (
        *({"continous": False}, {"continuous": "no"}, {"window_hours": 0}),
        *({"window_hours": "31d"}, {"continuous": True, "hours": None}),
    ):
        answer = admin_client.patch(path, body, "application/json")
        assert answer.status_code in {400, 422}, body
    assert queries.snapshot_schedule("prod").continuous
    assert refusal(at="latest").code == "no_change_log"
    with log.recording():
        log.take_base()
    for query, status in (
        ("until=9999-12-31T23:59:59Z", 200),
        ("until=0001-01-01T00:00:00Z&cursor=%00", 200),
        ("since=1m+ago&until=2m+ago", 200),
        ("since=yesterday-ish", 422),
    ):
        assert (
            admin_client.get(f"/clusters/prod/changes/?{query}").status_code == status
        )
    off = {"hours": None, "accept": ["less_protection"]}
    assert not admin_client.patch(path, off, "application/json").json()["continuous"]


def test_changes_are_recorded_through_a_grpc_proxy(tmp_path, finish):
    with (
        running_etcd(tmp_path, flags=files.FAST) as etcd,
        grpc_proxy(etcd, tmp_path) as proxied,
    ):
        log = Log(finish, store_external("prod", proxied))
        with log.recording():
            log.take_base()
            for revision in (2, 3):
                etcd.etcdctl("put", "key", "value")
                log.reach(revision)
    assert [(run.start, run.last) for run in log.window.runs] == [(1, 3)]


def test_a_log_spans_an_upgrade_and_a_delete_of_100_000_keys(tmp_path, finish):
    flags = [*files.FAST, "--max-txn-ops=10000"]
    with (
        running_etcd(tmp_path, line="3.5", flags=flags) as etcd,
        (original := files.Member(etcd, tmp_path)).client,
    ):
        log, (member,) = (
            Log(finish, store_external("prod", etcd.settings)),
            etcd.members,
        )
        with log.recording():
            log.take_base()
            for batch in range(10):
                puts = [
                    {"request_put": {"key": b"k/%d/%d" % (batch, n)}}
                    for n in range(10_000)
                ]
                original.kv.Txn(etcdrpc.TxnRequest(success=puts))
            original.put(b"kept")
            log.reach(original.delete(b"k/", b"k0"))
            member.kill()
            member.binary = dependencies.etcd_dir("3.6") / "etcd"
            member.start()
            etcd.wait_healthy()
            for _ in range(2):
                etcd.etcdctl("put", "upgraded", "yes")
            log.reach(15)
            log.take_snapshot()
        log.keep_up()
    assert (len(log.window.runs), restore_window("prod").verified_revision) == (1, 15)
    written = log.write(revision=14).manifest
    assert (written["keys"], written["etcd_version"][:3]) == (2, "3.5")


def test_recovery_never_returns_to_the_log_from_before_a_restore(log, keys):
    with log.recording():
        log.take_base()
        last = log.reach(put(keys, discarded="1"))
    base = Snapshot.objects.get()
    assert choose(load_history(log.uuid)).revision == last
    Cluster.objects.update(etcd_id="1234", snapshot=base.key)
    assert choose(load_history(log.uuid)).revision == base.revision


def test_a_destination_that_was_away_gets_every_file_and_late_copies_are_reported(
    log, keys, tmp_path
):
    add_destination(nas := tmp_path / "nas")
    with log.recording():
        log.take_base()
        sync()
        away = nas.rename(tmp_path / "away")
        log.reach(put(keys, a="1"))
    ChangeSegment.objects.update(until=F("until") - 3600)
    Destination.objects.update(created_at=timezone.now() - timedelta(hours=2))
    assert warnings() == {"change_log_copy"}
    sync()
    assert (warnings(), nas.exists()) == ({"destination_failing"}, False)
    away.rename(nas)
    sync()
    assert {file.name for file in nas.glob("*/changes/*")} == log.folder.list_names()
    assert warnings() == set()

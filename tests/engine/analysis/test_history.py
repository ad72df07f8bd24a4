"""A stored snapshot is found, read in a child process, and compared with another."""

import json
import sys

import psutil
import pytest

from clusters import actions
from clusters.core.analysis.results import RowKind
from clusters.core.backups.destinations import (
    DestinationAddress,
    DestinationSecrets,
)
from clusters.core.errors import BackendError, PanelError
from clusters.engine import wiring
from clusters.engine.analysis import history
from clusters.engine.analysis.history import read_history
from clusters.etcd.compat import open_client
from clusters.models import Destination, Snapshot
from tests.engine.backups.test_destination_sync import sync_destinations
from tests.engine.conftest import ACTOR
from tests.etcd_files.test_history_usage import bytes_of, puts, snapshot_of
from tests.support.backups.destination_requests import destination_request
from tests.support.backups.stored_snapshots import store_snapshot
from tests.support.external.external_etcd import running_etcd

pytestmark = pytest.mark.django_db


def ignore(_share):
    pass


@pytest.fixture
def store(tmp_path):
    def write(changes):
        content = snapshot_of(changes)[:-32]
        return store_snapshot(tmp_path, content, revision=len(changes) + 1)

    return write


def file_of(snapshot):
    return wiring.get_snapshot_catalog().folder.data(snapshot.key)


def change_a_value(snapshot):
    path = file_of(snapshot)
    path.write_bytes(path.read_bytes().replace(b"vvvv", b"vvwv", 1))


def replace_child(monkeypatch, code):
    monkeypatch.setattr(history, "POLL_SECONDS", 0.01)
    monkeypatch.setattr(history, "scan_command", lambda _: [sys.executable, "-c", code])


def test_two_snapshots_are_read_and_compared(store):
    old, new = store(puts(b"/a/%d", 100)), store(puts(b"/a/%d", 300))

    result = read_history(new, old, ignore)

    assert (result.snapshot.id, result.compared_with.id) == (str(new.pk), str(old.pk))
    assert result.snapshot.taken_at == new.taken_at.timestamp()
    assert sum(row.bytes for row in result.history) == file_of(new).stat().st_size
    assert (result.history[0].prefix, result.history[0].keys) == ("/a/", 300)
    assert (result.growth[0].prefix, result.growth[0].keys) == ("/a/", 200)
    assert result.gaps == ()


def test_a_changed_file_is_refused(store):
    change_a_value(snapshot := store(puts(b"/a/%d", 10)))
    with pytest.raises(PanelError) as raised:
        read_history(snapshot, None, ignore)
    assert raised.value.code == "snapshot_damaged"


@pytest.mark.parametrize(
    ("spoil", "code"),
    [
        (change_a_value, "snapshot_damaged"),
        (lambda snapshot: file_of(snapshot).unlink(), "snapshot_missing"),
    ],
)
def test_a_baseline_that_cannot_be_read_leaves_a_gap(store, spoil, code):
    old, new = store(puts(b"/a/%d", 10)), store(puts(b"/a/%d", 30))
    spoil(old)

    result = read_history(new, old, ignore)

    assert [(gap.part, gap.code) for gap in result.gaps] == [("growth", code)]
    damaged = Snapshot.objects.filter(manifest__damaged=True)
    assert list(damaged) == ([old] if code == "snapshot_damaged" else [])
    assert (result.history[0].keys, result.compared_with) == (30, None)


def test_a_snapshot_at_a_destination_is_awaited(store, tmp_path_factory, monkeypatch):
    where = DestinationAddress(address=str(tmp_path_factory.mktemp("nas")))
    request = destination_request(name="nas", where=where, secrets=DestinationSecrets())
    actions.add_destination(ACTOR, request)
    snapshot, catalog = store(puts(b"/a/%d", 10)), wiring.get_snapshot_catalog()
    sync_destinations()
    catalog.folder.remove(snapshot.key)
    catalog.index()
    monkeypatch.setattr(history, "POLL_SECONDS", 0.01)
    monkeypatch.setattr(history, "DOWNLOAD_POLLS", 2)
    for failure, code in (("x", "snapshot_away"), ("", "snapshot_downloading")):
        Destination.objects.update(code=failure)
        with pytest.raises(PanelError) as raised:
            read_history(snapshot, None, ignore)
        assert raised.value.code == code
    calls = iter([lambda: None, sync_destinations])

    result = read_history(snapshot, None, lambda _: next(calls, lambda: None)())

    assert result.history[0].keys == 10


def test_an_error_from_the_progress_callback_kills_the_child(store, monkeypatch):
    code = "import signal; print(0.5, flush=True); signal.pause()"
    replace_child(monkeypatch, code)
    error, children = PanelError("The lease is lost.", code="lost"), []

    def fail_halfway(share):
        if share == 0.5:
            children.extend(
                c for c in psutil.Process().children() if code in c.cmdline()
            )
            raise error

    with pytest.raises(PanelError) as raised:
        read_history(store(puts(b"/a/%d", 2)), store([]), fail_halfway)
    assert raised.value is error
    assert [child.is_running() for child in children] == [False]


def test_a_child_that_dies_gives_a_clear_error(store, monkeypatch):
    replace_child(monkeypatch, "print(0.5); print('{\"resu', end='')")
    with pytest.raises(BackendError, match="ended without a result"):
        read_history(store([]), None, ignore)


@pytest.mark.real
def test_the_rows_of_a_real_etcd_follow_its_compaction(tmp_path):
    def save():
        etcd.etcdctl("snapshot", "save", str(path := tmp_path / "saved.db"))
        status = json.loads(etcd.etcdctl("endpoint", "status", "-w", "json"))
        revision = status[0]["Status"]["header"]["revision"]
        return store_snapshot(tmp_path, path.read_bytes()[:-32], revision=revision)

    with (
        running_etcd(tmp_path / "etcd", flags=["--unsafe-no-fsync"]) as etcd,
        open_client("127.0.0.1", int(etcd.urls[0].split(":")[2]), 30) as client,
    ):
        lease = client.lease(3600)
        for number in range(500):
            client.put("/app/state", b"v" * 20_000)
            client.put(f"/app/sessions/{number}", b"v" * 400, lease=lease)
        full = save()
        client.compact(client.put("/marker", "").header.revision, physical=True)
        compacted = save()

    before = read_history(full, None, ignore)
    hot, sessions = before.history[:2]
    assert (hot.kind, hot.prefix, hot.revisions) == (RowKind.KEY, "/app/state", 500)
    assert hot.old_bytes > 0.9 * (
        full.size - bytes_of(before.history, RowKind.FREE_PAGES)
    )
    assert (sessions.prefix, sessions.leased_keys) == ("/app/sessions/", 500)
    assert (before.snapshot.leases, before.snapshot.longest_lease_seconds) == (1, 3600)
    after = read_history(compacted, full, ignore)
    assert after.compactable_bytes == 0
    assert bytes_of(after.history, RowKind.FREE_PAGES) > 0.8 * before.compactable_bytes
    assert min(after.growth, key=lambda row: row.bytes).prefix == "/app/state"
    assert sum(row.bytes for row in after.history) == compacted.size
    assert sum(row.bytes for row in after.growth) == compacted.size - full.size

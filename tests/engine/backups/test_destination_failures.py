"""Backup destinations that partly fail, lack features or are shared with another
panel.
"""

import shutil
import subprocess
from datetime import timedelta

import pytest
from django.utils import timezone

from clusters import actions, queries
from clusters.backups.destination import SnapshotDestination
from clusters.core.backups.destinations import (
    DestinationAddress,
    DestinationSecrets,
)
from clusters.core.errors import BackendError, SpecError
from clusters.core.text import say
from clusters.engine import wiring
from clusters.engine.backups import destination_sync, sync_process
from clusters.engine.backups.copier import SnapshotCopier
from clusters.engine.backups.interruption import Interrupted
from clusters.models import Destination, Snapshot, SnapshotCopy
from tests.engine.backups.test_destination_sync import sync_destinations
from tests.engine.conftest import ACTOR
from tests.support.backups.destination_requests import destination_request
from tests.support.backups.manifests import manifest
from tests.support.backups.s3 import KEY, bucket_at, s3_server
from tests.support.backups.s3_proxy import s3_proxy
from tests.support.backups.stored_snapshots import store_snapshot


@pytest.fixture
def home(db, settings, tmp_path):
    settings.PANEL_HOME = tmp_path / "home"
    return settings.PANEL_HOME


@pytest.fixture
def nas(home, tmp_path):
    """Add a folder destination and return it as another panel would open it."""
    (tmp_path / "nas").mkdir()
    where = DestinationAddress(address=str(tmp_path / "nas"))
    actions.add_destination(
        ACTOR,
        destination_request(name="nas", where=where, secrets=DestinationSecrets()),
    )
    sync_destinations()
    return SnapshotDestination(where, DestinationSecrets())


def force_sync():
    Destination.objects.update(next_try_at=None, listed_at=None)
    sync_destinations()


def raise_destination_full(*_given):
    raise BackendError(say("There is no space left."), code="place_full")


def test_the_first_sync_keeps_a_key_that_was_changed_meanwhile(home, tmp_path):
    (tmp_path / "nas").mkdir()
    destination = Destination(name="nas", where={"address": str(tmp_path / "nas")})
    destination.seal_secrets(DestinationSecrets(passphrase="correct horse")).save()
    changed = DestinationSecrets(passphrase="correct horse", secret_key="new")
    Destination.objects.get().seal_secrets(changed).save()
    destination_sync.open_destination(destination)
    stored = Destination.objects.get().secrets
    assert (stored.secret_key, stored.passphrase) == ("new", "")
    assert stored.identity


def test_a_folder_on_the_panels_disk_is_recognised(nas):
    assert queries.destination_row("nas").on_panel_disk


def test_unexpected_error_is_shown_and_the_backoff_grows(nas, home, monkeypatch):
    usable_meanwhile, pauses = [], []

    def save(*_given):
        usable_meanwhile.append(queries.destination_row("nas").usable)
        raise RuntimeError("surprise")

    monkeypatch.setattr(SnapshotDestination, "save", save)
    store_snapshot(home)
    for _ in range(3):
        force_sync()
        destination = Destination.objects.get()
        pauses.append((destination.next_try_at - destination.looked_at).seconds // 30)
    assert (pauses, usable_meanwhile) == ([1, 2, 4], [True, False, False])
    assert "surprise" in queries.destination_row("nas").reason


def test_interrupted_copy_is_not_a_failure(nas, home, monkeypatch):
    def read(*_given):
        yield b"begun"
        raise Interrupted

    monkeypatch.setattr(SnapshotCopier, "_read", read)
    store_snapshot(home)
    destination_sync.sync_destination(
        Destination.objects.get().pk, wiring.get_snapshot_catalog(), lambda: False
    )
    assert (queries.destination_row("nas").code, nas.keys()) == ("", set())


def test_failing_snapshot_does_not_block_the_others(nas, home, monkeypatch):
    older = store_snapshot(home, taken_at="2026-01-01T00:00:00Z")
    bad, read = (
        store_snapshot(home, taken_at="2026-01-02T00:00:00Z"),
        SnapshotCopier._read,
    )
    monkeypatch.setattr(
        SnapshotCopier,
        "_read",
        lambda me, key: raise_destination_full() if key == bad.key else read(me, key),
    )
    sync_destinations()
    assert (queries.destination_row("nas").code, nas.keys()) == (
        "place_full",
        {older.key},
    )


def test_a_truncated_local_snapshot_is_reported_and_not_retried_at_once(nas, home):
    bad, good = store_snapshot(home, revision=1), store_snapshot(home, revision=2)
    wiring.get_snapshot_catalog().folder.data(bad.key).write_bytes(b"cut")
    destination_sync.sync_destination(
        Destination.objects.get().pk, wiring.get_snapshot_catalog(), lambda: False
    )
    assert (destination_sync.get_due_destinations(), nas.keys()) == ((), {good.key})
    assert queries.destination_row("nas").usable
    assert list(Snapshot.objects.lost()) == [bad]


def test_the_cap_leaves_time_to_download_a_fetched_snapshot(
    cluster, nas, home, settings
):
    known = {"cluster_uuid": str(cluster.pk), "reason": "scheduled"}
    old, _ = (
        store_snapshot(home, taken_at=f"2026-01-0{n}T00:00:00Z", **known)
        for n in (1, 2)
    )
    sync_destinations()
    settings.PANEL_SNAPSHOTS_GB = 0
    sync_destinations()
    actions.fetch_snapshot(ACTOR, old.pk)
    sync_destinations()
    path = actions.open_snapshot(ACTOR, old.pk).path
    Snapshot.objects.update(fetched_at=timezone.now() - timedelta(hours=1))
    sync_destinations()
    assert not path.exists()


def test_the_copy_process_finds_a_relative_home(nas, home, monkeypatch):
    popen, started = subprocess.Popen, []
    script = "from etcdpanel import home; print(home.from_environment().path)"

    def print_home(command, **options):
        python = command[: command.index("-m")]
        started.append(
            popen([*python, "-c", script], stdout=subprocess.PIPE, **options)
        )
        return started[0]

    monkeypatch.chdir(home.parent)
    monkeypatch.setenv("ETCDPANEL_HOME", home.name)
    monkeypatch.setattr(subprocess, "Popen", print_home)
    sync_process.start_sync_process(Destination.objects.get().pk, 0)
    assert started[0].communicate()[0].decode().strip() == str(home)


def test_destination_that_rejects_deletions_still_gets_copies(nas, home, monkeypatch):
    old = store_snapshot(home, revision=1)
    sync_destinations()
    monkeypatch.setattr(SnapshotDestination, "remove", raise_destination_full)
    actions.delete_snapshot(ACTOR, old.pk)
    new = store_snapshot(home, revision=2)
    sync_destinations()
    assert (queries.destination_row("nas").usable, nas.keys()) == (
        False,
        {old.key, new.key},
    )


def test_download_ignores_the_backoff_of_a_full_destination(nas, home):
    row = store_snapshot(home)
    sync_destinations()
    shutil.rmtree(wiring.get_snapshot_catalog().folder.data(row.key).parent)
    sync_destinations()
    now = timezone.now()
    Destination.objects.update(
        code="place_full",
        failures=9,
        looked_at=now - destination_sync.LEASE,
        next_try_at=now + 60 * destination_sync.LEASE,
    )
    actions.fetch_snapshot(ACTOR, row.pk)
    sync_destinations()
    assert Snapshot.objects.get().is_here


def test_an_interrupted_read_back_is_repeated(nas, home, monkeypatch):
    Destination.objects.update(rejects_checksums=True)
    store_snapshot(home)
    read_chunks, keys = SnapshotDestination.read_chunks, []

    def interrupt_once(files, key):
        keys.append(key)
        if len(keys) == 1:
            raise Interrupted
        return read_chunks(files, key)

    monkeypatch.setattr(SnapshotDestination, "read_chunks", interrupt_once)
    sync_destinations()
    assert SnapshotCopy.objects.get().compared_at is not None


@pytest.mark.real
def test_without_upload_checksums_every_copy_is_read_back(home, tmp_path):
    def no_checksums(request):
        is_refused = (
            "partNumber" in request.path and request.headers["x-amz-checksum-sha256"]
        )
        return (400, "NotImplemented") if is_refused else None

    store_snapshot(home, revision=1)
    store_snapshot(home, revision=2)
    with s3_server(tmp_path) as server, s3_proxy(server, no_checksums) as url:
        where = bucket_at(url, "etcd")
        actions.add_destination(
            ACTOR, destination_request(name="s3", where=where, secrets=KEY)
        )
        sync_destinations()
    destination = Destination.objects.get()
    assert (destination.code, destination.rejects_checksums) == ("", True)
    assert SnapshotCopy.objects.exclude(compared_at=None).count() == 2


@pytest.mark.guarantee
class TestSharedWithAnotherPanel:
    def test_pins_are_written_there(self, nas, home):
        row = store_snapshot(home)
        sync_destinations()
        for pinned in (True, False):
            actions.pin_snapshot(ACTOR, row.pk, pinned=pinned)
            force_sync()
            assert nas.manifest(row.key).pinned == pinned

    def test_the_other_panels_pins_are_shown(self, nas):
        nas.save(manifest(), [b"data"], "other")
        force_sync()
        for pinned in (True, False):
            nas.pin(manifest().key, pinned=pinned)
            force_sync()
            assert Snapshot.objects.get().pinned == pinned

    def test_the_other_panel_cannot_unpin_this_ones_snapshot(self, nas, home):
        row = store_snapshot(home, pinned=True)
        sync_destinations()
        nas.pin(row.key, pinned=False)
        force_sync()
        assert Snapshot.objects.get().pinned
        assert nas.manifest(row.key).pinned

    def test_a_pin_that_this_panel_has_not_seen_cancels_a_deletion(self, nas, home):
        row = store_snapshot(home)
        sync_destinations()
        nas.pin(row.key, pinned=True)
        actions.delete_snapshot(ACTOR, row.pk)
        sync_destinations()
        assert nas.keys() == {row.key}
        assert queries.snapshot_row(row.pk).pinned

    @pytest.mark.parametrize("writer", ["other", ""])
    def test_its_copy_is_deleted_only_after_a_warning(self, nas, writer):
        nas.save(manifest(), [b"data"], writer)
        force_sync()
        row = Snapshot.objects.get()
        with pytest.raises(SpecError) as refused:
            actions.delete_snapshot(ACTOR, row.pk)
        assert [p.code for p in refused.value.problems] == ["foreign_copy"]
        Snapshot.objects.update(deleted_at=timezone.now())  # as a background job might
        sync_destinations()
        assert nas.keys() == {row.key}

        actions.delete_snapshot(ACTOR, row.pk, accept=["foreign_copy"])
        sync_destinations()
        assert nas.keys() == set()

    def test_a_copy_that_it_deleted_is_made_again_at_the_next_visit(self, nas, home):
        first = store_snapshot(home, revision=1)
        sync_destinations()
        nas.remove(first.key)
        second = store_snapshot(home, revision=2)
        sync_destinations()
        assert nas.keys() == {first.key, second.key}

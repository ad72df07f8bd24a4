"""A copy that was damaged only on its way to the panel is not given up."""

import shutil
from dataclasses import replace

import pytest

from clusters import actions
from clusters.actions.backups.destinations import approve_archives
from clusters.actions.backups.drill import start_drill
from clusters.backups import destination
from clusters.backups.change_log import ChangeLogFolder, pack_records
from clusters.backups.destination import SnapshotDestination
from clusters.backups.folder import SnapshotFolder
from clusters.engine import wiring
from clusters.engine.backups.copy_index import CopyIndex
from clusters.engine.backups.copy_inspection import open_read_only
from clusters.engine.backups.interruption import Interrupter
from clusters.models import ChangeSegment, Place, PlaceCopy, Snapshot
from tests.engine.backups import test_faulty_copies as faults
from tests.engine.backups.test_destination_sync import sync_destinations
from tests.engine.conftest import ACTOR

vault, passphrase = faults.vault, faults.passphrase


def flip(content):
    middle = len(content) // 2
    return content[:middle] + bytes([content[middle] ^ 1]) + content[middle + 1 :]


@pytest.fixture
def spoil_once(monkeypatch):
    """Return a function that damages the next transfer of a file with a name's part."""
    pending = []
    stream, read_small = destination.read_folder_file, SnapshotDestination._read_small

    def transfer(name, content):
        return (
            pending.pop()[1](content) if pending and pending[0][0] in name else content
        )

    monkeypatch.setattr(
        destination,
        "read_folder_file",
        lambda path, at: [transfer(path.name, b"".join(stream(path, at)))],
    )
    monkeypatch.setattr(
        SnapshotDestination,
        "_read_small",
        lambda files, name, *limit: transfer(name, read_small(files, name, *limit)),
    )
    yield lambda part, change=flip: pending.append((part, change))
    assert not pending


@pytest.fixture
def segment(vault):
    """Return the row of a valid segment that only the destination has."""
    last = ChangeSegment.objects.latest("until")
    cluster, empty = last.cluster_uuid, replace(last.segment, first=4)
    log = ChangeLogFolder(wiring.get_snapshot_catalog().folder.root, cluster)
    ChangeSegment.add(cluster, empty, size=log.receive(empty, [pack_records(())])[0])
    sync_destinations()
    log.remove(empty.name)
    ChangeSegment.of(cluster, [empty]).update(is_here=False)
    return ChangeSegment.of(cluster, [empty]).get()


def fetch():
    faults.drop_original()
    actions.fetch_snapshot(ACTOR, Snapshot.objects.get().pk)
    sync_destinations()


@pytest.mark.parametrize("has_room_for_part", [True, False])
def test_a_snapshot_is_fetched(vault, spoil_once, monkeypatch, has_room_for_part):
    if not has_room_for_part:
        monkeypatch.setattr(SnapshotFolder, "free", lambda _: 0)
    spoil_once(".db")
    fetch()
    assert Snapshot.objects.here().exists()


def test_a_segment_is_fetched(segment, spoil_once):
    spoil_once(segment.name)
    ChangeSegment.objects.filter(pk=segment.pk).update(wanted_here=True)
    sync_destinations()
    assert segment in ChangeSegment.objects.here()


@pytest.mark.parametrize("part", [".db", ".archive"])
def test_an_upload_is_read_back(vault, spoil_once, part):
    PlaceCopy.objects.all().delete()
    shutil.rmtree(vault / Snapshot.objects.get().cluster_uuid)
    spoil_once(part)
    approve_archives(ACTOR, "vault")
    sync_destinations()
    assert not Place.objects.get().code
    assert list(vault.glob(f"*/*{part}*"))


@pytest.mark.parametrize("part", [".db", ".json.age", "tls-keys"])
def test_a_drill_passes(vault, spoil_once, finish, part):
    spoil_once(part)
    assert finish(start_drill(ACTOR, "a")).state == "succeeded"


@pytest.mark.parametrize("passphrase", [""])
def test_a_manifest_that_arrives_with_another_value_is_intact(vault, spoil_once):
    def alter(content):
        return content.replace(b'"raft_term": ', b'"raft_term": 1')

    place, key = Place.objects.get(), Snapshot.objects.get().key
    spoil_once(key, alter)
    assert not faults.inspector().inspect().faults
    spoil_once(key, alter)
    index = CopyIndex(place, open_read_only(place), Interrupter(lambda: False))
    assert index.read(key)


def test_a_listing_reads_a_damaged_header_again(vault, monkeypatch):
    read = SnapshotDestination._read_start

    def spoil(files, path):
        monkeypatch.setattr(SnapshotDestination, "_read_start", read)
        start, size = read(files, path)
        return flip(start[:60]) + start[60:], size

    files, row = open_read_only(Place.objects.get()), Snapshot.objects.get()
    monkeypatch.setattr(SnapshotDestination, "_read_start", spoil)
    assert files.is_complete(files.data_path(row.key), row.size, 0)

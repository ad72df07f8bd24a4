"""A recovery compares its survivor with a snapshot that is only at a destination."""

from contextlib import contextmanager
from tempfile import TemporaryFile

import pytest

from clusters import actions
from clusters.backups.point_in_time import WrittenDatabase
from clusters.backups.replay import Replay
from clusters.backups.snapshot_files import open_intact
from clusters.core.backups.destinations import (
    DestinationAddress,
    DestinationSecrets,
)
from clusters.core.backups.point_in_time import UnknownLeases
from clusters.engine.backups import survivors
from clusters.engine.steps import point_in_time, restore
from clusters.etcd_files.bbolt import map_file
from clusters.models import Snapshot, SnapshotCopy
from tests.engine.backups import test_restore as restores
from tests.engine.backups.test_destination_sync import sync_destinations
from tests.engine.conftest import ACTOR
from tests.support.backups.destination_requests import destination_request
from tests.support.etcd_files.written_snapshots import write_history

snapshot_dir, taken = restores.snapshot_dir, restores.taken

pytestmark = pytest.mark.guarantee


@pytest.fixture
def copy(taken, snapshot_dir, tmp_path_factory):
    """Return the snapshot's only file, which is at a destination."""
    nas = tmp_path_factory.mktemp("nas")
    where = DestinationAddress(address=str(nas))
    request = destination_request(name="nas", where=where, secrets=DestinationSecrets())
    actions.add_destination(ACTOR, request)
    sync_destinations()
    for file in snapshot_dir.glob("*/*.*"):
        file.unlink()
    sync_destinations()
    assert not Snapshot.objects.get().is_here
    return next(nas.glob("*/*.db*"))


@pytest.fixture
def recover(taken, copy, world, finish, monkeypatch):
    """Return a function that recovers; its result is the revisions past the snapshot.

    The fake's snapshots are not bbolt files, so written ones are compared for them.
    """

    def copy_source(replay, folder, target, *_):
        source = replay.source
        target.write(folder.data(source.key).read_bytes()[:-32])
        target.flush()
        return WrittenDatabase(
            compact_revision=source.compact_revision,
            keys=source.keys,
            hash_kv=source.hash_kv,
            unknown=UnknownLeases(0, 0),
        )

    def run(survivors_value=b"acknowledged"):
        @contextmanager
        def open_written(folder, manifest):
            value = b"acknowledged" if manifest.key == taken.key else survivors_value
            with open_intact(folder, manifest), TemporaryFile() as file:
                write_history(file, [(b"key", value)] * (manifest.revision - 1))
                file.flush()
                with map_file(file) as data:
                    yield data

        monkeypatch.setattr(survivors, "open_intact", open_written)
        restores.lose_members(world, "etcd2", "etcd3")
        done = finish(actions.recover_cluster(ACTOR, "a", confirm="a"))
        assert done.state == "succeeded", done
        return restores.get_revision("a") - taken.revision

    monkeypatch.setattr(Replay, "write", copy_source)
    monkeypatch.setattr(survivors, "read_auth_revision", lambda _: 0)
    monkeypatch.setattr(restore, "start_downloads", sync_destinations)
    monkeypatch.setattr(point_in_time, "DOWNLOAD_SECONDS", 0)
    return run


def test_the_snapshot_replaces_unacknowledged_writes(recover):
    assert recover(b"unacknowledged") == 0


def test_a_survivor_with_the_snapshots_last_change_keeps_its_later_writes(recover):
    assert recover() == 3


def test_a_download_that_ends_during_the_comparison_loses_no_write(
    recover, monkeypatch
):
    compare = point_in_time._compare

    def compare_and_download(*arguments):
        found = compare(*arguments)
        Snapshot.objects.filter(is_here=False).update(wanted_here=True)
        sync_destinations()
        return found

    monkeypatch.setattr(point_in_time, "_compare", compare_and_download)
    assert recover() == 3


@pytest.mark.parametrize("fault", ["damaged", "deleted", "unlisted"])
def test_an_unreadable_copy_does_not_prevent_the_recovery(recover, copy, fault):
    if fault == "damaged":
        copy.write_bytes(copy.read_bytes()[::-1])
    else:
        copy.unlink()
    if fault == "unlisted":
        SnapshotCopy.objects.all().delete()
    assert recover() == 3

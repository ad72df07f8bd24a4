"""The panel's files in a folder destination are private, and only those."""

import errno
import os
import stat
import uuid
from pathlib import Path

import pytest

from clusters import actions
from clusters.core.backups.destinations import DestinationAddress, DestinationSecrets
from clusters.engine.backups.destination_client import create_client
from clusters.models import Destination
from tests.engine.backups.test_destination_sync import sync_destinations
from tests.engine.conftest import ACTOR
from tests.support.backups.destination_requests import destination_request
from tests.support.backups.stored_snapshots import store_snapshot

pytestmark = pytest.mark.guarantee


@pytest.fixture
def nas(db, settings, tmp_path):
    """Return a folder with a snapshot, a segment and an epoch, under umask 022."""
    previous, settings.PANEL_HOME = os.umask(0o022), tmp_path / "home"
    (folder := tmp_path / "nas").mkdir()
    store_snapshot(settings.PANEL_HOME, cluster_uuid=str(uuid.uuid4()))
    where = DestinationAddress(address=str(folder))
    request = destination_request(name="nas", where=where, secrets=DestinationSecrets())
    actions.add_destination(ACTOR, request)
    sync_destinations()
    files = create_client(Destination.objects.get())
    files.save_segment(str(uuid.uuid4()), "segment", b"x")
    files.save_epoch(str(uuid.uuid4()), 1)
    yield folder
    os.umask(previous)


def get_mode(path):
    return stat.S_IMODE(path.stat().st_mode)


def is_private(path):
    return get_mode(path) == (0o700 if path.is_dir() else 0o600)


def open_to_all(paths):
    for path in paths:
        path.chmod(0o755 if path.is_dir() else 0o644)


def sync_again():
    actions.check_destination(ACTOR, "nas")
    sync_destinations()


def test_new_files_are_private(nas):
    assert list(nas.glob("*/*.db"))
    assert [path for path in nas.rglob("*") if not is_private(path)] == []
    assert get_mode(nas) == 0o755


def test_only_the_panels_existing_files_are_tightened(nas, tmp_path):
    own, (data,) = list(nas.rglob("*")), nas.glob("*/*.db")
    (other := nas / str(uuid.uuid4())).mkdir()
    foreign = [other / "a.db", nas / "notes.txt", data.with_name("a"), tmp_path / "b"]
    for path in foreign:
        path.touch()
    data.with_name("2020-01-01T00-00-00Z-r1.db").symlink_to(foreign[-1])
    open_to_all([*own, *foreign, other])

    sync_again()

    assert [path for path in own if not is_private(path)] == []
    assert {get_mode(path) for path in foreign} == {0o644}
    assert get_mode(other) == get_mode(nas) == 0o755


def test_a_file_system_may_refuse_the_modes(nas, monkeypatch):
    def refuse(path, _mode):
        refused.append(path)
        raise OSError(errno.EPERM, "Operation not permitted")

    open_to_all(nas.rglob("*"))
    refused = []
    monkeypatch.setattr(Path, "chmod", refuse)

    sync_again()

    assert refused
    assert Destination.objects.get().code == ""

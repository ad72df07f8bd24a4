"""A worker that loses its lease during a change stops before the final action."""

import pytest

from clusters.drivers.fence import check, fenced
from clusters.drivers.process.folders import FolderStore


class LeaseLostError(Exception):
    """Stand-in for the engine's lost-lease error."""


def lose_lease():
    raise LeaseLostError


@pytest.fixture
def folders(tmp_path):
    return FolderStore(tmp_path / "volumes", "volume.json")


def list_folders(folders):
    return sorted(path.name for path in folders.path("a").parent.iterdir())


def test_folder_is_not_created_after_the_lease_is_lost(folders):
    with fenced(lose_lease), pytest.raises(LeaseLostError):
        folders.create("a", {"labels": {}}, "data")
    assert list_folders(folders) == []
    folders.create("a", {"labels": {}}, "data")
    assert list_folders(folders) == ["a"]


def test_folder_is_not_removed_after_the_lease_is_lost(folders):
    folders.create("a", {"labels": {}}, "data")
    with fenced(lose_lease), pytest.raises(LeaseLostError):
        folders.remove("a")
    assert folders.read_metadata("a") == {"labels": {}}
    folders.remove("a")
    assert list_folders(folders) == []


def test_fence_check_ends_with_its_context():
    with fenced(lambda: None), fenced(lose_lease):
        pass
    check()

"""Who lost its lease between the acts of one change stops before the last."""

import pytest

from clusters.drivers.fence import check, fenced
from clusters.drivers.process.folders import FolderStore


class GoneError(Exception):
    """As the engine says that a lease is lost."""


def gone():
    raise GoneError


@pytest.fixture
def folders(tmp_path):
    return FolderStore(tmp_path / "volumes", "volume.json")


def left(folders):
    return sorted(path.name for path in folders.path("a").parent.iterdir())


def test_a_folder_of_one_that_is_too_late_never_shows(folders):
    with fenced(gone), pytest.raises(GoneError):
        folders.create("a", {"labels": {}}, "data")
    assert left(folders) == []
    folders.create("a", {"labels": {}}, "data")
    assert left(folders) == ["a"]


def test_a_remover_that_is_too_late_takes_nothing_away(folders):
    folders.create("a", {"labels": {}}, "data")
    with fenced(gone), pytest.raises(GoneError):
        folders.remove("a")
    assert folders.read_metadata("a") == {"labels": {}}
    folders.remove("a")
    assert left(folders) == []


def test_the_look_ends_with_its_call():
    with fenced(lambda: None), fenced(gone):
        pass
    check()

"""A path that cannot be examined does not count as missing."""

import pytest

from clusters import disk
from clusters.backups.object_stores import open_folder_store
from clusters.backups.panel_archive import replace_archive
from clusters.core.backups.destinations import DestinationAddress
from clusters.core.errors import BackendError
from clusters.etcd_files.data_directory import read_raft_files
from tests.support.environment.failing_disk import failing_stat

pytestmark = pytest.mark.quick


@pytest.fixture
def failing(tmp_path):
    """Yield a member's folder whose `wal` is on a failing disk."""
    (tmp_path / "member/snap").mkdir(parents=True)
    with failing_stat("wal"):
        yield tmp_path / "member"


def test_a_wal_that_cannot_be_examined_is_an_error(failing):
    with pytest.raises(OSError, match="Input/output"):
        read_raft_files(failing / "snap/db", lambda _: None)


def test_a_listing_reports_a_failing_disk_and_accepts_a_missing_folder(failing):
    assert disk.list_subfolders(failing.parent, "snap") == [failing / "snap"]
    assert disk.list_subfolders(failing / "none", "snap") == []
    with pytest.raises(OSError, match="Input/output"):
        disk.list_subfolders(failing.parent, "wal")


def test_a_link_to_itself_does_not_fail_a_listing(failing):
    (failing.parent / "loop").symlink_to("loop")
    assert disk.list_subfolders(failing.parent, "snap") == [failing / "snap"]


def test_an_archive_does_not_replace_a_file_that_cannot_be_examined(tmp_path):
    (path := tmp_path / "notes").write_text("kept")
    with (
        failing_stat("notes"),
        pytest.raises(OSError, match="Input/output"),
        replace_archive(path),
    ):
        pass
    assert path.read_text() == "kept"


def test_a_destination_on_a_failing_disk_is_not_called_missing(failing):
    with pytest.raises(BackendError, match="Input/output"):
        open_folder_store(DestinationAddress(address=str(failing / "wal")))

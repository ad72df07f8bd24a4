"""Snapshot commands, which accept the IDs and names that `list_snapshots` prints."""

from pathlib import Path

import pytest

from clusters.models import Snapshot
from tests.support import builders
from tests.support.backups.stored_snapshots import store_snapshot


@pytest.fixture
def home(db, settings, tmp_path):
    settings.PANEL_HOME = tmp_path / "home"
    return settings.PANEL_HOME


def test_snapshot_can_be_taken(manage, create, home, worker):
    assert create("--wait").code == 0
    done = manage("snapshot_cluster", "a", "--wait")
    assert (done.code, done.err) == (0, "")
    assert "identical on all 3 members" in done.out


def test_snapshots_are_listed(manage, home):
    assert manage("list_snapshots").out == "No snapshots found.\n"
    row = store_snapshot(home, keys=5)
    headings, line = manage("list_snapshots").out.splitlines()
    assert headings.split()[0] == "ID"
    assert line.startswith(str(row.pk)[:8])
    (found,) = manage("list_snapshots", "--cluster", "a", "--json").json()
    assert found["keys"] == 5
    assert manage("list_snapshots", "--cluster", "b", "--json").json() == []


def test_save_by_cluster_name_uses_the_newest_snapshot(manage, home, tmp_path):
    store_snapshot(home)
    store_snapshot(home, b"newer", taken_at="2026-12-18T15:00:00Z")
    done = manage("save_snapshot", "a", str(tmp_path))
    assert done.code == 0
    saved = tmp_path / "a-2026-12-18T15-00-00Z-r1.db"
    assert done.out == f"{saved}\n"
    assert saved.read_bytes().startswith(b"newer")
    assert saved.stat().st_mode & 0o777 == 0o600
    done = manage("save_snapshot", "a", str(tmp_path / "nowhere" / "a.db"))
    assert done.code == 2
    assert done.err.startswith("file: Cannot write")


def test_a_cluster_name_from_a_manifest_cannot_leave_the_folder(manage, home, tmp_path):
    row = store_snapshot(home)
    Snapshot.objects.update(cluster_name='../"x')
    folder = tmp_path / "saved"
    folder.mkdir()
    manage("save_snapshot", str(row.pk), str(folder))
    assert [file.name[:6] for file in folder.iterdir()] == ["____x-"]


def test_snapshot_is_pinned_and_deleted_by_id_only(manage, home):
    row = store_snapshot(home)
    identity = str(row.pk)[:8]
    named = f"Snapshot {identity} of a, taken 2026-12-18 14:00 UTC, is"
    assert manage("pin_snapshot", "a").out.startswith(f"{named} pinned.")
    unpinned = manage("pin_snapshot", identity, "--off")
    assert unpinned.out.startswith(f"{named} unpinned.")
    refused = manage("delete_snapshot", "a")
    assert (refused.code, refused.err) == (2, "snapshot: There is no snapshot a.\n")
    assert manage("delete_snapshot", identity).out == f"{row.key} was deleted.\n"
    assert Snapshot.objects.get().deleted_at


def test_schedule_is_shown_and_changed(manage, home):
    builders.cluster_row("a")
    assert "only on request" in manage("schedule_snapshots", "a").out
    done = manage("schedule_snapshots", "a", "--every", "2", "--weekly", "0")
    assert done.out.startswith("A snapshot is taken every 2 h.")
    wrong = manage("schedule_snapshots", "a", "--every", "5000")
    assert (wrong.code, wrong.err) == (2, "hours: Choose from 1 to 720 hours.\n")
    never = ("schedule_snapshots", "a", "--every", "never")
    refused = manage(*never)
    assert (refused.code, "--accept less_protection" in refused.err) == (2, True)
    off = manage(*never, "--accept", "less_protection", "--json")
    assert off.json()["hours"] is None


def test_snapshot_is_verified_restored_and_undone(manage, create, home, worker):
    assert create("--wait").code == 0
    assert manage("snapshot_cluster", "a", "--wait").code == 0
    tried = manage("prove_snapshot", "a", "--wait")
    assert (tried.code, tried.err) == (0, "")
    assert "The snapshot of a can be restored." in tried.out
    new = manage("restore_cluster", "a", "--as", "b", "--wait")
    assert (new.code, new.err) == (0, "")
    refused = manage("restore_cluster", "a", "--in-place")
    assert refused.code == 2
    assert refused.err.startswith("confirm: Type a to confirm")
    warned = manage("restore_cluster", "a", "--in-place", "--confirm", "a")
    assert (warned.code, "--accept empties_cluster" in warned.err) == (2, True)
    agreed = ("--confirm", "a", "--accept", "empties_cluster", "--wait")
    done = manage("restore_cluster", "a", "--in-place", *agreed)
    assert "a serves the data of the snapshot." in done.out
    back = manage("undo_restore", "a", *agreed)
    assert "a serves the pre-restore data again." in back.out
    again = manage("undo_restore", "a", *agreed)
    assert "a serves the restored data again." in again.out


def test_failed_snapshot_before_delete_prints_the_retry_command(
    manage, create, home, worker, settings
):
    assert create("--wait").code == 0
    settings.PANEL_SNAPSHOTS_GB = 0
    done = manage("delete_cluster", "a", "--confirm", "a", "--snapshot", "--wait")
    assert done.code == 1
    operation, flag = done.err.split()[-2:]
    assert manage("retry_operation", operation, flag, "--wait").code == 0
    assert manage("list_clusters", "--json").json() == []


def test_a_folder_is_adopted(manage, home):
    done = manage("adopt_snapshot_folder", "--json")
    assert done.json() == {"folder": str(home / "snapshots")}
    assert (home / "snapshots/FOLDER_ID").exists()


def test_a_damaged_file_is_not_saved(manage, home, tmp_path):
    file = Path(home) / f"snapshots/{store_snapshot(home).key}.db"
    file.write_bytes(file.read_bytes().replace(b"all", b"any"))
    done = manage("save_snapshot", "a", str(tmp_path / "a.db"))
    assert done.code != 0
    assert "checksum does not match" in done.err
    assert not (tmp_path / "a.db").exists()


def test_a_file_name_points_to_the_upload(manage):
    refused = manage("restore_cluster", "o.db", "--as", "r")
    assert (refused.code, "snapshot upload" in refused.err) == (2, True)

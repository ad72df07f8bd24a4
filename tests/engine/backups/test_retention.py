"""Retention, the disk cap and folder changes never delete a needed snapshot."""

import errno
import shutil
from datetime import timedelta

import pytest
from django.utils import timezone

from clusters import actions, queries
from clusters.backups import folder
from clusters.core.errors import ConflictError, SpecError
from clusters.engine import sweep, wiring
from clusters.engine.backups import scheduler
from clusters.models import (
    Cluster,
    Destination,
    Installation,
    Operation,
    Snapshot,
    SnapshotSchedule,
)
from clusters.models.backups.snapshot_damage import record_damage
from clusters.queries.lookup import find_snapshot
from tests.engine.conftest import ACTOR
from tests.support.backups.manifests import manifest
from tests.support.backups.stored_snapshots import store_snapshot

pytestmark = pytest.mark.guarantee


@pytest.fixture(autouse=True)
def home(settings, tmp_path):
    settings.PANEL_HOME = tmp_path
    return tmp_path


@pytest.fixture
def stored(cluster, home):
    """Return a function that stores a snapshot of `a` of a given age in hours."""

    def store(hours, reason="scheduled", **known):
        at = f"{timezone.now() - timedelta(hours=hours):%Y-%m-%dT%H:%M:%SZ}"
        known |= {"cluster_uuid": str(cluster.pk), "taken_at": at, "reason": reason}
        return store_snapshot(home, b"x" * 968, **known)

    return store


def keep_only_the_newest():
    SnapshotSchedule.objects.update(hourly=0, daily=0, weekly=0)


def after_retention(cap=1 << 40):
    catalog = wiring.get_snapshot_catalog()
    catalog.max_bytes = cap
    catalog.maintain()
    rows = set(Snapshot.objects.all())
    assert {row.key for row in rows} == catalog.folder.keys()
    return rows


def warnings():
    return {warning.code for warning in queries.cluster_page("a").warnings}


def test_manual_snapshots_survive_the_next_ones(cluster, finish):
    keep_only_the_newest()
    Cluster.objects.update(created_at=timezone.now() - timedelta(hours=2))
    scheduler.start_due_snapshots()
    finish(Operation.objects.get(kind="snapshot"))
    for _ in range(3):
        finish(actions.take_snapshot(ACTOR, "a"))
    assert len(after_retention(cap=0)) == 4
    shown = [(row.reason, bool(row.expires_at)) for row in queries.snapshot_list()[0]]
    assert shown == [("manual", False)] * 3 + [("scheduled", True)]


@pytest.mark.parametrize("reason", [None, "of_a_later_release"])
def test_an_unknown_reason_counts_as_manual(stored, reason):
    keep_only_the_newest()
    rows = {stored(5000, reason), stored(0)}
    assert after_retention(cap=0) == rows


def test_snapshots_of_one_second_and_revision_are_all_kept_in_order(db, home):
    first, catalog = store_snapshot(home), wiring.get_snapshot_catalog()
    data = [catalog.folder.data(first.key).read_bytes()]
    for keys in (1, 2):
        catalog.save(manifest(keys=keys), data, lambda: None)
    assert len(after_retention()) == 3
    assert [row.keys for row in queries.snapshot_list()[0]] == [2, 1, 0]


def test_a_drop_in_keys_is_remembered_after_the_empty_snapshot_is_gone(stored):
    keep_only_the_newest()
    _, good, _, newest = (stored(3 - n, keys=k) for n, k in enumerate((3, 5, 0, 5)))
    assert after_retention() == {good, newest}
    Snapshot.objects.filter(pk=good.pk).update(manifest=good.manifest)  # an older row
    assert after_retention(cap=0) == {good, newest}


def test_the_earlier_snapshot_is_kept_if_the_newest_is_damaged(stored):
    keep_only_the_newest()
    _, earlier, newest = (stored(2 - n, revision=n + 1) for n in range(3))
    record_damage(newest.key)
    assert after_retention(cap=0) == {earlier, newest}


def test_a_damaged_copy_does_not_replace_the_file_at_the_cap(stored):
    older, _ = stored(2), stored(0)
    destination = Destination.objects.create(name="nas", where={"address": "/mnt/nas"})
    older.copies.create(place=destination, is_damaged=True)
    catalog = wiring.get_snapshot_catalog()
    catalog.max_bytes = 0
    catalog.maintain()
    assert not Snapshot.objects.filter(is_here=False, deleted_at=None).exists()
    assert "snapshots_capped" in warnings()


@pytest.mark.parametrize("step", ["", "/rescue_data"])
def test_snapshot_in_use_is_never_deleted(stored, step):
    keep_only_the_newest()
    read, newest = stored(2), stored(0)
    operation = actions.verify_snapshot(ACTOR, read.pk)
    taken = stored(500, "before_change", operation=f"{operation.pk}{step}")
    for row in (read, taken):
        with pytest.raises(ConflictError, match="uses this snapshot"):
            actions.delete_snapshot(ACTOR, row.pk)
    assert after_retention(cap=0) == {read, taken, newest}
    Operation.objects.update(state="cancelled")
    assert after_retention() == {newest}


def test_the_cap_warns_when_it_overrides_retention_and_when_it_is_full(stored):
    manual, _, newest = stored(9, "manual"), stored(2), stored(0)
    after_retention()
    assert warnings() == set()
    assert after_retention(cap=1000) == {manual, newest}
    assert warnings() == {"snapshots_capped", "snapshots_full"}
    after_retention()
    assert warnings() == {"snapshots_capped"}


def test_the_cap_thins_a_deleted_cluster_but_not_an_unknown_one(
    stored, home, finish, delete
):
    _, newest, final = stored(900), stored(800), stored(700, "before_delete")
    unknown = {
        store_snapshot(home, cluster="b", reason="scheduled", revision=n)
        for n in (1, 2)
    }
    finish(delete())
    assert len(after_retention()) == 5
    assert after_retention(cap=0) == {newest, final, *unknown}


def test_a_full_cap_blocks_no_restore_undo_or_recovery(
    cluster, finish, settings, world
):
    finish(actions.take_snapshot(ACTOR, "a"))
    settings.PANEL_SNAPSHOTS_GB = 0
    restore = actions.restore_in_place(
        ACTOR, Snapshot.objects.get().pk, confirm="a", accept=["empties_cluster"]
    )
    assert finish(restore).state == "succeeded"
    after_retention(cap=0)
    assert (
        finish(
            actions.undo_restore(ACTOR, "a", confirm="a", accept=["empties_cluster"])
        ).state
        == "succeeded"
    )
    actions.set_repair_paused(ACTOR, "a", hands_off=True)
    for name in ("a-etcd1", "a-etcd2"):
        world.remove(name)
    sweep.check_clusters()
    recovery = actions.recover_cluster(
        ACTOR, "a", confirm="a", accept=["can_return", "empties_cluster"]
    )
    assert finish(recovery).state == "succeeded"
    reasons = sorted(row.manifest["reason"] for row in after_retention(cap=0))
    assert reasons == ["before_restore", "before_restore", "manual", "recovery"]


def test_a_pin_in_the_manifest_overrides_an_older_database(stored):
    keep_only_the_newest()
    old, newest = stored(2), stored(0)
    actions.pin_snapshot(ACTOR, old.pk, pinned=True)
    after_retention()
    old.save()
    assert after_retention(cap=0) == {old, newest}
    assert queries.snapshot_row(old.pk).pinned
    actions.pin_snapshot(ACTOR, old.pk, pinned=False)
    assert after_retention() == {newest}


@pytest.mark.parametrize("change", [{"hourly": 24}, {"hours": None}])
def test_an_older_database_does_not_prune_by_its_rule(stored, change):
    keep_only_the_newest()
    after_retention()
    backup = SnapshotSchedule.objects.get()
    actions.change_schedule(ACTOR, "a", change, accept=["less_protection"])
    rows = {stored(hours) for hours in (0, 2, 4)}
    assert after_retention() == rows
    backup.save()
    assert after_retention(cap=0) == after_retention() == rows
    assert warnings() == {"retention_suspended"}
    actions.change_schedule(ACTOR, "a", {"hourly": 2}, accept=["snapshots_go"])
    assert (len(after_retention()), warnings()) == (2, set())


def test_a_manifest_alone_reveals_an_outdated_rule(stored, home, finish):
    keep_only_the_newest()
    backup = SnapshotSchedule.objects.get()
    actions.change_schedule(ACTOR, "a", {"hourly": 24})
    rows = {stored(2), stored(4)}
    finish(actions.take_snapshot(ACTOR, "a"))
    backup.save()
    assert after_retention() > rows


def test_worker_with_another_snapshot_folder_reports_a_mismatch(
    stored, settings, home, finish
):
    row = stored(0)
    settings.PANEL_HOME = home / "other"
    wiring.get_snapshot_catalog().maintain()
    assert warnings() == {"snapshot_folder_mismatch"}
    for done in (
        finish(actions.take_snapshot(ACTOR, "a")),
        finish(actions.verify_snapshot(ACTOR, row.pk)),
    ):
        assert done.code == "snapshot_folder_mismatch"
        assert str(home / "other") in done.explanation
    with (
        pytest.raises(ConflictError, match="FOLDER_ID"),
        actions.upload_snapshot(ACTOR),
    ):
        pass
    assert Snapshot.objects.get().is_here


def test_an_empty_mount_point_is_used_only_once_adopted(stored, home, finish):
    stored(0)
    shutil.rmtree(home / "snapshots")
    (home / "snapshots").mkdir()
    wiring.get_snapshot_catalog().maintain()
    assert Snapshot.objects.get().is_here
    actions.adopt_snapshot_folder(ACTOR)
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    assert (len(after_retention()), warnings()) == (1, set())


def test_after_an_upgrade_the_folder_with_the_snapshots_is_marked(
    stored, settings, home
):
    row = stored(0)
    (home / "snapshots/FOLDER_ID").unlink()
    Installation.objects.update(snapshot_folder_id="", snapshot_folder_location="")
    settings.PANEL_HOME = home / "other"
    assert not wiring.get_snapshot_catalog().is_usable()
    settings.PANEL_HOME = home
    assert after_retention() == {row}
    assert (home / "snapshots/FOLDER_ID").exists()


def test_reused_name_does_not_select_the_earlier_cluster(stored, home):
    earlier = store_snapshot(home, taken_at="2999-01-01T00:00:00Z")
    with pytest.raises(SpecError, match=f"{str(earlier.pk)[:8]} belongs to an earlier"):
        find_snapshot("a")
    own = stored(0)
    assert find_snapshot("a") == own.pk


def test_pages_show_reason_expiry_and_a_failed_test(
    stored, admin_client, finish, world
):
    row = stored(0, "before_change")
    expires = f"{row.taken_at + timedelta(days=8):%Y-%m-%d %H:%M}"
    admin = "/admin/clusters/snapshot/"
    tab = "/clusters/a/backups/"
    for path in (tab, "/snapshots/", admin, f"{admin}{row.pk}/change/"):
        page = admin_client.get(path).text
        assert "before a change" in page
        assert expires in page
    world.refuse("try_snapshot", code="restore_failed")
    done = finish(actions.verify_snapshot(ACTOR, row.pk))
    page = admin_client.get("/clusters/a/").text
    assert "the test restore failed" in page
    assert done.explanation in page
    page = admin_client.get(tab).text
    assert "The last test restore failed." in page
    assert "No snapshot has been verified" not in page
    assert queries.snapshot_row(row.pk).proof_failed


def test_unwritable_manifests_stop_no_cleanup_and_lose_no_protection(
    stored, monkeypatch
):
    def no_space(*_given):
        raise OSError(errno.ENOSPC, "No space left on device")

    keep_only_the_newest()
    pinned, good, _, newest = (
        stored(3 - n, keys=k) for n, k in enumerate((3, 5, 0, 5))
    )
    actions.pin_snapshot(ACTOR, pinned.pk, pinned=True)
    with monkeypatch.context() as full_disk:
        full_disk.setattr(folder, "_write_manifest", no_space)
        assert after_retention() == after_retention() == {pinned, good, newest}
    actions.pin_snapshot(ACTOR, good.pk, pinned=False)  # rewrites its row
    assert after_retention() == {pinned, good, newest}
    assert wiring.get_snapshot_catalog().folder.manifest(pinned.key).pinned

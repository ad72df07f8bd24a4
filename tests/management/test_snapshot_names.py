"""What a cluster's name selects after a cut-over, a restore or a reset."""

from itertools import count

import pytest
from django.utils import timezone

from clusters import actions, queries
from clusters.core.backups.choice import choose
from clusters.core.backups.manifest import BranchPosition
from clusters.core.errors import ConflictError, SpecError
from clusters.engine.backups import scheduler
from clusters.models import Cluster, Operation, Snapshot, SnapshotSchedule
from clusters.models.backups.history import load_history
from clusters.models.backups.snapshot_capacity import get_keys_in_use
from clusters.models.backups.snapshot_damage import record_damage
from clusters.queries.backups.newer_data import newer_data_warnings
from clusters.queries.lookup import find_snapshot
from tests.management.test_verbs import run
from tests.support import builders
from tests.support.alerts.stored_channels import PANEL
from tests.support.backups.stored_snapshots import store_snapshot
from tests.support.external.stored_migrations import store_migration

pytestmark = pytest.mark.guarantee


@pytest.fixture
def store(db, settings, tmp_path):
    """Return a function that stores snapshots, each a minute after the last."""
    settings.PANEL_HOME, minutes = tmp_path / "home", count(10)

    def add(**known):
        known = {"branch": BranchPosition(reset=0), **known}
        taken_at = f"2026-12-18T14:{next(minutes)}:00Z"
        return store_snapshot(settings.PANEL_HOME, taken_at=taken_at, **known)

    return add


@pytest.fixture
def moved(store):
    """Return the empty snapshot of the target `a`, and the one that it was given."""
    target = builders.cluster_row("a")
    empty = store(cluster_uuid=str(target.pk))
    cut_over = Operation.objects.create(
        cluster=target, kind="restore", state="succeeded", request={"migration": "old"}
    )
    copied = store(
        cluster="old",
        cluster_uuid="source",
        cluster_id="5",
        keys=453,
        revision=454,
        operation=f"{cut_over.pk}/copy_source",
    )
    Cluster.objects.update(etcd_id="2", snapshot=copied.key)
    return empty, copied


def store_after_cut_over(store, empty):
    known = {"cluster_id": "2", "keys": 453, "reason": "after_restore"}
    return store(cluster_uuid=empty.cluster_uuid, revision=10**9, **known)


def test_a_target_is_recovered_from_the_snapshot_of_its_cut_over(moved, store):
    empty, copied = moved
    store(cluster="old", cluster_uuid="source", cluster_id="5", revision=500)

    assert choose(load_history(empty.cluster_uuid)).source.key == copied.key
    (warning,) = newer_data_warnings(empty)
    assert "restore a --at latest" in str(warning.text)


def test_a_point_in_time_that_was_just_restored_counts_as_newer_data(store):
    own = {"cluster_uuid": str(builders.cluster_row("a").pk)}
    old = store(**own, revision=5)
    rewind = {"source_revision": 5}
    restored = store(**own, revision=9, reason="point_in_time", rewind=rewind)
    Cluster.objects.update(etcd_id="2", snapshot=restored.key)

    assert choose(load_history(old.cluster_uuid)).source.key == restored.key
    (warning,) = newer_data_warnings(old)
    assert "restore a --at latest" in str(warning.text)


def test_the_restored_data_is_not_newer_than_a_damaged_snapshot_after_it(moved, store):
    empty, copied = moved
    damaged = store_after_cut_over(store, empty)
    record_damage(damaged.key)

    assert choose(load_history(empty.cluster_uuid)).source.key == copied.key
    assert not list(newer_data_warnings(damaged))


def test_that_snapshot_stays_until_the_target_has_its_own(moved, store):
    empty, copied = moved
    with pytest.raises(ConflictError, match="only backup of a migration's target"):
        actions.delete_snapshot(PANEL, copied.pk)
    assert get_keys_in_use() == {copied.key}  # retention and the cap spare these

    store_after_cut_over(store, empty)

    assert not get_keys_in_use()
    assert actions.delete_snapshot(PANEL, copied.pk).deleted_at


def test_a_targets_name_never_selects_its_empty_snapshot(moved, store, manage):
    empty, _ = moved
    refused = manage("pin_snapshot", "a")
    assert refused.code == 2
    assert "no snapshot of its new data yet" in refused.err
    assert str(empty.pk)[:8] not in refused.err

    own = store_after_cut_over(store, empty)

    assert find_snapshot("a") == own.pk
    Cluster.objects.all().delete()
    assert find_snapshot("a") == own.pk


def test_a_targets_empty_snapshot_postpones_no_test_restore(moved, store, monkeypatch):
    empty, _ = moved
    builders.cluster_row("old", first_port=21_000)
    store_migration("old", "a")
    Snapshot.objects.filter(pk=empty.pk).update(proven_at=timezone.now())
    SnapshotSchedule.objects.get_or_create(cluster=Cluster.objects.get(name="a"))
    tested = []
    monkeypatch.setattr(
        scheduler, "_build_verification_request", lambda _, row: tested.append(row)
    )
    scheduler.start_due_verification()
    own = store_after_cut_over(store, empty)

    scheduler.start_due_verification()

    assert tested == [own]


def test_a_name_gives_no_older_data_than_the_last_restore_did(store):
    store(revision=100)
    undone = store(revision=900, reason="before_restore")
    order = undone.taken_at.timestamp()
    start = BranchPosition(reset=0, parent="1", parent_order=order, fork=900)
    after = store(cluster_id="2", revision=10**9, reason="after_restore", branch=start)

    assert find_snapshot("a") == after.pk


def delete_after_restore(store, restored, commit="succeeded", reason="before_restore"):
    """Delete `a` before it has a snapshot of the data that a restore gave it."""
    restore = Operation.objects.create(cluster_name="a", kind="restore")
    result = {"snapshot": restored.key}
    restore.steps.create(seq=1, kind="keep_data", state=commit, result=result)
    own = str(Cluster.objects.get().pk)
    replaced = {"revision": 900, "operation": f"{restore.pk}/take_offline_snapshot"}
    store(cluster_uuid=own, reason=reason, **replaced)
    Cluster.objects.all().delete()


@pytest.mark.parametrize("commit", ["succeeded", "queued"])
def test_a_cluster_that_is_deleted_right_after_a_restore_has_that_data(store, commit):
    own = str(builders.cluster_row("a").pk)
    restored, later = (store(cluster_uuid=own, revision=n) for n in (100, 800))

    delete_after_restore(store, restored, commit)

    named, newest = (restored, 100) if commit == "succeeded" else (later, 900)
    assert find_snapshot("a") == named.pk
    assert choose(load_history(own)).revision == newest


def test_so_has_a_cluster_that_is_deleted_right_after_a_recovery(store):
    own = str(builders.cluster_row("a").pk)
    used = store(cluster_uuid=own, revision=400)

    delete_after_restore(store, used, reason="recovery")

    assert find_snapshot("a") == used.pk
    assert choose(load_history(own)).revision == used.revision


@pytest.mark.parametrize(("survivor", "named"), [(100, 400), (500, 500)])
def test_a_name_selects_a_survivor_only_if_it_is_ahead(store, survivor, named):
    own = str(builders.cluster_row("a").pk)
    store(cluster_uuid=own, revision=400)
    store(cluster_uuid=own, revision=survivor, reason="recovery")

    assert Snapshot.objects.get(pk=find_snapshot("a")).revision == named


def test_so_has_a_target_that_is_deleted_right_after_its_cut_over(moved, store):
    empty, copied = moved

    delete_after_restore(store, copied)

    assert choose(load_history(empty.cluster_uuid)).source.key == copied.key
    with pytest.raises(SpecError, match="--at latest"):
        find_snapshot("a")


def test_after_a_reset_a_new_panel_restores_nothing_by_name(store, manage, tmp_path):
    good = store(revision=301, keys=300)
    reset = good.taken_at.timestamp() + 60
    empty = store(branch=BranchPosition(reset=reset, in_doubt=True))

    for line, code in (
        ("restore_cluster a --as b", "several_histories"),
        ("restore_cluster a --in-place", "snapshot_after_reset"),
        ("restore_keys a --prefix /", "snapshot_after_reset"),
    ):
        refused = manage(*line.split(), "--json")
        assert (refused.code, refused.json()["code"]) == (2, code)
        assert str(good.pk)[:8] in refused.out
    saved = manage("save_snapshot", "a", str(tmp_path))
    assert (saved.code, "after its data went back" in saved.err) == (0, True)
    assert manage("save_snapshot", str(empty.pk), str(tmp_path / "file")).err == ""


def test_a_download_needs_its_folder(store, manage, tmp_path):
    store()
    command = ("save_snapshot", "a", f"{tmp_path}/nightly/", "--json")
    refused = manage(*command)
    assert (refused.code, refused.json()["code"]) == (2, "file_unwritable")
    assert run(f"snapshot download a {tmp_path}/nightly/")[0] == 2

    (tmp_path / "nightly").mkdir()
    saved = manage(*command).json()["file"]
    assert [saved] == list(map(str, tmp_path.glob("nightly/*.db")))


def test_a_download_that_replaces_a_file_is_not_readable_by_everyone(
    store, manage, tmp_path
):
    store()
    (file := tmp_path / "a.db").touch()
    file.chmod(0o644)
    assert manage("save_snapshot", "a", str(file)).code == 0
    assert file.stat().st_mode & 0o777 == 0o640


def test_an_overdue_snapshot_of_an_analysis_says_why_it_is_kept(store):
    row = store(reason="analysis")

    assert "no longer needed" in queries.snapshot_row(row.pk).expiry_note

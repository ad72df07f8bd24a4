"""Snapshot verification, restore as new or in place, and recovery."""

import json

import pytest

from clusters import actions, queries
from clusters.core.errors import NotFoundError, SpecError
from clusters.engine import sweep, wiring
from clusters.engine.health import full_check
from clusters.engine.probes import probe_members
from clusters.models import Cluster, Operation, Snapshot
from tests.engine.conftest import ACTOR

MEMBERS = ("etcd1", "etcd2", "etcd3")


@pytest.fixture(autouse=True)
def snapshot_dir(settings, tmp_path):
    settings.PANEL_HOME = tmp_path
    return tmp_path / "snapshots"


@pytest.fixture
def taken(arrange, form, world, finish):
    """Return a snapshot of five writes, after which three more were made."""

    def make():
        form()
        write_keys(world, "a", 5)
        assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"

    arrange("snapshot of five writes", make)
    full_check.observe_cluster(Cluster.objects.get())
    write_keys(world, "a", 3)
    return Snapshot.objects.get()


def write_keys(world, name, times):
    endpoint = queries.cluster_page(name).endpoints[0]
    for _ in range(times):
        world.write(endpoint)


def get_revision(name):
    """Return the cluster's current revision, asserting that all members serve."""
    sweep.check_clusters()
    spec = Cluster.objects.get(name=name).to_spec()
    reports = probe_members(spec, wiring.build_backends(spec))
    assert all(report.serves for report in reports.values()), reports
    return reports["etcd1"].revision


def list_volumes(world):
    return sorted(v for v in world.things()["volumes"] if v.startswith("a-"))


def test_verification_result_is_recorded(taken, finish, snapshot_dir):
    done = finish(actions.verify_snapshot(ACTOR, taken.pk))
    assert done.state == "succeeded", done
    taken.refresh_from_db()
    assert taken.proven_at is not None
    stored_manifest = json.loads(next(snapshot_dir.rglob("*.json")).read_text())
    assert stored_manifest["proof"]["sound"]
    assert stored_manifest["proof"]["same"]
    assert stored_manifest["proof"]["revision"] == taken.revision


def test_uploaded_snapshot_is_verified_without_a_cluster(taken, world, finish):
    taken.manifest["uploaded"] = True
    taken.cluster_name = "elsewhere"
    taken.save()
    before = world.things()
    done = finish(actions.verify_snapshot(ACTOR, taken.pk))
    assert (done.state, done.cluster) == ("succeeded", "elsewhere"), done
    assert Operation.objects.get(kind="prove").cluster is None
    taken.refresh_from_db()
    assert taken.proven_at is not None
    assert world.things() == before


def test_verification_detects_altered_data(taken, world, finish, snapshot_dir):
    """The checksum is valid; only the hash from the members reveals the change."""
    wiring.get_snapshot_catalog().folder.change(taken.key, proof={})
    manifest = next(snapshot_dir.rglob("*.json"))
    stored_manifest = json.loads(manifest.read_text())
    manifest.write_text(
        json.dumps(stored_manifest | {"hash_kv": stored_manifest["hash_kv"] + 1})
    )
    done = finish(actions.verify_snapshot(ACTOR, taken.pk))
    assert (done.state, done.code) == ("failed", "snapshot_differs")
    assert (
        done.explanation
        == "The snapshot's values differ from the cluster's at that time."
    )
    taken.refresh_from_db()
    assert taken.proven_at is None


def test_restore_as_new_creates_a_cluster_with_the_data(taken, world, finish):
    done = finish(actions.restore_as_new(ACTOR, taken.pk, "b"))
    assert done.state == "succeeded", done
    assert get_revision("b") == taken.revision
    assert get_revision("a") == taken.revision + 3
    both = [queries.cluster_page(name) for name in ("a", "b")]
    assert [page.verdict.state for page in both] == ["healthy", "healthy"]
    assert len({row.etcd_id for row in Cluster.objects.all()}) == 2
    assert not both[1].drift


def test_restore_in_place_can_be_undone_and_redone(taken, world, finish):
    before = Cluster.objects.get()
    operation = actions.restore_in_place(ACTOR, taken.pk, confirm="a")
    done = finish(operation)
    assert done.state == "succeeded", done
    assert get_revision("a") == taken.revision
    cluster = Cluster.objects.get()
    assert cluster.etcd_id != before.etcd_id
    assert queries.cluster_page("a").verdict.state == "healthy"
    assert len(cluster.old_data) == 3
    assert len(list_volumes(world)) == 6
    assert finish(actions.undo_restore(ACTOR, "a", confirm="a")).state == "succeeded"
    assert get_revision("a") == taken.revision + 3
    again = Cluster.objects.get()
    assert again.etcd_id not in {before.etcd_id, cluster.etcd_id}
    assert queries.cluster_page("a").verdict.state == "healthy"
    # A second undo redoes the restore, so undoing loses nothing.
    assert finish(actions.undo_restore(ACTOR, "a", confirm="a")).state == "succeeded"
    assert get_revision("a") == taken.revision


def test_a_restore_that_fails_leaves_the_cluster_as_it_was(taken, world, finish):
    for name in MEMBERS:
        world.die_on_start(f"a-{name}", ["panic: no"], times=1)
    done = finish(actions.restore_in_place(ACTOR, taken.pk, confirm="a"))
    assert done.state == "failed", done
    assert get_revision("a") == taken.revision + 3
    assert queries.cluster_page("a").verdict.state == "healthy"
    assert len(list_volumes(world)) == 3


def test_a_damaged_snapshot_touches_no_member(taken, world, finish, snapshot_dir):
    data = next(snapshot_dir.rglob("*.db"))
    content = data.read_bytes()
    data.write_bytes(bytes([content[0] ^ 1]) + content[1:])
    before = world.things()
    done = finish(actions.restore_in_place(ACTOR, taken.pk, confirm="a"))
    assert (done.state, done.code) == ("failed", "snapshot_damaged")
    assert world.things() == before


def test_invalid_restore_requests_are_rejected(taken, finish):
    with pytest.raises(SpecError) as refusal:
        actions.restore_in_place(ACTOR, taken.pk, confirm="b")
    assert refusal.value.code == "not_confirmed"
    with pytest.raises(SpecError) as refusal:
        actions.undo_restore(ACTOR, "a", confirm="a")
    assert refusal.value.code == "nothing_to_undo"
    Cluster.objects.update(version="3.4.45")
    with pytest.raises(SpecError) as refusal:
        actions.restore_in_place(ACTOR, taken.pk, confirm="a")
    assert refusal.value.code == "snapshot_newer"
    assert not Operation.objects.filter(kind="restore").exists()


def test_snapshot_of_a_deleted_cluster_restores_only_as_new(
    taken, finish, delete, world
):
    assert finish(delete()).state == "succeeded"
    with pytest.raises(NotFoundError):
        actions.restore_in_place(ACTOR, taken.pk, confirm="a")
    assert finish(actions.restore_as_new(ACTOR, taken.pk, "a")).state == "succeeded"
    assert get_revision("a") == taken.revision
    with pytest.raises(NotFoundError, match="earlier cluster named a"):
        actions.verify_snapshot(ACTOR, taken.pk)


def test_snapshot_of_a_deleted_cluster_is_verified(taken, finish, delete, world):
    assert finish(delete()).state == "succeeded"
    before = world.things()
    done = finish(actions.verify_snapshot(ACTOR, taken.pk))
    assert (done.state, done.cluster) == ("succeeded", "a"), done
    taken.refresh_from_db()
    assert taken.proven_at is not None
    assert taken.manifest["proof"]["same"]
    assert world.things() == before


def lose_members(world, *members):
    for member in members:
        for thing in (f"a-{member}", f"a-{member}-data"):
            world.remove(thing)
    sweep.check_clusters()


@pytest.mark.parametrize("is_restarted", [False, True])
def test_recovery_keeps_all_data_of_the_last_member(
    cluster, world, finish, is_restarted
):
    """It responds if it kept running; once restarted, it waits for its peers
    forever.
    """
    write_keys(world, "a", 5)
    before = get_revision("a")
    lose_members(world, "etcd1", "etcd2")
    if is_restarted:
        world.crash("a-etcd3")
        sweep.check_clusters()
        Operation.objects.filter(kind="repair").delete()
    assert queries.cluster_page("a").next_act.offer == "recover"
    done = finish(actions.recover_cluster(ACTOR, "a", confirm="a"))
    assert done.state == "succeeded", done
    assert get_revision("a") == before
    assert queries.cluster_page("a").verdict.state == "healthy"
    (snapshot,) = Snapshot.objects.filter(deleted_at=None)
    assert Cluster.objects.get().snapshot == snapshot.key
    assert not snapshot.manifest["has_quorum"]


def test_a_cluster_with_a_quorum_is_not_recovered(cluster, world):
    lose_members(world, "etcd1")
    with pytest.raises(SpecError) as refusal:
        actions.recover_cluster(ACTOR, "a", confirm="a")
    assert refusal.value.code == "has_quorum"


def test_recovery_without_data_or_snapshot_is_rejected(cluster, world):
    lose_members(world, *MEMBERS)
    with pytest.raises(SpecError) as refusal:
        actions.recover_cluster(ACTOR, "a", confirm="a")
    assert refusal.value.code == "nothing_left"

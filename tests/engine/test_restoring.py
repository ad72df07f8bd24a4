"""Snapshots that are tried, and clusters that begin or go on with one."""

import json

import pytest

from clusters import actions, queries
from clusters.core.errors import NotFoundError, SpecError
from clusters.engine import sweep, wiring
from clusters.engine.probes import probe_members
from clusters.models import Cluster, Operation, Snapshot
from tests.engine.conftest import ASKER

MEMBERS = ("etcd1", "etcd2", "etcd3")


@pytest.fixture(autouse=True)
def place(settings, tmp_path):
    settings.PANEL_HOME = tmp_path
    return tmp_path / "snapshots"


@pytest.fixture
def taken(cluster, world, finish):
    """A snapshot, after which something more was written."""
    write(world, "a", 5)
    assert finish(actions.take_snapshot(ASKER, "a")).state == "succeeded"
    write(world, "a", 3)
    return Snapshot.objects.get()


def write(world, name, times):
    endpoint = queries.cluster_page(name).endpoints[0]
    for _ in range(times):
        world.write(endpoint)


def revision(name):
    """What its members hold now."""
    sweep.check_clusters()
    spec = Cluster.objects.get(name=name).to_spec()
    reports = probe_members(spec, wiring.build_backends(spec))
    assert all(said.serves for said in reports.values()), reports
    return reports["etcd1"].revision


def data_of(world):
    return sorted(v for v in world.things()["volumes"] if v.startswith("a-"))


def test_a_trial_tells_how_good_a_snapshot_is(taken, finish, place):
    done = finish(actions.verify_snapshot(ASKER, taken.pk))
    assert done.state == "succeeded", done
    taken.refresh_from_db()
    assert taken.proven_at is not None
    card = json.loads(next(place.rglob("*.json")).read_text())
    assert card["proof"]["sound"]
    assert card["proof"]["same"]
    assert card["proof"]["revision"] == taken.revision


def test_one_that_was_uploaded_is_tried_without_a_cluster(taken, world, finish):
    taken.manifest["uploaded"] = True
    taken.cluster_name = "elsewhere"
    taken.save()
    before = world.things()
    done = finish(actions.verify_snapshot(ASKER, taken.pk))
    assert (done.state, done.cluster) == ("succeeded", "elsewhere"), done
    assert Operation.objects.get(kind="prove").cluster is None
    taken.refresh_from_db()
    assert taken.proven_at is not None
    assert world.things() == before


def test_a_snapshot_whose_data_was_altered_is_found(taken, world, finish, place):
    """Its checksum is right: only the members tell."""
    wiring.get_snapshot_catalog().folder.change(taken.key, proof={})
    manifest = next(place.rglob("*.json"))
    card = json.loads(manifest.read_text())
    manifest.write_text(json.dumps(card | {"hash_kv": card["hash_kv"] + 1}))
    done = finish(actions.verify_snapshot(ASKER, taken.pk))
    assert (done.state, done.code) == ("failed", "snapshot_differs")
    assert (
        done.explanation
        == "The snapshot's values differ from the cluster's at that time."
    )
    taken.refresh_from_db()
    assert taken.proven_at is None


def test_a_new_cluster_begins_with_what_a_snapshot_holds(taken, world, finish):
    done = finish(actions.restore_as_new(ASKER, taken.pk, "b"))
    assert done.state == "succeeded", done
    assert revision("b") == taken.revision
    assert revision("a") == taken.revision + 3
    both = [queries.cluster_page(name) for name in ("a", "b")]
    assert [page.verdict.state for page in both] == ["healthy", "healthy"]
    assert len({row.etcd_id for row in Cluster.objects.all()}) == 2
    assert not both[1].drift


def test_a_cluster_goes_back_to_a_snapshot_and_returns(taken, world, finish):
    before = Cluster.objects.get()
    operation = actions.restore_in_place(ASKER, taken.pk, confirm="a")
    done = finish(operation)
    assert done.state == "succeeded", done
    assert revision("a") == taken.revision
    cluster = Cluster.objects.get()
    assert cluster.etcd_id != before.etcd_id
    assert queries.cluster_page("a").verdict.state == "healthy"
    assert len(cluster.old_data) == 3
    assert len(data_of(world)) == 6
    assert finish(actions.undo_restore(ASKER, "a", confirm="a")).state == "succeeded"
    assert revision("a") == taken.revision + 3
    again = Cluster.objects.get()
    assert again.etcd_id not in {before.etcd_id, cluster.etcd_id}
    assert queries.cluster_page("a").verdict.state == "healthy"
    # And forth again: nothing is lost by going back.
    assert finish(actions.undo_restore(ASKER, "a", confirm="a")).state == "succeeded"
    assert revision("a") == taken.revision


def test_a_restore_that_fails_leaves_the_cluster_as_it_was(taken, world, finish):
    for name in MEMBERS:
        world.die_on_start(f"a-{name}", ["panic: no"], times=1)
    done = finish(actions.restore_in_place(ASKER, taken.pk, confirm="a"))
    assert done.state == "failed", done
    assert revision("a") == taken.revision + 3
    assert queries.cluster_page("a").verdict.state == "healthy"
    assert len(data_of(world)) == 3


def test_a_damaged_snapshot_touches_no_member(taken, world, finish, place):
    data = next(place.rglob("*.db"))
    content = data.read_bytes()
    data.write_bytes(bytes([content[0] ^ 1]) + content[1:])
    before = world.things()
    done = finish(actions.restore_in_place(ASKER, taken.pk, confirm="a"))
    assert (done.state, done.code) == ("failed", "restore_failed")
    assert world.things() == before


def test_what_stands_against_a_restore_is_said_before(taken, finish):
    with pytest.raises(SpecError) as refusal:
        actions.restore_in_place(ASKER, taken.pk, confirm="b")
    assert refusal.value.code == "not_confirmed"
    with pytest.raises(SpecError) as refusal:
        actions.undo_restore(ASKER, "a", confirm="a")
    assert refusal.value.code == "nothing_to_undo"
    Cluster.objects.update(version="3.4.45")
    with pytest.raises(SpecError) as refusal:
        actions.restore_in_place(ASKER, taken.pk, confirm="a")
    assert refusal.value.code == "snapshot_newer"
    assert not Operation.objects.filter(kind="restore").exists()


def test_the_snapshot_of_a_deleted_cluster_makes_a_new_one(
    taken, finish, delete, world
):
    assert finish(delete()).state == "succeeded"
    with pytest.raises(NotFoundError):
        actions.restore_in_place(ASKER, taken.pk, confirm="a")
    with pytest.raises(NotFoundError):
        actions.verify_snapshot(ASKER, taken.pk)
    assert finish(actions.restore_as_new(ASKER, taken.pk, "a")).state == "succeeded"
    assert revision("a") == taken.revision


def lose(world, *members):
    for member in members:
        for thing in (f"a-{member}", f"a-{member}-data"):
            world.remove(thing)
    sweep.check_clusters()


@pytest.mark.parametrize("is_restarted", [False, True])
def test_the_last_of_three_gives_all_it_has(cluster, world, finish, is_restarted):
    """It answers if it ran on; restarted, it waits for the others for ever."""
    write(world, "a", 5)
    before = revision("a")
    lose(world, "etcd1", "etcd2")
    if is_restarted:
        world.crash("a-etcd3")
        sweep.check_clusters()
        Operation.objects.filter(kind="repair").delete()
    assert queries.cluster_page("a").next_act.offer == "recover"
    done = finish(actions.recover_cluster(ASKER, "a", confirm="a"))
    assert done.state == "succeeded", done
    assert revision("a") == before
    assert queries.cluster_page("a").verdict.state == "healthy"
    (kept,) = Snapshot.objects.filter(deleted_at=None)
    assert Cluster.objects.get().snapshot == kept.key
    assert not kept.manifest["has_quorum"]


def test_a_cluster_with_a_quorum_is_not_recovered(cluster, world):
    lose(world, "etcd1")
    with pytest.raises(SpecError) as refusal:
        actions.recover_cluster(ASKER, "a", confirm="a")
    assert refusal.value.code == "has_quorum"


def test_without_any_data_only_a_snapshot_helps(cluster, world):
    lose(world, *MEMBERS)
    with pytest.raises(SpecError) as refusal:
        actions.recover_cluster(ASKER, "a", confirm="a")
    assert refusal.value.code == "nothing_left"

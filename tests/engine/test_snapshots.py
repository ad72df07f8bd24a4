"""Snapshots of pretended members: what is kept, what is said, and what is left over."""

import hashlib
import json
from pathlib import Path
from types import SimpleNamespace

import pytest

from clusters import actions, queries
from clusters.core.errors import ConflictError
from clusters.engine import sweep, wiring
from clusters.models import Cluster, Snapshot
from tests.engine.conftest import ASKER


@pytest.fixture
def place(settings, tmp_path):
    """The folder of all snapshots, in a home of its own."""
    settings.PANEL_HOME = tmp_path
    return tmp_path / "snapshots"


@pytest.fixture
def take(cluster, place, finish):
    def ask():
        return finish(actions.take_snapshot(ASKER, "a"))

    return ask


def files(place):
    return sorted(str(path.relative_to(place)) for path in place.rglob("*.*"))


def test_a_snapshot_is_a_file_with_a_manifest_that_speaks_for_itself(take, place):
    done = take()
    assert (done.state, done.explanation) == ("succeeded", "The snapshot is complete.")
    data, card = files(place)
    written = (place / data).read_bytes()
    manifest = json.loads((place / card).read_text())
    cluster = Cluster.objects.get()
    assert manifest["cluster"] == "a"
    assert Path(data).parent.name == manifest["cluster_uuid"] == str(cluster.pk)
    assert manifest["cluster_id"] == cluster.etcd_id
    assert manifest["members"] == dict.fromkeys(("etcd1", "etcd2", "etcd3"), "same")
    assert manifest["size"] == len(written)
    assert manifest["sha256"] == hashlib.sha256(written).hexdigest()
    assert manifest["create"]["size"] == 3
    ((row,), _) = queries.snapshot_list()
    assert (row.cluster, row.is_sound, row.is_there) == ("a", True, True)
    assert row.agreement == "identical on all 3 members"


def test_the_leader_is_not_asked(take, world):
    take()
    leads = next(m.name for m in queries.cluster_page("a").members if m.is_leader)
    assert queries.snapshot_list()[0][0].member != leads


def test_a_member_that_holds_other_data_is_named(take, world):
    world.differ("a-etcd3")
    done = take()
    assert done.state == "succeeded"
    ((row,), _) = queries.snapshot_list()
    assert not row.is_sound
    assert row.agreement.endswith("had different data")


def test_without_a_quorum_what_is_left_is_kept_and_marked(take, world):
    for name in ("etcd1", "etcd2"):
        world.remove(f"a-{name}")
    assert take().state == "succeeded"
    ((row,), _) = queries.snapshot_list()
    assert (row.member, row.is_sound) == ("etcd3", False)
    assert row.agreement == "without a quorum: the newest writes may be missing"


def test_nobody_answers(take, world, place):
    for name in ("etcd1", "etcd2", "etcd3"):
        world.remove(f"a-{name}")
    done = take()
    assert (done.state, done.code) == ("failed", "no_member")
    assert done.explanation == "No member of a answers."
    assert files(place) == []


def test_a_member_that_ends_meanwhile_is_replaced_by_another(take, world, place):
    world.refuse("member_copy", code="members_unavailable")
    assert take().state == "succeeded"
    assert len(files(place)) == 2


def test_a_disk_without_room_is_told_before_anything_is_written(
    take, place, monkeypatch
):
    usage = SimpleNamespace(free=1024**2)
    monkeypatch.setattr("shutil.disk_usage", lambda _: usage)
    done = take()
    assert (done.state, done.code) == ("failed", "disk_full")
    assert "512 MB" in done.explanation
    assert files(place) == []


def test_files_that_come_and_go_by_hand_are_followed(take, place, tmp_path):
    take()
    before = Snapshot.objects.get()
    aside = tmp_path / "aside"
    place.rename(aside)
    wiring.get_snapshot_catalog().maintain()
    assert not Snapshot.objects.exists()
    aside.rename(place)
    wiring.get_snapshot_catalog().maintain()
    assert Snapshot.objects.get().pk == before.pk


def test_a_file_that_is_not_what_its_manifest_says_is_none(take, place):
    take()
    data = next(place.rglob("*.db"))
    data.write_bytes(data.read_bytes()[:-1])
    Snapshot.objects.all().delete()
    wiring.get_snapshot_catalog().maintain()
    assert not Snapshot.objects.exists()


def test_pinned_and_deleted_reach_the_folder(take, place):
    take()
    row = Snapshot.objects.get()
    actions.pin_snapshot(ASKER, row.pk, pinned=True)
    wiring.get_snapshot_catalog().maintain()
    assert json.loads(next(place.rglob("*.json")).read_text())["pinned"]
    Snapshot.objects.all().delete()
    wiring.get_snapshot_catalog().maintain()
    assert Snapshot.objects.get().pinned  # the folder is the truth
    actions.delete_snapshot(ASKER, row.pk)
    assert queries.snapshot_total().count == 0
    wiring.get_snapshot_catalog().maintain()
    assert files(place) == []
    assert not Snapshot.objects.exists()


def test_snapshots_outlive_their_cluster(take, finish, delete, place):
    take()
    assert finish(delete()).state == "succeeded"
    wiring.get_snapshot_catalog().maintain()
    ((row,), _) = queries.snapshot_list()
    assert not row.is_there


def test_one_that_somebody_takes_is_not_taken_away(cluster, place):
    operation = actions.take_snapshot(ASKER, "a")
    with pytest.raises(ConflictError):
        actions.delete_cluster(ASKER, "a", confirm="a")
    operation.refresh_from_db()
    assert operation.state == "queued"


def test_what_a_killed_worker_left_is_dropped_or_ended(place, take):
    take()
    data, card = sorted(place.rglob("*.*"))
    card.rename(card.with_name(f"{card.name}.part"))
    (place / "gone").mkdir()
    (place / "gone" / "half.db.part").write_bytes(b"half")
    wiring.get_snapshot_catalog().maintain()
    assert files(place) == [str(p.relative_to(place)) for p in (data, card)]
    assert Snapshot.objects.count() == 1


def test_the_odd_one_out_is_named_until_it_is_replaced(take, world, finish):
    """It answers like the others, so only the comparison tells."""
    world.differ("a-etcd3")
    take()
    sweep.check_clusters()
    page = queries.cluster_page("a")
    assert page.verdict.code == "differs"
    assert (page.next_act.offer, page.next_act.member) == ("replace", "etcd3")
    accept = ["member_not_lost"]
    finish(actions.replace_member(ASKER, "a", "etcd3", accept=accept))
    sweep.check_clusters()
    assert queries.cluster_page("a").verdict.state == "healthy"

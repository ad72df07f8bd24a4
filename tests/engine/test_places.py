"""Snapshots are copied to other places, brought back, and deleted there, too."""

import shutil
from datetime import timedelta

import pytest
from django.utils import timezone

from clusters import actions, queries
from clusters.core.errors import NotFoundError, SpecError
from clusters.core.places import (
    DestinationAddress,
    DestinationRequest,
    DestinationSecrets,
)
from clusters.engine import places, wiring
from clusters.models import Place, Snapshot
from clusters.snapshots.places import SnapshotDestination
from tests.engine.conftest import ASKER


@pytest.fixture
def home(settings, tmp_path):
    settings.PANEL_HOME = tmp_path / "home"
    return tmp_path / "home/snapshots"


@pytest.fixture
def add(home, tmp_path):
    """Add a folder as a place."""

    def ask(name="nas", passphrase=""):
        folder = tmp_path / name
        folder.mkdir(exist_ok=True)
        request = DestinationRequest(
            name=name,
            where=DestinationAddress(address=str(folder)),
            secrets=DestinationSecrets(passphrase=passphrase),
        )
        actions.add_destination(ASKER, request)
        return folder

    return ask


@pytest.fixture
def take(cluster, home, finish):
    def ask():
        assert finish(actions.take_snapshot(ASKER, "a")).state == "succeeded"
        return Snapshot.objects.order_by("-taken_at").first()

    return ask


def look():
    """What the scheduler and a worker do."""
    wiring.get_snapshot_catalog().maintain()
    while due := places.get_due_destinations():
        for place in due:
            places.sync_destination(place, wiring.get_snapshot_catalog(), lambda: False)
        wiring.get_snapshot_catalog().maintain()


def files(folder):
    return {path.name for path in folder.glob("*/*")}


def row():
    ((found,), _) = queries.snapshot_list()
    return found


def test_each_snapshot_is_copied_and_deleted_there_with_it(take, add):
    folder = add()
    taken = take()
    look()
    name = taken.key.rpartition("/")[2]
    assert files(folder) == {f"{name}.db", f"{name}.json"}
    assert row().places == ("nas",)
    assert queries.destination_row("nas").waiting == 0

    actions.delete_snapshot(ASKER, taken.pk)
    look()
    assert files(folder) == set()
    assert not Snapshot.objects.exists()


def test_when_the_panels_disk_is_gone_the_copies_are_restored(take, add, home, finish):
    add(passphrase="correct horse")
    take()
    look()
    shutil.rmtree(home)
    look()
    found = row()
    assert (found.is_here, found.places) == (False, ("nas",))
    with pytest.raises(NotFoundError) as refused:
        actions.open_snapshot(ASKER, found.id)
    assert refused.value.code == "snapshot_away"

    operation = actions.restore_as_new(ASKER, found.id, "b")
    why = wiring.get_snapshot_catalog().request_download(
        Snapshot.objects.get().key
    )  # as its step does
    assert str(why) == "The snapshot is being copied to the panel's disk."
    look()
    assert finish(operation).state == "succeeded"
    assert row().is_here


def test_a_new_panel_finds_what_others_have_copied(take, add):
    add()
    take()
    look()
    before = queries.snapshot_list()[0]
    Place.objects.all().delete()
    Snapshot.objects.all().delete()
    shutil.rmtree(wiring.get_snapshot_catalog().folder._root)
    add()
    look()
    assert [one.id for one in queries.snapshot_list()[0]] == [o.id for o in before]
    assert actions.fetch_snapshot(ASKER, before[0].id).wanted_here
    look()
    assert row().is_here


def test_a_disk_that_is_not_mounted_is_told_and_loses_nothing(take, add):
    folder = add()
    take()
    look()
    shutil.rmtree(folder)
    folder.mkdir()
    Place.objects.update(listed_at=None)
    look()
    place = queries.destination_row("nas")
    assert (place.usable, place.code) == (False, "place_empty")
    assert place.copies == 1
    assert list(folder.iterdir()) == []


def test_a_copy_that_is_not_what_was_copied_is_dropped_and_made_again(
    take, add, monkeypatch
):
    folder, whole = add(), SnapshotDestination.read_chunks
    monkeypatch.setattr(SnapshotDestination, "read_chunks", lambda *_: iter([b"other"]))
    take()
    look()
    place = queries.destination_row("nas")
    assert (place.code, place.copies, place.waiting) == ("copy_altered", 0, 1)
    assert files(folder) == set()

    monkeypatch.setattr(SnapshotDestination, "read_chunks", whole)
    Place.objects.update(next_try_at=timezone.now())
    look()
    place = queries.destination_row("nas")
    assert (place.usable, place.copies) == (True, 1)


def test_where_only_the_room_is_small_the_copy_elsewhere_stays(
    take, add, settings, cluster
):
    add()
    first = take()
    scheduled = first.manifest | {"reason": "scheduled"}
    Snapshot.objects.update(
        taken_at=timezone.now() - timedelta(hours=2), manifest=scheduled
    )
    second = take()
    second.manifest["reason"] = "scheduled"
    second.save()
    look()
    settings.PANEL_SNAPSHOTS_GB = 0
    look()
    rows = {one.id: one.is_here for one in queries.snapshot_list()[0]}
    assert rows == {str(first.pk): False, str(second.pk): True}


def test_one_place_that_fails_holds_no_other_back(take, add):
    folder = add("away")
    shutil.rmtree(folder)
    add("nas")
    take()
    look()
    assert queries.destination_row("away").code == "folder_missing"
    assert queries.destination_row("nas").copies == 1
    assert places.get_due_destinations() == ()  # the other one is tried again later


def test_only_one_worker_is_at_a_place(take, add):
    add()
    take()
    place = Place.objects.get()
    Place.objects.update(owner="somebody", busy_until=timezone.now() + places.LEASE)
    assert places.get_due_destinations() == ()
    places.sync_destination(place.pk, wiring.get_snapshot_catalog(), lambda: False)
    assert queries.destination_row("nas").copies == 0


def test_a_place_is_removed_only_by_its_name_and_keeps_its_copies(take, add):
    folder = add()
    take()
    look()
    with pytest.raises(SpecError):
        actions.remove_destination(ASKER, "nas", confirm="nos")
    actions.remove_destination(ASKER, "nas", confirm="nas")
    look()
    assert len(files(folder)) == 2
    assert row().places == ()

"""Snapshots are copied to backup destinations, fetched back and deleted there."""

import shutil
from datetime import timedelta
from io import StringIO

import pytest
from django.core.management import call_command
from django.utils import timezone

from clusters import actions, queries, tasks
from clusters.actions.backups import listing
from clusters.actions.backups.point_in_time_restore import restore_point_as_new
from clusters.backups.destination import SnapshotDestination
from clusters.core.backups.destinations import (
    DestinationAddress,
    DestinationSecrets,
)
from clusters.core.errors import NotFoundError, SpecError
from clusters.engine import wiring
from clusters.engine.backups import destination_sync, sync_process
from clusters.management.commands import add_destination
from clusters.models import Cluster, Destination, Operation, Snapshot
from clusters.queries.backups.point_in_time_checks import Moment
from clusters.queries.lookup import find_snapshot
from tests.engine.conftest import ACTOR
from tests.support.backups.destination_requests import destination_request
from tests.support.backups.panel_archives import PASSPHRASE, passphrase_file  # noqa: F401 (a fixture)


@pytest.fixture
def home(settings, tmp_path):
    settings.PANEL_HOME = tmp_path / "home"
    return tmp_path / "home/snapshots"


@pytest.fixture
def add(home, tmp_path, passphrase_file):  # noqa: F811 (the fixture)
    """Return a function that adds a folder as a destination."""

    def ask(name="nas", passphrase=""):
        folder = tmp_path / name
        folder.mkdir(exist_ok=True)
        request = destination_request(
            name=name,
            where=DestinationAddress(address=str(folder)),
            secrets=DestinationSecrets(passphrase=passphrase),
        )
        actions.add_destination(ACTOR, request)
        return folder

    return ask


@pytest.fixture
def take(cluster, home, finish):
    def ask():
        assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
        return Snapshot.objects.order_by("-taken_at").first()

    return ask


def sync_destinations():
    """Maintain the catalog and sync all due destinations, as scheduler and worker
    do.
    """
    wiring.get_snapshot_catalog().maintain()
    while due := destination_sync.get_due_destinations():
        for destination in due:
            destination_sync.sync_destination(
                destination, wiring.get_snapshot_catalog(), lambda: False
            )
        wiring.get_snapshot_catalog().maintain()


def files(folder):
    return {path.name for path in folder.glob("*/*")}


def row():
    ((found,), _) = queries.snapshot_list()
    return found


def test_snapshot_is_copied_and_its_copy_deleted_with_it(take, add):
    folder = add()
    taken = take()
    sync_destinations()
    name = taken.key.rpartition("/")[2]
    assert files(folder) == {f"{name}.db", f"{name}.json"}
    assert row().places == ("nas",)
    assert queries.destination_row("nas").waiting == 0

    actions.delete_snapshot(ACTOR, taken.pk)
    sync_destinations()
    assert files(folder) == set()
    assert not Snapshot.objects.exists()


def test_copy_is_restored_after_the_panel_disk_is_lost(take, add, home, finish):
    add(passphrase=PASSPHRASE)
    take()
    sync_destinations()
    shutil.rmtree(home)
    sync_destinations()
    found = row()
    assert (found.is_here, found.places) == (False, ("nas",))
    with pytest.raises(NotFoundError) as refused:
        actions.open_snapshot(ACTOR, found.id)
    assert refused.value.code == "snapshot_away"

    operation = actions.restore_as_new(ACTOR, found.id, "b")
    reason = wiring.get_snapshot_catalog().request_download(
        Snapshot.objects.get().key
    )  # as its step does
    assert str(reason) == "The snapshot is being copied to the panel's disk."
    sync_destinations()
    assert finish(operation).state == "succeeded"
    assert row().is_here


def test_a_restore_starts_its_download_while_it_waits(take, add, home, monkeypatch):
    add()
    take()
    sync_destinations()
    shutil.rmtree(home)
    sync_destinations()
    operation = actions.restore_as_new(ACTOR, row().id, "b")
    monkeypatch.setattr(tasks, "_is_delivered", lambda _: True)
    monkeypatch.setattr(tasks, "enqueue_operations", lambda: None)
    monkeypatch.setattr(
        sync_process,
        "start_sync_process",
        lambda pk, _: destination_sync.sync_destination(
            pk, wiring.get_snapshot_catalog(), lambda: False
        ),
    )

    tasks.run_operation(str(operation.pk))

    assert Snapshot.objects.get(cluster_name="a").is_here


def test_restore_uses_a_download_that_ends_while_its_step_checks(
    take, add, home, finish, monkeypatch
):
    add(passphrase=PASSPHRASE)
    take()
    sync_destinations()
    shutil.rmtree(home)
    sync_destinations()
    catalog = type(wiring.get_snapshot_catalog())
    request_download = catalog.request_download

    def download_first(self, key):
        request_download(self, key)
        sync_destinations()
        return request_download(self, key)

    monkeypatch.setattr(catalog, "request_download", download_first)
    operation = actions.restore_as_new(ACTOR, row().id, "b")

    assert finish(operation).state == "succeeded"


def test_new_panel_finds_existing_copies(take, add):
    add()
    take()
    sync_destinations()
    before = queries.snapshot_list()[0]
    Destination.objects.all().delete()
    Snapshot.objects.all().delete()
    shutil.rmtree(wiring.get_snapshot_catalog().folder._root)
    add()
    sync_destinations()
    assert [one.id for one in queries.snapshot_list()[0]] == [o.id for o in before]
    assert actions.fetch_snapshot(ACTOR, before[0].id).wanted_here
    sync_destinations()
    assert row().is_here


def test_unmounted_disk_is_reported_and_loses_nothing(take, add):
    folder = add()
    take()
    sync_destinations()
    shutil.rmtree(folder)
    folder.mkdir()
    Destination.objects.update(listed_at=None)
    sync_destinations()
    destination = queries.destination_row("nas")
    assert (destination.usable, destination.code) == (False, "place_empty")
    assert destination.copies == 1
    assert list(folder.iterdir()) == []


def test_corrupt_copy_is_deleted_and_made_again(take, add, monkeypatch):
    folder, whole = add(), SnapshotDestination.read_chunks
    monkeypatch.setattr(SnapshotDestination, "read_chunks", lambda *_: iter([b"other"]))
    take()
    sync_destinations()
    destination = queries.destination_row("nas")
    assert (destination.code, destination.copies, destination.waiting) == (
        "copy_altered",
        0,
        1,
    )
    assert files(folder) == set()

    monkeypatch.setattr(SnapshotDestination, "read_chunks", whole)
    Destination.objects.update(next_try_at=timezone.now())
    sync_destinations()
    destination = queries.destination_row("nas")
    assert (destination.usable, destination.copies) == (True, 1)


def test_size_cap_removes_only_the_local_file(take, add, settings, cluster):
    add()
    first = take()
    scheduled = first.manifest | {"reason": "scheduled"}
    Snapshot.objects.update(
        taken_at=timezone.now() - timedelta(hours=2), manifest=scheduled
    )
    second = take()
    second.manifest["reason"] = "scheduled"
    second.save()
    sync_destinations()
    settings.PANEL_SNAPSHOTS_GB = 0
    sync_destinations()
    rows = {one.id: one.is_here for one in queries.snapshot_list()[0]}
    assert rows == {str(first.pk): False, str(second.pk): True}


def test_failing_destination_does_not_block_the_others(take, add):
    folder = add("away")
    shutil.rmtree(folder)
    add("nas")
    take()
    sync_destinations()
    assert queries.destination_row("away").code == "folder_missing"
    assert queries.destination_row("nas").copies == 1
    assert (
        destination_sync.get_due_destinations() == ()
    )  # the failed one is retried later


def test_only_one_worker_syncs_a_destination(take, add):
    add()
    take()
    destination = Destination.objects.get()
    Destination.objects.update(
        owner="somebody", busy_until=timezone.now() + destination_sync.LEASE
    )
    assert destination_sync.get_due_destinations() == ()
    destination_sync.sync_destination(
        destination.pk, wiring.get_snapshot_catalog(), lambda: False
    )
    assert queries.destination_row("nas").copies == 0


def test_removing_a_destination_needs_its_name_and_keeps_copies(take, add):
    folder = add()
    take()
    sync_destinations()
    with pytest.raises(SpecError):
        actions.remove_destination(ACTOR, "nas", confirm="nos")
    actions.remove_destination(ACTOR, "nas", confirm="nas")
    sync_destinations()
    assert len(files(folder)) == 2
    assert row().places == ()


@pytest.mark.django_db
def test_the_command_adds_nothing_with_a_wrong_passphrase(add, tmp_path, monkeypatch):
    def sync_now(name):
        sync_destinations()
        return queries.destination_row(name)

    def run(passphrase):
        file = tmp_path / "passphrase"
        file.write_text(passphrase)
        call_command("add_destination", "nas", folder, f"--passphrase-file={file}")

    folder = add(passphrase=PASSPHRASE)
    sync_destinations()
    actions.remove_destination(ACTOR, "nas", confirm="nas")
    monkeypatch.setattr(add_destination, "wait_for_sync", sync_now)

    with pytest.raises(SystemExit, match="1"):
        run("incorrect horse")
    assert not Destination.objects.exists()
    run(PASSPHRASE)
    assert queries.destination_row("nas").usable


@pytest.fixture
def second_panel(take, add, home):
    """Leave only a destination that has a snapshot of `a`, and was never listed."""
    add()
    take()
    sync_destinations()
    for model in (Operation, Cluster, Snapshot):
        model.objects.all().delete()
    shutil.rmtree(home)
    Destination.objects.update(listed_at=None)


def test_nothing_says_no_snapshots_before_a_destination_was_listed(
    second_panel, admin_client
):
    note = "have not been listed yet, and may have more snapshots: nas."
    page = admin_client.get("/snapshots/").text
    assert (note in page, "No snapshots yet" in page) == (True, False)
    (warning,) = admin_client.get("/api/v1/snapshots/").json()["warnings"]
    assert note in warning["message"]
    out = StringIO()
    call_command("list_snapshots", stdout=out, stderr=out)
    assert (note in out.getvalue(), "No snapshots" in out.getvalue()) == (True, False)
    with pytest.raises(SpecError, match="has not been listed yet"):
        find_snapshot("a")
    sync_destinations()
    assert note not in admin_client.get("/snapshots/").text


def test_a_first_restore_waits_for_the_first_listing(second_panel, monkeypatch):
    monkeypatch.setattr(listing, "has_external_broker", lambda: True)
    monkeypatch.setattr(
        listing, "enqueue_destination_sync", lambda _: sync_destinations()
    )
    operation = restore_point_as_new(ACTOR, "a", Moment(at="latest"), "b")
    assert operation.request["snapshot"] == Snapshot.objects.get().key

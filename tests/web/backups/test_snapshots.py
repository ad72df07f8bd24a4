"""Snapshot pages: lists, schedule, deletion and restore."""

import pytest

from clusters.core.text import say
from clusters.models import Operation, Restriction, Snapshot, SnapshotSchedule
from tests.support import builders
from tests.support.backups.stored_snapshots import store_snapshot


@pytest.fixture
def home(settings, tmp_path):
    settings.PANEL_HOME = tmp_path
    return tmp_path


@pytest.fixture
def kept(home, docker):
    cluster = builders.cluster_row("a")
    return store_snapshot(
        home, cluster_uuid=str(cluster.pk), keys=28_100, revision=28_114
    )


def test_cluster_without_snapshots_offers_to_take_one(visitor, docker):
    builders.cluster_row("a")
    card = visitor.get("/clusters/a/backups/").root.id("snapshots")
    assert "No snapshots yet." in card.text
    page = visitor.post("/clusters/a/snapshots/take/")
    operation = Operation.objects.get(kind="snapshot")
    assert page.redirect_url == "/clusters/a/backups/"
    attempt = visitor.get(page.redirect_url).root.id("attempt")
    assert attempt.one("a")["href"] == f"/operations/{operation.pk}/"
    builders.end(operation, "failed", explanation=say("The disk is full.").as_json())
    assert "The disk is full." in visitor.get(page.redirect_url).root.id("attempt").text
    builders.end(builders.operation_row("a", "snapshot"))
    assert 'id="attempt"' not in visitor.get(page.redirect_url).html


def test_cluster_page_shows_the_newest_snapshots(visitor, kept):
    text = visitor.get("/clusters/a/backups/").root.id("snapshots").text
    assert "28,100 keys, revision 28114" in text
    assert "identical on all 3 members" in text
    assert "On the panel's disk: 1 snapshot, " in text


def test_snapshots_of_a_deleted_cluster_are_listed(visitor, home):
    row = store_snapshot(home, members={"etcd1": "same", "etcd2": "other"})
    assert "not in this panel" in visitor.get("/snapshots/").text
    assert "still runs" in visitor.get(f"/snapshots/{row.pk}/delete/").text
    builders.operation_row(
        row.cluster_name, "delete", "succeeded", finished_at=row.taken_at
    )
    text = visitor.get("/snapshots/").text
    assert "a deleted" in text
    assert "etcd2 had different data" in text


def test_viewer_gets_no_download_link(visitor, kept, ann):
    Restriction.objects.create(user=ann)
    html = visitor.get("/clusters/a/backups/").html
    assert "revision 28114" in html
    assert f"/snapshots/{kept.pk}/" not in html


def test_snapshot_can_be_pinned_and_unpinned(visitor, kept):
    path = f"/snapshots/{kept.pk}/pin/"
    assert (
        visitor.post(path, pinned="on", at="cluster").redirect_url
        == "/clusters/a/backups/"
    )
    assert Snapshot.objects.get().pinned
    assert visitor.post(path, pinned="off").redirect_url == "/snapshots/"
    assert not Snapshot.objects.get().pinned


def test_delete_confirmation_warns_about_the_last_snapshot(visitor, kept):
    path = f"/snapshots/{kept.pk}/delete/"
    assert "This is the only snapshot of this cluster." in visitor.get(path).text
    assert Snapshot.objects.get().deleted_at is None
    assert visitor.post(path).redirect_url == "/snapshots/"
    assert Snapshot.objects.get().deleted_at


SCHEDULE = "/clusters/a/snapshots/schedule/"


def test_cluster_without_a_schedule_is_offered_one(visitor, kept):
    assert "Set up a schedule…" in visitor.get("/clusters/a/backups/").text
    form = visitor.get(SCHEDULE)
    assert form.root.id("id_hourly").get("value") == "24"
    answers = {"hours": "1", "hourly": "24", "daily": "7", "weekly": "4"}
    assert visitor.post(SCHEDULE, answers).redirect_url == "/clusters/a/backups/"
    assert "A snapshot is taken every hour." in visitor.get("/clusters/a/backups/").text


def test_retention_deletions_are_confirmed_again_if_they_grow(visitor, kept, home):
    for hour in range(4):
        taken_at = f"2026-12-01T0{hour}:00:00Z"
        store_snapshot(
            home, cluster_uuid=kept.cluster_uuid, taken_at=taken_at, reason="scheduled"
        )
    answers = {"hours": "1", "hourly": "2", "daily": "0", "weekly": "0"}
    confirmation = visitor.post(SCHEDULE, answers)
    assert (confirmation.status, SnapshotSchedule.objects.count()) == (422, 0)
    assert "2026-12-01 00:00 UTC" in confirmation.text
    seen = confirmation.root.one("input", name="seen").get("value")
    stricter = visitor.post(SCHEDULE, answers, hourly="1", seen=seen)
    assert (stricter.status, SnapshotSchedule.objects.count()) == (422, 0)
    assert (
        visitor.post(SCHEDULE, answers, seen=seen).redirect_url
        == "/clusters/a/backups/"
    )
    assert SnapshotSchedule.objects.get().hourly == 2


def test_invalid_retention_count_is_a_field_error(visitor, kept):
    answers = {"hours": "1", "hourly": "5000", "daily": "7", "weekly": "4"}
    page = visitor.post(SCHEDULE, answers)
    assert page.status == 422
    assert "Choose from 0 to 1000." in page.notes("hourly")


def test_the_deletion_of_a_cluster_says_that_its_snapshots_stay(visitor, kept):
    text = visitor.get("/clusters/a/delete/").text
    assert "1 snapshot is kept on the panel's disk" in text


def test_snapshot_is_restored_as_a_new_cluster(visitor, kept):
    page = visitor.get(f"/snapshots/{kept.pk}/restore/", goal="copy")
    assert page.root.id("id_name")["value"] == "a-1"
    assert "not verified yet" in page.text
    refused = visitor.post(f"/snapshots/{kept.pk}/restore/", way="new", name="a")
    assert refused.status == 422
    assert "already" in refused.root.id("notes-name").text
    visitor.post(f"/snapshots/{kept.pk}/restore/", way="new", name="b")
    made = Operation.objects.get(kind="create", cluster_name="b")
    assert made.request["snapshot"] == kept.key


def test_in_place_restore_requires_confirmation(visitor, kept):
    path = f"/snapshots/{kept.pk}/restore/"
    refused = visitor.post(path, way="in_place", confirm="b")
    assert refused.status == 422
    assert refused.root.id("notes-confirm").text.startswith("Type a to confirm")
    assert not Operation.objects.filter(kind="restore").exists()
    visitor.post(path, way="in_place", confirm="a", raise_revision="on")
    stored_request = Operation.objects.get(kind="restore").request
    assert (stored_request["snapshot"], stored_request["raise_revision"]) == (
        kept.key,
        True,
    )


def test_without_a_restore_there_is_nothing_to_undo(visitor, kept):
    assert "no restore to undo" in visitor.get("/clusters/a/undo-restore/").text
    refused = visitor.post("/clusters/a/undo-restore/", confirm="a")
    assert "a has no restore to undo." in refused.text


def test_restore_form_does_not_call_a_live_cluster_deleted(visitor, kept):
    text = visitor.get(f"/snapshots/{kept.pk}/restore/", goal="copy").text
    assert "Default: free ports" in text
    assert "the deleted cluster" not in text

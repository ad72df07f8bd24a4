"""Snapshots in the API: list, pin, download, restore and delete."""

import hashlib

import pytest
from asgiref.sync import async_to_sync

from clusters.models import Operation, Restriction, Snapshot
from tests.support import builders
from tests.support.backups.stored_snapshots import store_snapshot


@pytest.fixture
def home(settings, tmp_path):
    settings.PANEL_HOME = tmp_path
    return tmp_path


def test_taking_a_snapshot_starts_an_operation(api, docker):
    builders.cluster_row("a")
    response = api.post("/clusters/a/snapshots/")
    assert response.status_code == 202
    assert Operation.objects.get(pk=response.json()["operation"]).kind == "snapshot"
    assert api.post("/clusters/nobody/snapshots/").status_code == 404


def test_snapshots_are_listed_per_cluster_and_globally(api, home, docker):
    cluster = builders.cluster_row("a")
    current = store_snapshot(home, cluster_uuid=str(cluster.pk))
    former = store_snapshot(
        home, cluster_uuid="an-earlier-one-of-that-name", revision=7
    )
    (found,) = api.found("/clusters/a/snapshots/")["results"]
    assert (found["id"], found["is_there"]) == (str(current.pk), True)
    everything = api.found("/snapshots/?limit=1")
    assert api.found(everything["next"].removeprefix("/api/v1"))["next"] is None
    assert not api.found(f"/snapshots/{former.pk}/")["is_there"]


def test_download_matches_the_stored_file(api, home):
    row = store_snapshot(home)
    response = api.get(f"/snapshots/{row.pk}/file/")
    assert response.headers["Content-Length"] == str(row.size)
    name = "a-2026-12-18T14-00-00Z-r1.db"
    assert response.headers["Content-Disposition"] == f'attachment; filename="{name}"'
    content = async_to_sync(read_all)(response.streaming_content)
    assert hashlib.sha256(content).hexdigest() == row.manifest["sha256"]


async def read_all(pieces):
    return b"".join([piece async for piece in pieces])


def test_file_on_another_machine_is_not_found(api, home, settings):
    row = store_snapshot(home)
    settings.PANEL_HOME = home / "elsewhere"
    response = api.get(f"/snapshots/{row.pk}/file/")
    assert (response.status_code, response.json()["code"]) == (
        404,
        "snapshot_elsewhere",
    )


def test_viewer_cannot_download_a_snapshot(api, home, user):
    row = store_snapshot(home)
    Restriction.objects.create(user=user)
    response = api.get(f"/snapshots/{row.pk}/file/")
    assert (response.status_code, response.json()["code"]) == (403, "only_looks")
    assert "all of a cluster's data" in response.json()["detail"]


def test_snapshot_can_be_pinned_and_deleted(api, home):
    row = store_snapshot(home)
    response = api.send("PATCH", f"/snapshots/{row.pk}/", {"pinned": True})
    assert response.json()["pinned"] is True
    wrong = api.send("PATCH", f"/snapshots/{row.pk}/", {"pinned": "perhaps"})
    assert wrong.json()["errors"].keys() == {"pinned"}
    assert api.send("DELETE", f"/snapshots/{row.pk}/").status_code == 204
    assert api.get(f"/snapshots/{row.pk}/").status_code == 404
    assert Snapshot.objects.get().deleted_at


def test_the_schedule_is_shown_and_changed(api, home, docker):
    cluster = builders.cluster_row("a")
    path = "/clusters/a/snapshots/schedule/"
    assert api.found(path)["hours"] is None
    changed = api.send("PATCH", path, {"hours": 6, "daily": 0, "weekly": 0}).json()
    assert (changed["hours"], changed["hourly"], changed["daily"]) == (6, 24, 0)
    wrong = api.send("PATCH", path, {"hours": 0}).json()
    assert wrong["errors"]["hours"][0]["code"] == "hours_invalid"
    for day in (1, 2):
        taken_at = f"2026-12-0{day}T00:00:00Z"
        store_snapshot(
            home, cluster_uuid=str(cluster.pk), taken_at=taken_at, reason="scheduled"
        )
    refused = api.send("PATCH", path, {"hourly": 1}).json()
    (found,) = refused["errors"]["hourly"]
    assert (found["code"], found["can_accept"]) == ("snapshots_go", True)
    assert "2026-12-01 00:00" in found["message"]
    agreed = {"hourly": 1, "accept": ["snapshots_go"]}
    assert api.send("PATCH", path, agreed).json()["hourly"] == 1
    assert api.send("PATCH", path, {"hours": None}).json()["code"] == "less_protection"
    off = {"hours": None, "accept": ["less_protection"]}
    assert api.send("PATCH", path, off).json()["hours"] is None


def test_snapshot_can_be_verified_and_restored(api, home, docker):
    cluster = builders.cluster_row("a")
    row = store_snapshot(home, cluster_uuid=str(cluster.pk))
    tried = api.post(f"/snapshots/{row.pk}/prove/")
    assert tried.status_code == 202
    Operation.objects.all().delete()
    new = api.post(f"/snapshots/{row.pk}/restore/", {"name": "b"})
    assert new.status_code == 202, new.json()
    refused = api.post(f"/snapshots/{row.pk}/restore/", {"in_place": True})
    assert refused.status_code == 400
    assert list(refused.json()["errors"]) == ["confirm"]
    body = {"in_place": True, "confirm": "a"}
    warned = api.post(f"/snapshots/{row.pk}/restore/", body)
    assert (warned.status_code, warned.json()["code"]) == (400, "empties_cluster")
    body["accept"] = ["empties_cluster"]
    assert api.post(f"/snapshots/{row.pk}/restore/", body).status_code == 202
    undone = api.post("/clusters/a/undo-restore/", {"confirm": "a"})
    assert undone.json()["code"] == "nothing_to_undo"

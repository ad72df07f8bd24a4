"""Pages and REST routes of recovery drills."""

import json
from dataclasses import replace
from datetime import UTC, datetime

import pytest
from asgiref.sync import async_to_sync

from clusters.actions.backups import drill_export
from clusters.core.text import quote, with_details
from clusters.models import AuditEntry, Cluster, Destination, Operation
from tests.routes.client import RoleClient
from tests.support import builders
from tests.support.backups.drill_results import (
    FAULTY,
    PASSED,
    SEGMENT,
    finish,
    store_result,
)
from tests.support.backups.new_destinations import pass_destination_tests

JSON = "application/json"


@pytest.fixture
def cluster(db):
    Destination.objects.create(name="nas", where={"address": "/mnt/nas"})
    return builders.cluster_row("a")


@pytest.fixture
def api(admin_user):
    return RoleClient(admin_user).program


def export(client, **query):
    response = client.get("/api/v1/drills/export/", {"format": "jsonl", **query})

    async def collect():
        return b"".join([chunk async for chunk in response.streaming_content])

    return list(map(json.loads, async_to_sync(collect)().splitlines()))


@pytest.mark.parametrize(
    ("report", "text"),
    [
        (PASSED, "600 s (10 minutes), 1 revision"),
        (FAULTY, f"{SEGMENT} is missing"),
        (replace(PASSED, lacks=(quote("<b>"),)), "<div>&lt;b&gt;</div>"),
    ],
)
def test_every_page_has_the_same_report(admin_client, cluster, report, text):
    started = admin_client.post("/clusters/a/drill/", {"destination": "nas"})
    finish(operation := Operation.objects.get(), report)
    for url in (started.url, "/clusters/a/backups/"):
        page = admin_client.get(url).text
        assert text in page
        assert ("Copy the files again…" in page) is not report.passed
    url = f"/drills/{operation.pk}/"
    Operation.objects.all().delete()
    Destination.objects.all().delete()
    assert url in admin_client.get("/drills/?cluster=a").text
    assert text in admin_client.get(url).text


def test_rest_has_the_report_once_the_drill_has_ended(api, cluster):
    started = api.post("/api/v1/clusters/a/drill/", content_type=JSON)
    url = f"{started['Location']}drill/"
    assert api.get(url).json()["code"] == "no_such_drill"
    finish(Operation.objects.get(), FAULTY)
    report = api.get(url).json()
    assert (report["passed"], report["files"][0]["name"]) == (False, SEGMENT)
    assert api.get("/api/v1/clusters/a/drill/").json()["results"][0]["last"] == report
    assert export(api)[0]["files"] == report["files"]


def test_export_has_a_whole_year_of_a_deleted_cluster(api, monkeypatch):
    monkeypatch.setattr(drill_export, "BATCH", 2)
    days = ((2024, 12, 31), (2025, 1, 1), (2025, 6, 1), (2025, 12, 31), (2026, 1, 1))
    gone = Cluster(name="gone")
    ids = [
        store_result(gone, finished_at=datetime(*day, 23, 59, tzinfo=UTC)).pk
        for day in days
    ]
    rows = export(api, cluster="gone", since="2025-01-01", until="2025-12-31")
    assert [row["id"] for row in rows] == ids[3:0:-1]
    assert AuditEntry.objects.get(action="drill.export").new["cluster"] == "gone"
    following = api.get("/api/v1/drills/?limit=4").json()["next"]
    assert [row["id"] for row in api.get(following).json()["results"]] == ids[:1]


def test_limited_token_exports_no_namesake_and_no_details(admin_user, api, cluster):
    store_result(Cluster(name="a"))
    why = with_details(quote("public"), quote("zebra"))
    store_result(cluster, replace(FAULTY, why=why))
    assert [row["explanation"] for row in export(api)] == ["zebra", ""]
    limited = RoleClient(admin_user, clusters=["a"]).program
    assert [row["explanation"] for row in export(limited, cluster="a")] == ["public"]


def test_invalid_period_is_explained(admin_client):
    response = admin_client.get("/drills/?since=soon")
    assert (response.status_code, "Use a date" in response.text) == (422, True)


@pytest.mark.parametrize("choice", [{}, {"weekly_drill": True}])
def test_new_destination_is_drilled_only_on_request(
    admin_client, api, cluster, choice, monkeypatch
):
    pass_destination_tests(monkeypatch)
    builders.snapshot_row("a", size=5 << 20)
    assert "about 5.0 MB a week" in admin_client.get("/destinations/new/").text
    admin_client.post(
        "/destinations/new/", {"name": "b", "address": "/b", "encrypt": "no", **choice}
    )
    body = {"name": "c", "address": "/c", "encryption": False, **choice}
    added = api.post("/api/v1/destinations/", body, content_type=JSON).json()
    assert added["weekly_drill_bytes"] == 5 << 20
    weekly = {
        destination.name
        for destination in Destination.objects.all()
        if destination.has_weekly_drill
    }
    assert weekly == ({"b", "c"} if choice else set())


def test_schedule_is_changed_later(admin_client, api, cluster):
    url = "/destinations/nas/drill-schedule/"
    admin_client.post(url, {"weekly_drill": "yes"})
    assert api.get(f"/api/v1{url}").json()["weekly_drill"] is True
    api.put(f"/api/v1{url}", {"weekly_drill": False}, content_type=JSON)
    assert "Turn on weekly drills" in admin_client.get(url).text

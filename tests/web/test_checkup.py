"""The check-up on the Overview, in REST and on the command line."""

import io
import json

import pytest
from django.core.management import call_command
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.urls import resolve
from django.utils import timezone
from rest_framework.test import APIClient

from clusters.models import (
    CheckupDismissal,
    Cluster,
    Destination,
    Observation,
    Snapshot,
)
from clusters.queries.checkup.report import checkup_report
from tests.support import builders

API = "/api/v1/clusters/shop/"
PAGE = "/clusters/shop/"
OLD = "etcd 3.4 has received no fixes"


@pytest.fixture
def cluster(docker):
    row = builders.cluster_row(
        "shop", members=2, version="3.4.45", bind_address="10.0.0.5"
    )
    builders.record_observations(row)
    space = {"size": 20_480, "in_use": 16_384, "quota": 2 * 1024**3}
    Observation.keep("healthy", {"space": space}, cluster=row)
    return row


@pytest.fixture
def api(ann):
    rest = APIClient()
    rest.force_authenticate(ann)
    return rest


def items(response):
    assert response.status_code == 200, response.json()
    return {item["code"]: item for item in response.json()["items"]}


def run(*arguments):
    output = io.StringIO()
    call_command(*arguments, stdout=output)
    return output.getvalue()


@pytest.mark.parametrize(
    ("engine", "expected"),
    [
        ("27.5.1", {"no_tls": "warning", "no_authentication": "warning"}),
        ("28.0.0", {"no_authentication": "info"}),
    ],
)
def test_plain_loopback_is_a_warning_before_docker_28(
    api, admin_client, engine, expected
):
    host = builders.host_row(engine=f"Docker Engine {engine}, API 1.47")
    row = builders.cluster_row("shop", host=host)
    builders.record_observations(row)
    Observation.keep("healthy", {"authentication": False}, cluster=row)

    found = items(api.get(f"{API}checkup/"))

    exposure = {code: found[code] for code in found.keys() & {"no_tls", *expected}}
    assert {code: item["severity"] for code, item in exposure.items()} == expected
    assert ("older than 28 on docker" in str(exposure)) == ("no_tls" in expected)
    heading = "may be open to its" if "no_tls" in expected else "same machine and"
    assert heading in admin_client.get(PAGE).text


def test_rest_lists_items_with_their_fixes_and_what_was_not_checked(cluster, api):
    response = api.get(f"{API}checkup/")
    found = items(response)
    assert set(found) == {
        *("release_unsupported", "even_size", "no_tls", "no_offsite_backup"),
        "no_panel_archive",
    }
    assert found["even_size"]["commands"] == ["etcdpanel cluster resize shop 3"]
    assert all(resolve(item["link"]) for item in found.values())
    unchecked = {rule["code"] for rule in response.json()["unchecked"]}
    assert unchecked == {
        "no_compaction",
        "no_authentication",
        "host_disk_low",
        "backup_problem",
    }
    assert api.get(API).json()["warnings"] == []


def test_no_rule_passes_on_a_stale_health_check(cluster):
    codes = {"mixed_versions", "quota"}
    assert codes <= {rule.code for rule in checkup_report("shop").passed}
    Observation.expire("shop")
    reasons = {rule.code: rule.reason for rule in checkup_report("shop").unchecked}
    assert {reasons[c] for c in codes} == {"The last health check is out of date."}


def test_a_dismissed_item_returns_with_another_version(cluster, api):
    path = f"{API}checkup/release_unsupported/"
    item = items(api.post(f"{path}dismiss/"))["release_unsupported"]
    assert (item["is_dismissed"], item["dismissed_by"]) == (True, "ann")
    assert items(api.post(f"{path}dismiss/"))["release_unsupported"] == item
    assert not items(api.post(f"{path}restore/"))["release_unsupported"]["is_dismissed"]

    api.post(f"{path}dismiss/")
    Cluster.objects.update(version="3.5.30")
    builders.record_observations(Cluster.objects.get())
    assert not checkup_report("shop").item("release_unsupported").is_dismissed
    stale = api.post(f"{path}dismiss/", {"fingerprint": item["fingerprint"]}, "json")
    assert (stale.status_code, stale.json()["code"]) == (409, "stale_form")


@pytest.mark.parametrize("path", ["quota/dismiss/", "x/dismiss/", "x/restore/"])
def test_an_item_that_is_not_listed_is_refused(cluster, api, path):
    response = api.post(f"{API}checkup/{path}")
    assert response.status_code == 404
    assert response.json()["code"] == "no_such_checkup_item"
    assert not CheckupDismissal.objects.exists()


def test_dismissing_on_the_overview_also_hides_the_advisory(cluster, client, ann, api):
    client.force_login(ann)
    page = client.get(PAGE).content.decode()
    assert (page.count(OLD), page.count("1 reported above")) == (2, 1)
    path = f"{PAGE}checkup/release_unsupported/"
    page = client.post(f"{path}dismiss/", follow=True).content.decode()
    assert (page.count(OLD), page.count("Dismissed by ann")) == (1, 1)
    assert api.get(API).json()["marks"]
    assert client.post(f"{path}restore/", follow=True).content.decode().count(OLD) == 2


def test_the_panel_archive_is_reported_once_for_all_clusters(cluster, client, ann):
    def reported():
        pages = (client.get(path).content.decode() for path in (PAGE, "/destinations/"))
        return ["The panel itself has no recent backup" in page for page in pages]

    client.force_login(ann)
    assert reported() == [False, True]
    Destination.objects.create(
        name="nas",
        where={"address": "/nas"},
        approved_for_archives=True,
        archived_at=timezone.now(),
    )
    assert reported() == [False, False]
    assert "Panel archive" not in client.get(PAGE).content.decode()


def test_commands_show_dismiss_and_restore(cluster):
    assert "etcdpanel tls enable shop" in run("show_checkup", "shop")
    for item in json.loads(run("show_checkup", "shop", "--json"))["items"]:
        run("dismiss_checkup", "shop", item["code"])
    assert run("show_checkup", "shop", "--check").count("Dismissed by") == 5
    run("dismiss_checkup", "shop", "no_tls", "--restore")
    with pytest.raises(SystemExit, match="5"):
        run("show_checkup", "shop", "--check")


def test_only_a_verified_snapshot_on_another_disk_counts(cluster):
    def has_passed():
        return "no_offsite_backup" in {r.code for r in checkup_report("shop").passed}

    destination = Destination.objects.create(name="nas", where={"address": "/nas"})
    builders.snapshot_row("shop", hours=2)
    destination.copies.create(snapshot=builders.snapshot_row("shop", is_proven=False))
    assert not has_passed()
    destination.copies.create(snapshot=Snapshot.objects.exclude(proven_at=None).get())
    assert has_passed()
    Destination.objects.update(on_panel_disk=True)
    assert not has_passed()


def test_the_query_count_is_constant(cluster):
    def count(name):
        with CaptureQueriesContext(connection) as queries:
            checkup_report(name)
        return len(queries)

    large = builders.cluster_row("large", members=7, first_port=21_000)
    builders.record_observations(large)
    for hours in range(1, 5):
        builders.snapshot_row("large", hours=hours)
    assert Observation.objects.filter(member__cluster=large).count() == 7
    # Only a cluster that a spread could help, of 3 or more members, reads the hosts.
    small = builders.cluster_row("small", members=3, first_port=22_000)
    builders.record_observations(small)
    assert count("shop") <= count("small") == count("large") <= 10

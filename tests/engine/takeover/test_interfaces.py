"""The page, the REST route and the command that take a cluster over."""

import io

import pytest
from django.core.management import call_command

from clusters.models import Cluster
from clusters.web.clusters.tabs import TABS
from tests.engine.takeover.conftest import observe, start_new_panel
from tests.engine.takeover.test_former_panel import lose_cluster

REST, PAGE = "/api/v1/clusters/a/take-over/", "/clusters/a/take-over/"


@pytest.fixture
def new_panel(cluster, world):
    world.remove("a-etcd3")
    start_new_panel()


def test_rest(new_panel, admin_client):
    def post(path, **body):
        return admin_client.post(path, body, content_type="application/json")

    found = post(f"{REST}?dry_run=true").json()
    assert [member["name"] for member in found["members"]] == ["etcd1", "etcd2"]
    assert [error["code"] for error in found["errors"]["name"]] == ["host_missing"]
    assert post(REST, accept=["host_missing"]).status_code == 400
    assert post(REST, confirm="a").status_code == 400
    assert not Cluster.objects.exists()

    done = post(REST, confirm="a", accept=["host_missing"])

    assert (done.status_code, done["Location"]) == (201, "/api/v1/clusters/a/")


def test_page(new_panel, admin_client):
    assert PAGE in admin_client.get("/hosts/world/").content.decode()
    assert "etcd3" in admin_client.get(PAGE).content.decode()
    refused = admin_client.post(PAGE, {"confirm": "a"})
    assert "Tick the box" in refused.content.decode()
    assert not Cluster.objects.exists()

    done = admin_client.post(PAGE, {"confirm": "a", "accept": "host_missing"})

    assert done.url == "/clusters/a/"
    assert admin_client.get(done.url).status_code == 200
    assert "already manages" in admin_client.get(PAGE).content.decode()


def test_command(new_panel):
    def run(*arguments):
        output = io.StringIO()
        call_command(*arguments, stdout=output)
        return output.getvalue()

    assert "take-over-cluster" in run("show_host", "world").replace("_", "-")
    assert "host_missing: The member etcd3" in run(
        "take_over_cluster", "a", "--dry-run"
    )
    assert not Cluster.objects.exists()

    output = run("take_over_cluster", "a", "--confirm", "a", "--accept", "host_missing")

    assert output.endswith("This panel now manages a.\n")


def test_the_former_panels_pages(cluster, admin_client):
    lose_cluster()
    observe()

    assert "has taken this cluster over" in admin_client.get("/clusters/a/").text
    assert "only forgets it" in admin_client.get("/clusters/a/delete/").text
    assert admin_client.get("/api/v1/clusters/a/members/").status_code == 200
    for tab in (tab for tab in TABS if tab.path != "keys/"):
        assert admin_client.get(f"/clusters/a/{tab.path}").status_code == 200

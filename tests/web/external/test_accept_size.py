"""Every interface shows an external cluster's missing voters, and can accept that."""

import io

import pytest
from django.core.management import CommandError, call_command

from tests.support.builders import cluster_row
from tests.support.external.memberships import check_members

API = "/api/v1/clusters/pg/"


@pytest.fixture(autouse=True)
def _half_repaired(db):
    check_members("abc")
    check_members("aB", endpoints="abc")


def read_state(visitor):
    check_members("aB", endpoints="abc")
    found = visitor.client.get(API).json()
    return found["verdict"]["state"], found["size"], found["missing_voters"]


def test_the_page_names_the_missing_voters_and_accepts_the_size(visitor):
    assert "1 of 3" in visitor.get("/").root.text
    page = visitor.get("/clusters/pg/").root
    assert "1 of 3 serving" in page.id("quorum").text
    assert "only 1 of its 3 voters" in page.id("banner").text
    form = page.one("form", action="/clusters/pg/accept-size/")
    assert form.text == "Accept the size 1"
    for wrong in ("2", "x"):
        visitor.post("/clusters/pg/accept-size/", size=wrong)
        assert read_state(visitor) == ("degraded", 1, 2)
    visitor.post("/clusters/pg/accept-size/", size="1")
    assert read_state(visitor) == ("healthy", 1, 0)


def test_rest_accepts_only_the_size_that_an_external_cluster_has(visitor):
    def accept(path=API, **body):
        return visitor.client.post(f"{path}accept-size/", body, "application/json")

    cluster_row("a")
    assert accept("/api/v1/clusters/a/").json()["code"] == "cluster_not_external"
    assert accept(size=2).json()["code"] == "size_not_seen"
    assert accept(size="1").status_code in {400, 422}
    assert read_state(visitor) == ("degraded", 1, 2)
    assert accept(size=1).status_code == 200
    assert read_state(visitor) == ("healthy", 1, 0)


def test_the_check_and_the_metrics_fail_until_the_command_accepts(visitor):
    out = io.StringIO()
    with pytest.raises((CommandError, SystemExit)):
        call_command("list_clusters", "--check", stdout=out)
    row = " ".join(out.getvalue().splitlines()[1].split())
    assert row == "pg degraded 1/3 external The cluster has only 1 of its 3 voters."
    metrics = visitor.client.get("/metrics").content.decode()
    assert 'etcdpanel_cluster_members_expected{cluster="pg"} 3' in metrics
    assert 'etcdpanel_cluster_issue{cluster="pg",code="fewer_voters"} 1' in metrics
    call_command("accept_cluster_size", "pg", "--size=1", stdout=out)
    assert out.getvalue().endswith("The expected size of pg is now 1.\n")
    assert read_state(visitor) == ("healthy", 1, 0)

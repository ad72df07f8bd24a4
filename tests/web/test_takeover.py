"""Pages and REST while the panel makes no changes, and the ways to take over."""

from http import HTTPStatus

import pytest

from clusters.actions.takeover import mark_restored
from clusters.core.epochs import needs_active_panel
from clusters.models import AuditEntry, Host, Installation
from clusters.models.guards.panel_state import get_panel_state
from tests.routes.client import RoleClient
from tests.support import builders
from tests.web.audit.test_every_route import (  # noqa: F401 (fixtures)
    AUDITED,
    parameters,
    root,
    send,
)

# Logins and passwords are not actions.
ACCOUNT_ROUTES = ("accounts/",)
DONE = {"succeeded", "started"}


@pytest.mark.guarantee
def test_no_route_changes_a_host_cluster_or_destination(root, parameters):  # noqa: F811
    client, refused, problems = RoleClient(root), set(), {}
    for call in AUDITED:
        if call.route.startswith(ACCOUNT_ROUTES):
            continue
        result = send(client, call, parameters, first=mark_restored)
        done = [e.action for e in result.entries if e.outcome in DONE]
        if any(map(needs_active_panel, done)) or (result.has_written and not done):
            problems[str(call)] = f"it changed rows: {done}"
        for entry in (e for e in result.entries if e.code == "awaiting_takeover"):
            refused.add(entry.action.partition(".")[0])
            if call.is_for_programs and result.status != HTTPStatus.CONFLICT:
                problems[str(call)] = result.status

    assert not problems
    assert refused >= {
        *("cluster", "member", "host", "destination", "snapshot", "operation"),
        *("key", "etcd_auth", "certificate", "store", "discovery_token"),
    }


def test_every_page_leads_an_admin_to_the_takeover(admin_client):
    assert "/takeover/" not in admin_client.get("/hosts/").text
    mark_restored()
    for path in ("/", "/hosts/"):
        assert "restored from a backup" in admin_client.get(path).text
    assert "Take over</button>" in admin_client.get("/takeover/").text

    page = admin_client.post("/takeover/", follow=True).text

    assert f"epoch is {get_panel_state().epoch}." in page
    assert "Take over</button>" not in page
    assert "/takeover/" not in admin_client.get("/hosts/").text


def test_the_page_names_the_previous_panel_and_the_age_of_the_archive(admin_client):
    mark_restored()
    written = {"created_at": "2026-01-02T03:04:05+00:00"}
    AuditEntry.objects.create(action="panel.restore", new=written)

    page = admin_client.get("/takeover/").text

    assert "Stop the previous panel" in page
    assert "2026-01-02T03:04:05" in page


def test_an_unusable_host_is_pending_only_if_it_has_members(admin_client):
    builders.host_row("docker", usable=False)
    builders.cluster_row("shop", host=builders.host_row("m1", usable=False))
    mark_restored()

    hosts = admin_client.post("/api/v1/takeover/").json()["hosts"]

    assert [row["name"] for row in hosts if row["is_pending"]] == ["m1"]


def test_an_operator_is_told_to_ask_an_admin(client, ann):
    client.force_login(ann)
    mark_restored()

    assert "Only an admin can take over." in client.get("/takeover/").text
    assert client.post("/takeover/").status_code == HTTPStatus.FORBIDDEN
    assert get_panel_state().awaits_takeover


def test_rest_names_the_host_with_the_higher_epoch_and_the_next_step(admin_client):
    Installation.objects.filter(pk=Installation.get_id()).update(seen_epoch=7)
    Host.objects.create(name="m1", kind="process", epoch=7)

    refusal = admin_client.delete("/api/v1/hosts/m1/")
    before = admin_client.get("/api/v1/takeover/").json()
    after = admin_client.post("/api/v1/takeover/").json()

    assert (refusal.status_code, refusal.json()["code"]) == (409, "panel_superseded")
    assert "etcdpanel panel take-over" in refusal.text
    assert (before["status"], after["status"]) == ("superseded", "active")
    assert [row["name"] for row in before["hosts"] if row["is_higher"]] == ["m1"]
    assert "m1" in [row["name"] for row in after["hosts"] if row["is_pending"]]

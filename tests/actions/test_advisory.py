"""Every interface reports an advisory warning, and stops at any other."""

import io
import json
from dataclasses import replace

import pytest
from django.core.management import call_command

from clusters import actions
from clusters.api.schema import get_openapi_schema
from clusters.core.errors import Problem
from clusters.core.provisioning import builder
from clusters.core.text import say
from clusters.models import Cluster, Operation
from clusters.models.operation import Via
from clusters.queries.members import replace as replacement
from clusters.queries.provisioning import previews
from tests.api.conftest import ApiClient, usable_host
from tests.support import builders

pytestmark = pytest.mark.quick

WARNING = Problem(
    field="accept",
    code="risky",
    text=say("Try again."),
    can_accept=True,
    is_advisory=True,
)
REPORTED = [{"code": "risky", "message": "Try again."}]
REPLACE = "/clusters/shop/members/etcd2/replace/"


def add_warning(monkeypatch, module, rules, warning=WARNING):
    original = getattr(module, rules)
    monkeypatch.setattr(module, rules, lambda *a, **k: (*original(*a, **k), warning))


@pytest.fixture(autouse=True)
def _risky_replacement(db, monkeypatch):
    monkeypatch.setenv("LC_ALL", "C")
    row = builders.cluster_row("shop", host=usable_host("local"))
    builders.record_observations(row, lost=["etcd2"])
    add_warning(monkeypatch, replacement, "replace_problems")


@pytest.fixture
def api(admin_user):
    return ApiClient(actions.create_token(admin_user.username, "test"))


def logged():
    lines = Operation.objects.latest("created_at").events.filter(level="warn")
    return [(line.code, line.data["code"]) for line in lines]


def run(*arguments):
    out, err = io.StringIO(), io.StringIO()
    call_command(*arguments, stdout=out, stderr=err)
    return out.getvalue(), err.getvalue()


def test_rest_proceeds_and_repeats_the_warning_for_the_same_key(api):
    for _ in range(2):
        response = api.post(REPLACE, {}, Idempotency_Key="k")

        assert (response.status_code, response.json()["warnings"]) == (202, REPORTED)
        assert response.headers["X-Warning-Codes"] == "risky"
    assert logged() == [("advisory_warning", "risky")]
    assert "X-Warning-Codes" not in api.get("/clusters/").headers


def test_rest_dry_run_has_it_among_the_warnings_and_not_the_errors(api):
    plan = api.post(f"{REPLACE}?dry_run=true").json()

    assert (plan["errors"], plan["warnings"]) == ({}, REPORTED)
    assert plan["steps"]


def test_other_warnings_stop_rest(api, monkeypatch):
    required = replace(WARNING, code="required", is_advisory=False)
    add_warning(monkeypatch, replacement, "replace_problems", required)

    refused = api.post(REPLACE).json()

    assert [each["code"] for each in refused["errors"]["accept"]] == ["required"]
    assert refused["warnings"] == REPORTED


def test_create_and_its_dry_run_report_it(api, monkeypatch):
    for module in (builder, previews):
        add_warning(monkeypatch, module, "request_problems")

    body = {"name": "stock", "version": "3.6.17", "hosts": ["local"]}
    body["options"] = {"auto_compaction_retention": "1h"}  # or it has a second warning
    plan = api.post("/clusters/?dry_run=true", body).json()
    created = api.post("/clusters/", body).json()

    assert plan["warnings"] == [{"code": "risky", "text": "Try again.", "source": ""}]
    assert created["warnings"] == REPORTED


@pytest.mark.parametrize("flags", [(), ("--dry-run",)])
def test_command_prints_it_on_standard_error(flags):
    out, err = run("replace_member", "shop", "etcd2", *flags)

    assert err == "Warning (risky): Try again.\n"
    assert "risky" not in out
    assert Operation.objects.exists() == (not flags)


@pytest.mark.parametrize("flags", [(), ("--dry-run",)])
def test_command_adds_it_to_json(flags):
    out, err = run("replace_member", "shop", "etcd2", "--json", *flags)

    found = json.loads(out)
    assert (found["warnings"], found.get("problems", []), err) == (REPORTED, [], "")


@pytest.mark.parametrize("via", Via)
def test_python_caller_proceeds_whichever_interface_it_names(via):
    actions.replace_member(actions.Actor(user=None, via=via), "shop", "etcd2")

    assert logged() == [("advisory_warning", "risky")]


def test_page_shows_it_without_a_checkbox_and_proceeds(admin_client):
    page = admin_client.get(REPLACE).text
    assert 'data-advisory="risky"' in page
    assert 'value="risky"' not in page

    assert admin_client.post(REPLACE).status_code == 302
    assert logged() == [("advisory_warning", "risky")]


def test_other_warnings_stop_the_page_until_they_are_accepted(
    admin_client, monkeypatch
):
    required = replace(WARNING, code="required", is_advisory=False)
    add_warning(monkeypatch, replacement, "replace_problems", required)

    refused = admin_client.post(REPLACE)
    assert refused.status_code == 422
    assert 'name="accept" value="required"' in refused.text
    assert not Operation.objects.exists()

    assert admin_client.post(REPLACE, {"accept": "required"}).status_code == 302


def test_admin_site_shows_it_and_proceeds(admin_client):
    shop = Cluster.objects.get()
    chosen = {"action": "replace_lost", "_selected_action": shop.pk}

    page = admin_client.post("/admin/clusters/cluster/", chosen, follow=True)

    assert "Try again." in page.text
    assert logged() == [("advisory_warning", "risky")]


def test_page_retries_what_a_program_requested(api, admin_client):
    first = api.post(REPLACE).json()["operation"]
    Operation.objects.update(state="failed")

    admin_client.post(f"/operations/{first}/retry/")

    assert Operation.objects.count() == 2
    assert logged() == [("advisory_warning", "risky")]


def test_schema_describes_the_list_and_the_header():
    schema = get_openapi_schema()
    accepted = schema["components"]["schemas"]["AcceptedAnswer"]
    removed = schema["paths"]["/api/v1/hosts/{name}/"]["delete"]["responses"]["204"]

    assert accepted["properties"]["warnings"]["items"]["$ref"].endswith(
        "AdvisoryAnswer"
    )
    assert "warnings" not in accepted["required"]
    assert "X-Warning-Codes" in removed["headers"]

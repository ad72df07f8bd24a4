"""The OpenAPI schema and API docs are valid, complete and accurate."""

import dataclasses
import html
import json
import re
from importlib.resources import files
from pathlib import Path

import jsonschema_rs
import pytest
from django.core.management import call_command
from django.test import Client
from django.urls import get_resolver, resolve

from clusters.api.requests import clusters as cluster_bodies
from clusters.api.requests import discovery as discovery_bodies
from clusters.api.responses import (
    clusters,
    discovery,
    hosts,
    import_export,
    operations,
    plans,
)
from clusters.api.schema import get_openapi_schema
from clusters.api.views.not_found import NotFoundView
from clusters.core.discovery_config import StoreAccess
from clusters.core.provisioning.defaults import new_cluster_request
from clusters.core.request import ClusterRequest, DiscoveryRequest, StoreRequest
from clusters.queries import cluster_rows as row_views
from clusters.queries.clusters import detail as cluster_views
from clusters.queries.compose import import_preview as import_views
from clusters.queries.discovery import modes as mode_views
from clusters.queries.discovery import stores as store_views
from clusters.queries.discovery import tokens as token_views
from clusters.queries.health import recommended_actions
from clusters.queries.hosts import detail as host_details
from clusters.queries.hosts import status as host_views
from clusters.queries.members import rows as member_views
from clusters.queries.operations import progress as operation_views
from clusters.queries.provisioning import checks as check_views
from clusters.queries.provisioning import previews

DOCS = Path(__file__).parents[2] / "docs/reference/api.md"


def test_schema_is_valid(tmp_path):
    """`--validate` uses the same specification, with a validator that takes seconds."""
    file = tmp_path / "openapi.json"
    specification = files("drf_spectacular.validation") / "openapi_3_1_schema.json"

    call_command("spectacular", "--fail-on-warn", format="openapi-json", file=str(file))

    schema = json.loads(file.read_bytes())
    assert schema["openapi"] == "3.1.0"
    jsonschema_rs.validate(json.loads(specification.read_bytes()), schema)


def test_every_url_is_in_the_schema():
    described = {re.sub(r"{\w+}", "<>", path) for path in get_openapi_schema()["paths"]}
    patterns = next(
        each.url_patterns
        for each in get_resolver().url_patterns
        if str(each.pattern) == "api/v1/"
    )
    addresses = {
        "/api/v1/" + re.sub(r"<.*?>", "<>", str(each.pattern))
        for each in patterns
        if each.name not in (None, "schema", "docs")
    }

    assert described == addresses


@pytest.mark.parametrize(
    ("answer", "view", "kept_back"),
    [
        (clusters.ClusterRowAnswer, row_views.ClusterRow, ()),
        (clusters.ClusterAnswer, cluster_views.ClusterPage, ()),
        (clusters.VerdictAnswer, row_views.HealthSummaryView, ()),
        (clusters.NextActAnswer, recommended_actions.RecommendedActionView, ()),
        (clusters.MarkAnswer, row_views.AdvisoryView, ()),
        (clusters.MemberAnswer, member_views.MemberRow, ()),
        (operations.OperationRowAnswer, operation_views.OperationRow, ()),
        (operations.OperationAnswer, operation_views.OperationProgress, ()),
        (operations.StepAnswer, operation_views.StepLine, ()),
        (operations.LineAnswer, operation_views.EventLine, ()),
        (plans.PlanAnswer, previews.PlanPreview, ("spec", "is_on_own_machine")),
        (plans.PlannedMemberAnswer, previews.PlannedMember, ()),
        (plans.PlannedStepAnswer, previews.PlannedStep, ()),
        (plans.CheckAnswer, check_views.CheckView, ()),
        (plans.CheckLineAnswer, check_views.CheckLine, ()),
        (hosts.HostAnswer, host_views.HostView, ()),
        (hosts.HostDetailAnswer, host_details.HostPage, ("settings",)),
        (hosts.HostMemberAnswer, host_details.HostMember, ()),
        (discovery.StoreRowAnswer, store_views.StoreRow, ()),
        (discovery.StoreAnswer, store_views.StorePage, ()),
        (discovery.TokenAnswer, token_views.TokenRow, ()),
        (discovery.RegistrationAnswer, token_views.RegistrationRow, ()),
        (clusters.MeetingAnswer, cluster_views.DiscoveryView, ()),
        (clusters.ContainerAccessAnswer, cluster_views.ContainerAccess, ()),
        (
            import_export.ImportAnswer,
            import_views.ImportView,
            ("request", "problems", "needed", "offers_other_flags"),
        ),
        (import_export.ImportLineAnswer, import_views.ImportLine, ()),
        (discovery.GridCellAnswer, mode_views.GridCell, ()),
    ],
)
def test_response_serializer_has_every_field_of_its_view(answer, view, kept_back):
    shown = {field.source or name for name, field in answer().fields.items()}

    assert shown == {f.name for f in dataclasses.fields(view)} - set(kept_back)


def test_create_body_has_every_cluster_request_field():
    fields = {field.name for field in dataclasses.fields(ClusterRequest)}

    # Stores, clones and restores from a snapshot have their own endpoints.
    assert set(cluster_bodies.CreateBody().fields) == fields - {
        "serves",
        "volume",
        "snapshot",
        "clone",
        "point",
        "preferred_ports",
        "wants_auth",
        "root_password",
        "raise_revision",
        "keeps_cas",
    }


def test_discovery_bodies_have_every_request_field():
    fields = {field.name for field in dataclasses.fields(DiscoveryRequest)}
    assert set(discovery_bodies.DiscoveryBody().fields) == fields

    fields = {field.name for field in dataclasses.fields(StoreRequest)}
    fields |= {field.name for field in dataclasses.fields(StoreAccess)}
    assert set(discovery_bodies.StoreBody().fields) == fields - {"access"}


def test_body_defaults_match_request_defaults():
    body = cluster_bodies.CreateBody(data={"name": "a"})
    assert body.is_valid()

    assert body.as_request() == new_cluster_request(name="a")

    store = discovery_bodies.StoreBody(data={"name": "a"})
    assert store.is_valid()

    assert store.as_request() == StoreRequest(name="a")


# These need an answer from etcd, or apply only to managed or to external clusters.
READS_THAT_CONFLICT = {
    "/api/v1/clusters/{name}/disconnect/",
    "/api/v1/clusters/{name}/auth/",
    "/api/v1/clusters/{name}/auth/changes/",
    "/api/v1/clusters/{name}/auth/roles/",
    "/api/v1/clusters/{name}/auth/roles/{role}/",
    "/api/v1/clusters/{name}/auth/users/",
    "/api/v1/clusters/{name}/auth/users/{user}/",
    "/api/v1/clusters/{name}/ca/",
    "/api/v1/clusters/{name}/certificates/",
    "/api/v1/clusters/{name}/certificates/{serial}/",
    "/api/v1/clusters/{name}/credentials/",
    "/api/v1/clusters/{name}/export/",
    "/api/v1/clusters/{name}/keys/",
    "/api/v1/clusters/{name}/keys/count/",
    "/api/v1/clusters/{name}/keys/deletes/",
    "/api/v1/clusters/{name}/keys/diff/",
    "/api/v1/clusters/{name}/keys/export/",
    "/api/v1/clusters/{name}/keys/history/",
    "/api/v1/clusters/{name}/keys/leases/",
    "/api/v1/clusters/{name}/keys/space/",
    "/api/v1/clusters/{name}/keys/value/",
    "/api/v1/clusters/{name}/keys/watch/",
    "/api/v1/clusters/{name}/login/",
    "/api/v1/clusters/{name}/logs/",
    "/api/v1/clusters/{name}/maintenance/",
    "/api/v1/clusters/{name}/member-certificates/",
    "/api/v1/clusters/{name}/migration/late-writes/",
    "/api/v1/clusters/{name}/migration/late-writes/conflict/",
    "/api/v1/clusters/{name}/snapshots/{snapshot_id}/comparison/",
    "/api/v1/clusters/{name}/snapshots/{snapshot_id}/diff/",
    "/api/v1/clusters/{name}/example/",
    "/api/v1/clusters/{name}/repair-commands/",
    "/api/v1/snapshots/{snapshot_id}/restore-commands/",
}


def test_every_operation_documents_its_error_responses():
    for path, calls in get_openapi_schema()["paths"].items():
        for method, call in calls.items():
            answers = call["responses"]
            assert {"400", "401", "406", "500", "503"} <= answers.keys(), path
            assert ("404" in answers) == ("{" in path), path
            can_conflict = method != "get" or path in READS_THAT_CONFLICT
            assert ("409" in answers) == can_conflict, path
            for status, answer in answers.items():
                if int(status) >= 400:
                    assert answer["content"].keys() == {error_media_type(path)}


def error_media_type(path):
    """Return the error media type; `/new` uses plain text, like the public service."""
    is_drop_in = path == "/api/v1/discovery/new"
    return "text/plain" if is_drop_in else "application/problem+json"


def test_schema_is_served_as_json_and_yaml(api):
    as_json = api.get("/schema/")
    assert as_json.json()["openapi"] == "3.1.0"

    as_yaml = api.get("/schema/", Accept="application/yaml")
    assert as_yaml.content.startswith(b"openapi: 3.1.0")


def test_docs_page_lists_all_paths_and_schemas(user):
    client = Client()
    client.force_login(user)

    answer = client.get("/api/v1/docs/", headers={"Accept": "text/html"})

    page = answer.content.decode().replace("<wbr>", "")
    assert answer.status_code == 200
    for path in get_openapi_schema()["paths"]:
        assert path in page
    for name in get_openapi_schema()["components"]["schemas"]:
        assert f'id="shape-{name}"' in page
    assert "cluster_token" in page
    anchors = set(re.findall(r'href="#([^"]+)"', page))
    assert anchors <= set(re.findall(r'id="([^"]+)"', page))
    assert "style=" not in page


def test_docs_page_shows_a_valid_create_body_and_links_to_the_tokens(api, host):
    page = api.get("/docs/").text
    example = re.search(r'(?s)id="create_cluster".*?<pre><code>(.*?)</code>', page)[1]

    response = api.post("/clusters/", html.unescape(example))

    assert response.status_code == 202
    assert "warnings" not in response.json()
    assert 'href="/account/#api-tokens"' in page


def test_every_array_has_items_as_client_generators_require():
    def check(node):
        if isinstance(node.get("type"), str | list) and "array" in node["type"]:
            assert "items" in node, node

    json.loads(json.dumps(get_openapi_schema(), default=str), object_hook=check)


def test_docs_page_redirects_anonymous_users_to_login(db):
    answer = Client().get("/api/v1/docs/", headers={"Accept": "text/html"})

    assert answer.status_code == 302
    assert answer.headers["Location"] == "/accounts/login/?next=/api/v1/docs/"


def test_api_guide_mentions_only_existing_urls():
    guide = DOCS.read_text(encoding="utf-8")
    paths = set(re.findall(r"(?:/api/v1|\$API)(/[\w{}$/-]+)", guide))

    assert len(paths) > 5
    for path in paths:
        some_id = "00000000-0000-4000-8000-000000000000"
        real = path.replace("{name}", "shop").replace("$ID", some_id)
        view = resolve(f"/api/v1{real}").func.view_class
        assert view is not NotFoundView, path

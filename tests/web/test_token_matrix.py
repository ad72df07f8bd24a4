"""The role matrix for limited API tokens, which here belong to an admin.

A route that is not below one cluster's object fails until it has a row in `REACH`.
"""

import json
from enum import Enum, auto
from http import HTTPStatus

import pytest
from asgiref.sync import async_to_sync
from django.core.cache import cache
from django.test import Client
from rest_framework import exceptions

from clusters import actions
from clusters.api.base import ApiView
from clusters.core.old_names import OLD_ROUTES
from tests.limited_tokens import OTHER, OWN, store_cluster
from tests.web.test_role_matrix import (
    ANONYMOUS,
    MATRIX,
    ROUTES,
    VIEWER,
    RoleClient,
    dump_rows,
    is_for_programs,
    is_refused,
    probes,
    rest_route,
)


class Reach(Enum):
    """What a token that is limited to clusters gets."""

    REFUSED = auto()  # 403
    TARGET = auto()  # 404 unless the object in the URL belongs to its clusters
    FILTERED = auto()  # nothing of other clusters
    CHECKED = auto()  # the body decides; tested with silences and with commands


REFUSED, TARGET, FILTERED, CHECKED = Reach

# The longest prefix applies. A prefix without a parameter matches only itself, unless
# it ends in `*`.
REACH = {
    "api/v1/clusters/": {"get": FILTERED, "post": REFUSED},
    "api/v1/clusters/import/": REFUSED,
    "api/v1/clusters/<str:name>/": TARGET,
    "api/v1/clusters/<str:name>/take-over/": REFUSED,
    "api/v1/external-clusters/": REFUSED,
    "api/v1/operations/": FILTERED,
    "api/v1/operations/<uuid:operation_id>/": TARGET,
    "api/v1/snapshots/": {"get": FILTERED, "post": REFUSED},
    "api/v1/snapshots/<uuid:snapshot_id>/": TARGET,
    "api/v1/alerts/": FILTERED,
    "api/v1/alerts/<uuid:alert_id>/": TARGET,
    "api/v1/alert-rules/*": {"get": FILTERED, "patch": REFUSED, "post": REFUSED},
    "api/v1/silences/": {"get": FILTERED, "post": CHECKED},
    "api/v1/silences/<uuid:silence_id>/": TARGET,
    "api/v1/apply/": CHECKED,
    "api/v1/apply/schema/": FILTERED,
    "api/v1/upgrades/": CHECKED,
    "api/v1/rollouts/": FILTERED,
    "api/v1/rollouts/<uuid:rollout_id>/": CHECKED,
    "api/v1/maintenance-window/": {"get": FILTERED, "put": REFUSED, "delete": REFUSED},
    "api/v1/audit/*": FILTERED,
    "api/v1/me/": FILTERED,
    "api/v1/users/*": REFUSED,
    "api/v1/api-tokens/*": REFUSED,
    "api/v1/commands/*": {"get": FILTERED, "post": CHECKED},
    "api/v1/checks/*": REFUSED,
    "api/v1/channels/*": REFUSED,
    "api/v1/heartbeat/*": REFUSED,
    "api/v1/destinations/*": REFUSED,
    "api/v1/hosts/*": REFUSED,
    "api/v1/ssh-key/": REFUSED,
    "api/v1/takeover/": REFUSED,
    "api/v1/discovery/*": REFUSED,
    "new": REFUSED,
    "new/": REFUSED,
    "metrics": FILTERED,
    "api/v1/prometheus/targets/": FILTERED,
    "api/v1/schema/": FILTERED,
    "api/v1/docs/": FILTERED,
    "api/v1/^": CHECKED,
}
# A viewer may manage their own tokens, but a read-only token may not.
TOKEN_ROUTES = ("api/v1/api-tokens/", "api/v1/api-tokens/<str:key>/")

CURRENT_ROUTES = {
    rest_route(old): rest_route(new.path) for old, new in OLD_ROUTES.items()
}
API_ROUTES = [route for route in ROUTES if is_for_programs(f"/{route}")]
NOT_FOUND_CODES = {
    f"no_such_{kind}"
    for kind in ("cluster", "operation", "snapshot", "alert", "silence")
}


def find_reach(route, method):
    route = CURRENT_ROUTES.get(route, route)
    matching = [
        prefix
        for prefix in REACH
        if route == prefix
        or (prefix.endswith(("*", ">/")) and route.startswith(prefix.rstrip("*")))
    ]
    assert matching, f"{route} has no row in REACH"
    reach = REACH[max(matching, key=len)]
    return reach[method] if isinstance(reach, dict) else reach


def calls(*reaches):
    """Return (method, route, probe) for each API call with one of these rules."""
    return [
        (method, route, probe)
        for route in API_ROUTES
        for method, probe in probes(route)
        if find_reach(route, method) in reaches
    ]


@pytest.fixture
def admin(db, django_user_model):
    cache.clear()
    return django_user_model.objects.create_superuser("root")


@pytest.fixture
def own(admin):
    return store_cluster(OWN, 20_000)


@pytest.fixture
def other(own):
    return store_cluster(OTHER, 21_000)


@pytest.fixture(params=[False, True], ids=["operator", "read-only"])
def limited(request, admin, other):
    return RoleClient(admin, clusters=[OWN], read_only=request.param)


async def read_body(response):
    if not response.streaming:
        return response.text
    return b"".join([chunk async for chunk in response]).decode()


def read_code(response):
    is_problem = response.headers.get("Content-Type") == "application/problem+json"
    return response.json()["code"] if is_problem else ""


def test_every_route_for_tokens_has_a_rule():
    assert len(calls(*Reach)) == sum(len(MATRIX[route]) for route in API_ROUTES)


def test_read_only_token_has_exactly_a_viewers_rights(admin):
    client = RoleClient(admin, read_only=True)
    for method, route, probe in calls(*Reach):
        cache.clear()  # the rate limit
        response = client.send(method, route, probe)
        is_allowed = probe.least <= VIEWER and not route.startswith(TOKEN_ROUTES)
        assert is_refused(response) != is_allowed, (method, route, response.content)


def test_read_only_token_changes_nothing(admin, own):
    client, before = RoleClient(admin, read_only=True), dump_rows()
    for method, route, probe in calls(*Reach):
        cache.clear()
        if probe.least > VIEWER:
            response = client.send(method, route, probe, own.url_parameters)
            assert response.status_code in {403, 409}, (method, route)
    assert dump_rows() == before


def test_routes_of_the_whole_panel_are_refused(limited, own):
    for method, route, probe in calls(REFUSED):
        response = limited.send(method, route, probe, own.url_parameters)
        assert response.status_code == HTTPStatus.FORBIDDEN, (method, route)
        assert b"limited to certain clusters" in response.content, (method, route)


def test_objects_of_another_cluster_are_not_found(admin, other):
    client, before = RoleClient(admin, clusters=[OWN]), dump_rows()
    for method, route, probe in calls(TARGET):
        response = client.send(method, route, probe, other.url_parameters)
        assert response.status_code == HTTPStatus.NOT_FOUND, (method, route)
        assert read_code(response) in NOT_FOUND_CODES, (method, route)
    assert dump_rows() == before


def test_a_snapshot_of_another_cluster_is_not_found_below_its_own(admin, own, other):
    client = RoleClient(admin, clusters=[OWN])
    parameters = own.url_parameters | {"snapshot_id": other.snapshot.pk}
    paired = [call for call in calls(TARGET) if "name>/snapshots/<" in call[1]]
    assert paired
    for method, route, probe in paired:
        response = client.send(method, route, probe, parameters)
        assert read_code(response) == "no_such_snapshot", (method, route)


def test_a_new_cluster_with_the_name_of_a_deleted_one_is_not_found(admin, own):
    client = RoleClient(admin, clusters=[OWN])
    former = own.url_parameters
    own.cluster.delete()
    own.snapshot.delete()  # the builder would reuse its key
    new = store_cluster(OWN, 22_000)
    assert client.program.get("/api/v1/audit/").json()["results"] == []
    for parameters in (former, new.url_parameters):
        for method, route, probe in calls(TARGET):
            response = client.send(method, route, probe, parameters)
            assert read_code(response) in NOT_FOUND_CODES, (method, route)
    for name in ("clusters", "operations", "snapshots", "alerts", "silences"):
        assert client.program.get(f"/api/v1/{name}/").json()["results"] == []


def test_objects_of_its_own_cluster_are_admitted(limited, own, monkeypatch):
    """Each request stops after the permission check: many would wait for a worker."""

    def stop(view, request):
        raise exceptions.APIException(code="admitted")

    monkeypatch.setattr(ApiView, "check_throttles", stop)
    monkeypatch.setattr("clusters.api.errors.log.error", lambda *_, **__: None)
    limited.program.raise_request_exception = False
    for method, route, probe in calls(TARGET):
        response = limited.send(method, route, probe, own.url_parameters)
        assert read_code(response) == "admitted", (method, route)


def test_lists_have_nothing_of_another_cluster(limited, other):
    hidden = [str(value) for value in other.url_parameters.values()]
    for method, route, probe in calls(FILTERED):
        response = limited.send(method, route, probe)
        assert response.status_code == HTTPStatus.OK, route
        body = async_to_sync(read_body)(response)
        assert [text for text in hidden if text in body] == [], route


@pytest.mark.parametrize(
    "name", ["clusters", "operations", "snapshots", "alerts", "silences", "audit"]
)
def test_lists_filter_before_paging(admin, other, name):
    """Each token gets its row on the first page, whichever comes first."""
    for cluster in (OWN, OTHER):
        client = RoleClient(admin, clusters=[cluster]).program
        page = client.get(f"/api/v1/{name}/?limit=1").json()
        assert f'"{cluster}"' in json.dumps(page["results"])
        assert page["next"] is None


def test_event_stream_is_only_for_its_own_clusters(limited, own, other):
    headers = {"Accept": "text/event-stream"}
    statuses = [
        limited.program.head(
            f"/api/v1/operations/{objects.operation.pk}/events/", headers=headers
        ).status_code
        for objects in (own, other)
    ]
    assert statuses == [200, 404]


def test_log_stream_is_only_for_its_own_clusters_and_not_read_only(admin, other):
    def open_stream(name, **limits):
        client = RoleClient(admin, clusters=[OWN], **limits).program
        path = f"/api/v1/clusters/{name}/logs/"
        return client.head(path, headers={"Accept": "text/event-stream"}).status_code

    assert open_stream(OWN) == HTTPStatus.OK
    assert open_stream(OTHER) == HTTPStatus.NOT_FOUND
    assert open_stream(OWN, read_only=True) == HTTPStatus.FORBIDDEN


def test_key_watch_is_only_for_its_own_clusters(admin, other):
    def open_stream(name, query="", **limits):
        client = RoleClient(admin, clusters=[OWN], **limits).program
        path = f"/api/v1/clusters/{name}/keys/watch/{query}"
        return client.head(path, headers={"Accept": "text/event-stream"}).status_code

    assert open_stream(OWN, "?values=true") == HTTPStatus.OK
    assert open_stream(OTHER) == HTTPStatus.NOT_FOUND
    assert open_stream(OWN, read_only=True) == HTTPStatus.OK
    assert open_stream(OWN, "?values=true", read_only=True) == HTTPStatus.FORBIDDEN


def test_a_token_opens_no_page(admin):
    """Pages apply no limits, so they must not accept tokens."""
    client = RoleClient()
    token = actions.create_token(admin.username, "pages")
    client.browser = Client(headers={"Authorization": f"Bearer {token}"})
    assert "login" in client.browser.get("/admin/").headers["Location"]
    for route in set(ROUTES) - set(API_ROUTES):
        for method, probe in probes(route):
            if probe.least > ANONYMOUS:
                assert is_refused(client.send(method, route, probe)), (method, route)

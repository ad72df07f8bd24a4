"""API errors share one problem+json format and leak no internals."""

import json

import pytest
from django.contrib.sessions.backends.db import SessionStore
from django.db import InterfaceError, OperationalError
from django.test import Client

from clusters import queries
from clusters.api import throttles

PROBLEM_FIELDS = {
    "type",
    "title",
    "status",
    "code",
    "detail",
    "advice",
    "errors",
    "request_id",
}


def assert_problem(response, status, code):
    """Assert the complete problem format and return the response body."""
    body = response.json()
    assert response.status_code == status
    assert response.headers["Content-Type"] == "application/problem+json"
    assert body.keys() >= PROBLEM_FIELDS
    assert (body["status"], body["code"]) == (status, code)
    assert body["type"] == f"urn:etcdpanel:problem:{code}"
    assert body["detail"]
    assert body["request_id"] == response.headers["X-Request-ID"]
    return body


def test_unauthenticated_request_returns_401(db):
    for path in ("/clusters/", "/schema/", "/nowhere", "/operations/7/"):
        response = Client().get(f"/api/v1{path}")
        assert_problem(response, 401, "not_authenticated")
        assert response.headers["WWW-Authenticate"] == "Bearer"


@pytest.mark.parametrize(
    "path", ["/nowhere/", "/clusters", "/", "/clusters/a/b/", "/clusters/a%0Ab/c/"]
)
def test_unknown_url_returns_a_404_problem(api, path):
    assert_problem(api.get(path), 404, "not_found")
    assert_problem(api.post(path, {}), 404, "not_found")


@pytest.mark.parametrize("method", ["PUT", "DELETE", "OPTIONS", "TRACE"])
def test_unsupported_method_lists_the_allowed_ones(api, method):
    response = api.send(method, "/clusters/")

    assert_problem(response, 405, "method_not_allowed")
    assert response.headers["Allow"] == "GET, HEAD, POST"


def test_unsupported_accept_header_returns_406(api):
    assert_problem(api.get("/clusters/", Accept="text/html"), 406, "not_acceptable")


def test_errors_are_json_for_any_accept_header(api):
    path = "/operations/00000000-0000-0000-0000-000000000001/events/"

    response = api.get(path, Accept="text/event-stream")

    assert_problem(response, 404, "no_such_operation")


@pytest.mark.parametrize("kind", ["text/plain", "application/x-www-form-urlencoded"])
def test_non_json_body_returns_415(api, kind):
    response = api.client.post("/api/v1/clusters/", data="name=a", content_type=kind)

    assert_problem(response, 415, "unsupported_media_type")


@pytest.mark.parametrize(
    "body",
    [
        "{",
        "{'name': 1}",
        '{"name": NaN}',
        b"\xff\xfe",
        "[" * 100_000,
        '{"size": ' + "9" * 10_000 + "}",
    ],
)
def test_malformed_json_returns_a_parse_error(api, body):
    assert_problem(api.post("/clusters/", body), 400, "parse_error")


@pytest.mark.parametrize("body", ["[]", "7", '"a"', "null", "true"])
def test_non_object_body_is_rejected(api, body):
    found = assert_problem(api.post("/clusters/", body), 400, "invalid")

    assert list(found["errors"]) == ["body"]


def test_oversized_body_returns_413(api):
    body = json.dumps({"name": "a" * 1024 * 1024})

    response = api.post("/clusters/", body)

    assert_problem(response, 413, "body_too_large")
    assert response.json()["title"] == "Request Entity Too Large"


def test_echoed_input_is_truncated(api):
    body = {f"{'x' * 5000}{n}": n for n in range(100)}

    response = api.post("/clusters/", body)

    assert_problem(response, 400, "invalid")
    assert len(response.content) < 20_000


def test_valid_request_id_is_kept(api):
    response = api.get("/clusters/x_/", X_Request_ID="abc-1.2_3")

    assert assert_problem(response, 404, "no_such_cluster")["request_id"] == "abc-1.2_3"


@pytest.mark.parametrize("given", ["a b", "x" * 65, "<b>", "é", ""])
def test_invalid_request_id_is_replaced(api, given):
    response = api.get("/clusters/", X_Request_ID=given)

    assert response.headers["X-Request-ID"] != given
    assert len(response.headers["X-Request-ID"]) == 32


def test_a_query_with_too_many_parameters_is_invalid(api):
    assert_problem(api.get("/clusters/?" + "a=1&" * 1001), 400, "invalid")


def test_internal_error_reveals_only_the_request_id(api, monkeypatch, caplog):
    def broken(**_):
        raise RuntimeError("secret: postgres://ann:pw@db")

    monkeypatch.setattr(queries, "cluster_list", broken)

    response = api.get("/clusters/")

    found = assert_problem(response, 500, "internal_error")
    assert "secret" not in response.content.decode()
    assert "Traceback" not in response.content.decode()
    assert found["request_id"] in caplog.text
    assert "secret" in caplog.text


@pytest.mark.parametrize("error", [OperationalError, InterfaceError])
def test_database_outage_returns_503_with_retry_after(api, monkeypatch, error):
    def away(**_):
        raise error("could not connect to server: db.internal:5432")

    monkeypatch.setattr(queries, "cluster_list", away)

    response = api.get("/clusters/")

    assert_problem(response, 503, "database_unavailable")
    assert response.headers["Retry-After"] == "2"
    assert "db.internal" not in response.content.decode()


def test_database_outage_during_token_lookup_returns_503(api, monkeypatch):
    def away(*_):
        raise OperationalError("gone")

    monkeypatch.setattr(
        "clusters.api.authentication.BearerAuthentication.authenticate", away
    )

    assert_problem(api.get("/clusters/"), 503, "database_unavailable")


def test_database_outage_during_session_lookup_returns_503(user, monkeypatch):
    client = Client(raise_request_exception=False)
    client.force_login(user)

    def away(*_):
        raise OperationalError("could not connect to server: db.internal:5432")

    monkeypatch.setattr(SessionStore, "load", away)

    response = client.get("/api/v1/clusters/")

    assert_problem(response, 503, "database_unavailable")
    assert response.headers["Retry-After"] == "2"
    assert "db.internal" not in response.content.decode()


def test_disallowed_host_returns_a_400_problem(token):
    client = Client(raise_request_exception=False, SERVER_NAME="evil.example")

    assert_problem(client.get("/api/v1/clusters/"), 400, "bad_request")
    assert client.get("/").headers["Content-Type"].startswith("text/html")


def test_too_many_changes_are_throttled(api, host, monkeypatch):
    rates = {"change": "2/min", "check": "1/min"}
    monkeypatch.setattr(throttles.ChangeThrottle, "THROTTLE_RATES", rates)
    monkeypatch.setattr(throttles.CheckThrottle, "THROTTLE_RATES", rates)

    responses = [api.post("/clusters/", {"name": f"c{n}"}) for n in range(3)]

    assert_problem(responses[2], 429, "throttled")
    assert 0 < int(responses[2].headers["Retry-After"]) <= 60
    # Reads are never throttled, and dry runs have a separate limit.
    assert api.get("/clusters/").status_code == 200
    assert api.post("/clusters/?dry_run=true", {"name": "x"}).status_code == 200
    assert api.post("/clusters/?dry_run=true", {"name": "x"}).status_code == 429


def test_errors_use_the_requested_language(api, host):
    response = api.post(
        "/clusters/",
        {"name": "Bad_", "hosts": ["local"]},
        Accept_Language="zh-hans",
    )

    assert assert_problem(response, 400, "name_invalid")
    assert response.headers["Content-Language"] == "zh-hans"

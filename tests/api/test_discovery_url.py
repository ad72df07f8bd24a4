"""`/new`: a drop-in replacement for the public etcd discovery service."""

import re
from threading import Event, Thread

import pytest
from django.db import connection
from django.test import Client

from clusters import actions
from clusters.actions.discovery import tokens
from clusters.engine import wiring
from clusters.engine.discovery import token_requests
from clusters.models import Cluster, DiscoveryToken, Store
from tests.api.conftest import PASSWORD
from tests.api.test_errors import assert_problem
from tests.engine.conftest import (  # noqa: F401 (fixtures)
    arrange,
    create_store,
    finish,
    host,
    shared_world,
    state_cache,
    world,
)

ADDRESSES = ["/new", "/new/", "/api/v1/discovery/new", "/api/v1/discovery/new/"]
URL = re.compile(r"http://[a-z0-9.]+:\d+/v2/keys/_etcd/registry/[0-9a-f]{32}")


@pytest.fixture
def store(arrange, create_store, settings, tmp_path):  # noqa: F811 (the fixtures)
    """Replace all rows with those of a running store on the fake host."""
    settings.PANEL_HOME = tmp_path
    arrange("store", create_store)
    return Store.objects.get()


@pytest.fixture(autouse=True)
def _store_first(request):
    """Keep `store` from replacing the rows of other fixtures."""
    if "store" in request.fixturenames:
        request.getfixturevalue("store")


@pytest.fixture
def anonymous_store(store):
    Store.objects.update(anonymous=True)


@pytest.fixture
def worker(store, monkeypatch):
    """Run a thread that writes requested tokens to the store until the test ends."""
    monkeypatch.setattr(tokens, "MAX_WAIT_SECONDS", 60.0)
    stop = Event()

    def work():
        while not stop.wait(0.02):
            for pk in DiscoveryToken.objects.filter(state="asked").values_list("pk"):
                token_requests.process_token(*pk)
        connection.close()

    thread = Thread(target=work)
    thread.start()
    yield
    stop.set()
    thread.join()


@pytest.fixture
def no_token_wait(monkeypatch):
    monkeypatch.setattr(tokens, "MAX_WAIT_SECONDS", 0.0)


def bearer_client(token):
    return Client(headers={"Authorization": f"Bearer {token}"})


def assert_plain_text(response, status):
    assert response.status_code == status, response.content
    assert response.headers["Content-Type"] == "text/plain; charset=utf-8"
    assert response.headers["X-Request-ID"]
    return response.content.decode()


def stored_size(url):
    """Return the cluster size that members would read from the store."""
    observed = wiring.registry_of(Store.objects.get()).inspect(url.split("/v2/keys")[1])
    return observed.size


@pytest.mark.parametrize("path", ADDRESSES)
@pytest.mark.parametrize("method", ["get", "put"])
def test_response_body_is_only_the_url(token, worker, path, method):
    client = bearer_client(token)

    url = assert_plain_text(getattr(client, method)(f"{path}?size=5"), 200)

    assert URL.fullmatch(url)
    assert stored_size(url) == "5"
    row = DiscoveryToken.objects.get()
    assert (row.address, row.size, row.state) == (url, 5, "fresh")
    assert row.created_by.username == "ann"


@pytest.mark.parametrize("path", ["/new", "/new?size="])
def test_size_defaults_to_three(token, worker, path):
    url = assert_plain_text(bearer_client(token).get(path), 200)

    assert stored_size(url) == "3"


def test_form_size_overrides_the_query_string(token, worker):
    form = "application/x-www-form-urlencoded"

    response = bearer_client(token).put("/new?size=3", "size=1", content_type=form)

    assert stored_size(assert_plain_text(response, 200)) == "1"


def test_each_call_creates_a_new_token(token, worker):
    urls = {bearer_client(token).get("/new").content for _ in range(3)}

    assert len(urls) == 3


@pytest.mark.parametrize(
    "accept", ["text/html", "application/json", "image/png", "nonsense"]
)
def test_response_is_plain_text_for_any_accept_header(token, worker, accept):
    response = bearer_client(token).get("/new", headers={"Accept": accept})

    assert URL.fullmatch(assert_plain_text(response, 200))


@pytest.mark.parametrize(
    ("query", "expected_error"),
    [
        ("size=x", "integer"),
        ("size=0", "Choose a size from 1 to"),
        ("size=-3", "Choose a size from 1 to"),
        ("size=8", "Choose a size from 1 to"),
        ("size=" + "9" * 1500, "too large"),
        ("sise=3", "Did you mean “size”?"),
        ("store=nix", "There is no v2 discovery store of this name"),
    ],
)
def test_invalid_query_returns_a_one_line_error(token, store, query, expected_error):
    body = assert_plain_text(bearer_client(token).get(f"/new?{query}"), 400)

    assert expected_error in body
    assert body.count("\n") == 1
    assert not DiscoveryToken.objects.exists()


def test_json_body_is_rejected(token, store):
    response = bearer_client(token).put("/new", "{}", content_type="application/json")

    assert_plain_text(response, 415)


@pytest.mark.parametrize("method", ["head", "post", "delete", "patch", "options"])
def test_only_get_and_put_create_tokens(token, store, method):
    response = getattr(bearer_client(token), method)("/new")

    assert response.status_code == 405
    assert response.headers["Allow"] == "GET, PUT"
    assert not DiscoveryToken.objects.exists()


# Authentication


@pytest.mark.parametrize("method", ["get", "put"])
@pytest.mark.parametrize("query", ["", "?size=x", "?store=meet"])
def test_unauthenticated_request_explains_how_to_authenticate(store, method, query):
    response = getattr(Client(), method)(f"/new{query}")

    body = assert_plain_text(response, 401)
    assert "Authorization: Bearer TOKEN" in body
    assert response.headers["WWW-Authenticate"] == "Bearer"
    assert not DiscoveryToken.objects.exists()


def test_wrong_token_is_rejected_even_with_anonymous_access(anonymous_store):
    assert (
        assert_plain_text(bearer_client("pnl_wrong").get("/new"), 401)
        == "Invalid token.\n"
    )


@pytest.mark.parametrize("method", ["get", "put"])
def test_anonymous_request_works_when_the_store_allows_it(
    anonymous_store, worker, method
):
    url = assert_plain_text(getattr(Client(), method)("/new"), 200)

    assert URL.fullmatch(url)
    assert DiscoveryToken.objects.get().created_by is None


def test_anonymous_request_uses_only_anonymous_stores(
    worker,
    anonymous_store,
    create_store,  # noqa: F811 (the fixture)
    token,
):
    create_store("aside")  # sorts first by name

    assert assert_plain_text(Client().get("/new"), 200)
    assert DiscoveryToken.objects.get().store.name == "meet"
    assert_plain_text(Client().get("/new?store=aside"), 400)
    assert_plain_text(bearer_client(token).get("/new?store=aside"), 200)


def test_session_cookie_alone_creates_no_token(store, user):
    """Any site could make a browser send the cookie."""
    client = Client(enforce_csrf_checks=True)
    client.force_login(user)

    assert assert_plain_text(client.get("/new"), 401)
    assert "CSRF" in assert_plain_text(client.put("/new"), 403)
    assert not DiscoveryToken.objects.exists()


def test_a_session_with_its_csrf_token_may_put(worker, user):
    client = Client(enforce_csrf_checks=True)
    client.get("/accounts/login/")
    client.login(username="ann", password=PASSWORD)
    client.get("/")
    secret = client.cookies["csrftoken"].value

    response = client.put("/new", headers={"X-CSRFToken": secret})

    assert URL.fullmatch(assert_plain_text(response, 200))
    assert DiscoveryToken.objects.get().created_by == user


# Store address given to members


def test_url_uses_the_bind_address_of_the_store(token, worker):
    Cluster.objects.update(bind_address="10.1.2.3")
    port = Cluster.objects.get().members.get().client_port

    url = assert_plain_text(bearer_client(token).get("/new"), 200)

    assert url.startswith(f"http://10.1.2.3:{port}/v2/keys/_etcd/registry/")


@pytest.mark.parametrize("reached", ["Panel.Example:8000", "panel.example"])
def test_wildcard_bind_address_uses_the_request_host(token, worker, settings, reached):
    settings.ALLOWED_HOSTS = ["panel.example"]
    Cluster.objects.update(bind_address="0.0.0.0")
    port = Cluster.objects.get().members.get().client_port

    url = assert_plain_text(
        bearer_client(token).get("/new", headers={"Host": reached}), 200
    )

    assert url.startswith(f"http://panel.example:{port}/v2/keys/_etcd/registry/")
    assert DiscoveryToken.objects.get().address == url
    assert stored_size(url) == "3"


@pytest.mark.parametrize("reached", ["[::1]:8000", "0.0.0.0", "169.254.169.254"])
def test_host_unusable_by_members_is_rejected(token, store, settings, reached):
    settings.ALLOWED_HOSTS = ["*"]

    assert_plain_text(bearer_client(token).get("/new", headers={"Host": reached}), 400)

    assert not DiscoveryToken.objects.exists()


def test_disallowed_host_is_rejected(token, store):
    response = bearer_client(token).get("/new", headers={"Host": "evil.example"})

    assert response.status_code == 400
    assert response.content == b"The request is malformed.\n"
    assert not DiscoveryToken.objects.exists()


# No token available


def test_missing_worker_returns_503_with_retry_after(token, store, no_token_wait):
    response = bearer_client(token).get("/new")

    assert "No token was created: No worker responded in time." in assert_plain_text(
        response, 503
    )
    assert response.headers["Retry-After"] == "2"
    # A late worker must not create a token that nobody is waiting for.
    assert DiscoveryToken.objects.get().state == "refused"


def test_missing_store_returns_503_with_advice(token):
    assert "Create one first" in assert_plain_text(
        bearer_client(token).get("/new"), 503
    )


def test_v3_store_is_not_used(token, create_store):  # noqa: F811 (the fixture)
    create_store("three", protocol="v3")

    assert_plain_text(bearer_client(token).get("/new"), 503)
    assert_plain_text(bearer_client(token).get("/new?store=three"), 400)


# Rate limits


def test_anonymous_limit_is_ten_per_minute_per_address(anonymous_store, no_token_wait):
    def ask(**headers):
        return Client().get("/new?size=9", headers=headers)

    for number in range(10):
        assert ask(X_Forwarded_For=f"10.0.0.{number}").status_code == 400
    response = ask(X_Forwarded_For="10.9.9.9")

    assert_plain_text(response, 429)
    assert 0 < int(response.headers["Retry-After"]) <= 60
    other = Client(REMOTE_ADDR="10.0.0.7").get("/new?size=9")
    assert other.status_code == 400


def test_user_limit_is_sixty_per_minute(token, store, no_token_wait):
    client = bearer_client(token)
    for _ in range(60):
        assert client.get("/new?size=9").status_code == 400

    assert assert_plain_text(client.get("/new?size=9"), 429)
    other = actions.create_token("ann", "second")
    assert bearer_client(other).get("/new?size=9").status_code == 429


# JSON endpoint


def test_json_endpoint_returns_the_full_token(api, worker):
    response = api.post("/discovery/tokens/", {"store": "meet", "size": 5})

    assert response.status_code == 201
    found = response.json()
    assert response.headers["Location"] == f"/api/v1/discovery/tokens/{found['id']}/"
    assert URL.fullmatch(found["address"])
    assert (found["mode"], found["size"], found["state"]) == (
        "discovery_v2",
        5,
        "fresh",
    )
    assert stored_size(found["address"]) == "5"


def test_json_endpoint_uses_the_request_host(api, worker):
    Cluster.objects.update(bind_address="0.0.0.0")

    found = api.post("/discovery/tokens/", {}).json()

    assert found["address"].startswith("http://testserver:")
    assert (found["store"], found["size"]) == ("meet", 3)


def test_json_endpoint_returns_503_without_a_worker(api, store, no_token_wait):
    response = api.post("/discovery/tokens/", {"store": "meet", "size": 3})

    assert_problem(response, 503, "token_not_ready")
    assert response.headers["Retry-After"] == "2"


def test_json_endpoint_reports_field_errors(api, store):
    path = "/discovery/tokens/"
    for size in (0, 8):
        errors = assert_problem(api.post(path, {"size": size}), 400, "size_invalid")[
            "errors"
        ]
        assert errors.keys() == {"size"}
    found = assert_problem(api.post(path, {"store": "nix"}), 400, "no_such_store")
    assert found["errors"].keys() == {"store"}
    assert_problem(api.post(path, {"size": "3"}), 400, "invalid")

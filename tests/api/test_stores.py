"""Discovery stores in the API: create, read, change and delete."""

import pytest

from clusters.core.discovery_config import StoreAccess
from clusters.core.text import say
from clusters.models import Cluster, DiscoveryToken, Observation, Operation, Store
from tests.api.test_errors import assert_problem

STORES = "/discovery/stores/"
MANAGED = {"name": "meet", "protocol": "v2", "host": "local"}
EXTERNAL = {"name": "ours", "protocol": "v3", "member_url": "https://10.0.0.5:2379"}
CANARY = "canary-7c1e"


@pytest.fixture
def external(db):
    return Store.objects.create(
        name="ours", protocol="v3", member_url="http://10.0.0.5:2379"
    )


def test_managed_store_starts_an_operation(api, host):
    response = api.post(STORES, {**MANAGED, "client_port": 23790, "peer_port": 23800})

    assert response.status_code == 202
    operation = Operation.objects.get()
    assert response.json() == {
        "operation": str(operation.pk),
        "cluster": "meet",
        "hosts": ["local"],
    }
    assert response.headers["Location"] == f"/api/v1/operations/{operation.pk}/"
    found = api.found(f"{STORES}meet/")
    assert found["is_managed"]
    assert (found["client_port"], found["peer_port"]) == (23790, 23800)
    assert found["version"] == "3.5.36"
    assert found["operation"] == str(operation.pk)
    assert found["verdict"]["state"] == "creating"
    assert found["usable"] is None


def test_omitted_host_is_chosen_automatically(api, host):
    assert api.post(STORES, {"name": "meet"}).json()["hosts"] == ["local"]
    assert api.found(f"{STORES}meet/")["host"] == "local"


def test_same_key_creates_one_store(api, host):
    first, again = (
        api.post(STORES, MANAGED, Idempotency_Key="k").json() for _ in range(2)
    )

    assert first == again
    assert Store.objects.count() == 1


def test_external_store_is_saved_immediately(api):
    response = api.post(STORES, {**EXTERNAL, "panel_url": "https://127.0.0.1:2379"})

    assert response.status_code == 201
    assert response.headers["Location"] == "/api/v1/discovery/stores/ours/"
    found = response.json()
    assert not found["is_managed"]
    assert found["member_url"] == "https://10.0.0.5:2379"
    assert found["panel_url"] == "https://127.0.0.1:2379"
    assert found["has_tls"]
    assert not found["has_login"]
    assert api.found("/operations/")["results"] == []


def test_mixing_managed_and_external_fields_is_a_field_error(api, host):
    body = {**EXTERNAL, "host": "local", "anonymous": True}

    errors = assert_problem(api.post(STORES, body), 400, "invalid")["errors"]

    assert errors.keys() == {"host", "anonymous"}
    assert errors["host"][0]["code"] == "store_mixed"
    assert not Store.objects.exists()


def test_credentials_without_a_url_are_rejected(api, host):
    body = {**MANAGED, "user": "panel", "password": CANARY}

    errors = assert_problem(api.post(STORES, body), 400, "invalid")["errors"]

    assert errors.keys() == {"member_url", "host"}


@pytest.mark.parametrize(
    ("body", "field"),
    [
        ({**MANAGED, "host": "nowhere"}, "host"),
        ({**MANAGED, "name": "A B"}, "name"),
        ({**MANAGED, "protocol": "v4"}, "protocol"),
        ({**MANAGED, "version": "3.6.17"}, "version"),
        ({**MANAGED, "volume": "/etc"}, "volume"),
        ({**MANAGED, "client_port": 70000}, "client_port"),
        ({**MANAGED, "peer_port": 70000}, "peer_port"),
        ({**MANAGED, "size": 3}, "size"),
        ({**EXTERNAL, "name": "A B"}, "name"),
        ({**EXTERNAL, "member_url": "10.0.0.5:2379"}, "member_url"),
        ({**EXTERNAL, "panel_url": "http://[::1]:2379"}, "panel_url"),
        ({**EXTERNAL, "user": "panel"}, "password"),
        ({**EXTERNAL, "cert": "-----BEGIN"}, "key"),
        ({**EXTERNAL, "protocol": "v2", "user": "a", "password": "b"}, "user"),
    ],
)
def test_invalid_input_is_a_field_error(api, host, body, field):
    response = api.post(STORES, body)

    assert response.status_code == 400
    assert set(response.json()["errors"]) == {field}
    assert not Store.objects.exists()


def test_stores_and_clusters_share_one_namespace(api, create, external):
    create("shop").end("succeeded")

    for body in ({**MANAGED, "name": "shop"}, EXTERNAL):
        errors = assert_problem(api.post(STORES, body), 400, "name_taken")["errors"]
        assert errors.keys() == {"name"}


def test_store_credentials_are_never_returned(api, host):
    secret = {name: f"{CANARY}-{name}" for name in ("user", "password", "ca", "cert")}
    secret["key"] = f"{CANARY}-key"
    wrong = {**EXTERNAL, **secret, "name": "A B", "skip_verify": CANARY}
    responses = [
        api.post(STORES, wrong),
        api.post(STORES, {**EXTERNAL, **secret, "skip_verify": True}),
        api.post(STORES, {**EXTERNAL, **secret}),
        api.get(STORES),
        api.get(f"{STORES}ours/"),
        api.send("PATCH", f"{STORES}ours/", {"anonymous": False}),
        api.post(f"{STORES}ours/look/"),
        api.get("/discovery/tokens/?store=ours"),
        api.get("/operations/"),
        api.get("/hosts/"),
        api.send("DELETE", f"{STORES}ours/"),
    ]

    statuses = [answer.status_code for answer in responses]
    assert statuses == [400, 201, 400, 200, 200, 200, 202, 200, 200, 200, 400]
    for response in responses:
        assert CANARY.encode() not in response.content
    stored = Store.objects.get()
    assert stored.access == StoreAccess(**secret, skip_verify=True)
    assert CANARY not in str(vars(stored))
    assert api.found(STORES)["results"][0]["has_login"]


def test_store_list_includes_the_health_check_result(api, external):
    facts = {"code": "store_silent", "reason": say("No answer.").as_json()}
    Observation.keep("unusable", facts, store=external)

    (found,) = api.found(STORES)["results"]

    assert (found["usable"], found["code"]) == (False, "store_silent")
    assert found["reason"] == "No answer."


def test_anonymous_access_can_be_toggled(api, create_managed):
    for wanted in (True, False):
        response = api.send("PATCH", f"{STORES}meet/", {"anonymous": wanted})
        assert response.json()["anonymous"] is wanted
        assert Store.objects.get().anonymous is wanted


@pytest.fixture
def create_managed(api, host):
    api.post(STORES, MANAGED)
    Operation.objects.update(state="succeeded")
    Observation.keep("usable", {"version": "3.5.36"}, store=Store.objects.get())


def test_health_check_can_be_requested(api, external):
    response = api.post(f"{STORES}ours/look/")

    assert response.status_code == 202
    assert response.json()["name"] == "ours"


def test_deleting_a_managed_store_starts_an_operation(api, create_managed):
    assert_problem(api.send("DELETE", f"{STORES}meet/"), 400, "not_confirmed")

    response = api.send("DELETE", f"{STORES}meet/?confirm=meet")

    assert response.status_code == 202
    assert Operation.objects.get(pk=response.json()["operation"]).kind == "delete"
    assert Store.objects.exists()


def test_external_store_is_removed_immediately(api, external):
    response = api.send("DELETE", f"{STORES}ours/?confirm=ours")

    assert (response.status_code, response.content) == (204, b"")
    assert not Store.objects.exists()
    assert_problem(api.get(f"{STORES}ours/"), 404, "no_such_store")


def test_store_in_use_by_a_bootstrap_cannot_be_deleted(api, create, create_managed):
    create("shop")
    Cluster.objects.filter(name="shop").update(ticket={"store": "meet"})

    response = api.send("DELETE", f"{STORES}meet/?confirm=meet")

    found = assert_problem(response, 409, "store_needed")
    assert found["clusters"] == ["shop"]
    assert api.found(f"{STORES}meet/")["needed_by"] == ["shop"]


@pytest.mark.parametrize("name", ["nix", "A%20B", "x" * 60])
@pytest.mark.parametrize(("method", "more"), [("GET", ""), ("POST", "look/")])
def test_unknown_store_is_not_found(api, name, method, more):
    assert_problem(api.send(method, f"{STORES}{name}/{more}"), 404, "no_such_store")


def test_unused_token_can_be_revoked_only_once(api, create_managed):
    token = DiscoveryToken.objects.create(
        mode="discovery_v2", store=Store.objects.get(), place="meet", size=3
    )
    path = f"/discovery/tokens/{token.pk}/"
    assert api.found(path)["state"] == "fresh"

    burnt = api.post(f"{path}burn/")

    assert (burnt.status_code, burnt.json()["state"]) == (200, "burnt")
    assert_problem(api.post(f"{path}burn/"), 409, "token_not_fresh")


def test_tokens_are_paginated_newest_first(api, create_managed, external):
    store = Store.objects.get(name="meet")
    made = [
        DiscoveryToken.objects.create(
            mode="discovery_v2", store=store, place="meet", size=3, address=f"u{n}"
        )
        for n in range(3)
    ]
    made[0].registrations = [{"member_id": "a1", "name": "etcd1", "peer_urls": ["x"]}]
    made[0].save()

    first = api.found("/discovery/tokens/?limit=2")
    assert [row["address"] for row in first["results"]] == ["u2", "u1"]
    rest = api.found(first["next"].removeprefix("/api/v1"))
    assert rest["next"] is None
    (oldest,) = rest["results"]
    assert oldest["registrations"] == [
        {"member_id": "a1", "name": "etcd1", "peer_urls": ["x"]}
    ]
    assert api.found("/discovery/tokens/?store=ours")["results"] == []
    gone = "/discovery/tokens/?before=00000000-0000-0000-0000-000000000001"
    assert_problem(api.get(gone), 400, "no_such_token")
    unknown = "/discovery/tokens/00000000-0000-0000-0000-000000000001/"
    assert_problem(api.get(unknown), 404, "no_such_token")


def test_mode_matrix_lists_the_supported_releases(api):
    cells = api.found("/discovery/modes/")["results"]

    refused = {(c["mode"], c["version"][:3]): c["code"] for c in cells if c["code"]}
    assert refused.keys() == {
        ("discovery_v2", "3.7"),
        ("discovery_public", "3.7"),
        ("discovery_v3", "3.4"),
        ("discovery_v3", "3.5"),
        ("dns_srv", "3.4"),
    }
    assert all(bool(cell["code"]) == bool(cell["reason"]) for cell in cells)
    assert len(cells) == 20

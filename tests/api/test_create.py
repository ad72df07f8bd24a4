"""Creating a cluster through the API, including dry runs."""

import threading

import pytest
from django.db import connection

from clusters.core.etcd.default_options import COMPACTION, NARROW_CORS
from clusters.core.observed import HostFacts
from clusters.core.text import say
from clusters.models import Cluster, Host, Observation, Operation, PortLease
from tests.api.conftest import ApiClient, usable_host

BODY = {"name": "shop", "size": 3, "version": "3.6.17", "hosts": ["local"]}
COMPACTING = BODY | {"options": {"auto_compaction_retention": "1h"}}


def test_create_returns_202_with_the_operation_location(api, host):
    response = api.post("/clusters/", COMPACTING | {"bootstrap": "static"})

    operation = Operation.objects.get()
    assert response.status_code == 202
    assert response.json() == {
        "operation": str(operation.pk),
        "cluster": "shop",
        "hosts": ["local"],
    }
    assert response.headers["Location"] == f"/api/v1/operations/{operation.pk}/"
    assert (operation.via, operation.actor_name) == ("rest", "ann")


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ({}, (True, True, COMPACTION)),
        ({"tls": False}, (False, True, COMPACTION | NARROW_CORS)),
        (
            {"auto_defragment": False, "options": {"auto-compaction-retention": 0}},
            (True, False, {"auto_compaction_retention": 0}),
        ),
    ],
)
def test_a_create_has_the_defaults_that_it_does_not_decline(api, host, given, expected):
    for _ in range(2):
        response = api.post("/clusters/", BODY | given, Idempotency_Key="once")
        assert response.status_code == 202

    cluster = Cluster.objects.get()
    defragments = hasattr(cluster, "auto_defragmentation")
    assert (bool(cluster.tls), defragments, cluster.options) == expected


def test_every_field_of_the_body_reaches_the_definition(api, host):
    body = BODY | {
        "cluster_token": "secret-handshake",
        "member_names": ["x", "y", "z"],
        "client_ports": [21001, 21002, 21003],
        "peer_ports": [21011, 21012, 21013],
        "bind_address": "127.0.0.2",
        "options": {"heartbeat_interval": 200, "pre_vote": True, "metrics": "basic"},
        "accept": ["size_even"],
        "keep_on_failure": True,
    }

    assert api.post("/clusters/", body).status_code == 202

    cluster = Cluster.objects.get(name="shop")
    members = cluster.members.order_by("ordinal")
    assert cluster.token == "secret-handshake"
    assert cluster.bind_address == "127.0.0.2"
    assert cluster.options == COMPACTION | body["options"]
    assert cluster.accepted == ["size_even"]
    assert [m.name for m in members] == ["x", "y", "z"]
    assert [m.client_port for m in members] == [21001, 21002, 21003]
    assert [m.peer_port for m in members] == [21011, 21012, 21013]
    assert Operation.objects.get().keep


def test_omitted_fields_get_defaults(api, host):
    assert api.post("/clusters/", {"name": "a", "hosts": ["local"]}).status_code == 202

    cluster = Cluster.objects.get()
    assert (cluster.size, cluster.version) == (3, "3.6.17")
    assert (cluster.bootstrap, cluster.token) == ("static", "a")


def test_location_header_points_to_the_operation(api, host):
    location = api.post("/clusters/", BODY).headers["Location"]

    found = api.found(location.removeprefix("/api/v1"))
    assert (found["kind"], found["cluster"], found["state"]) == (
        "create",
        "shop",
        "queued",
    )


def test_unknown_fields_are_field_errors(api, host):
    response = api.post("/clusters/", BODY | {"sise": 3, "previewed": "x"})

    errors = response.json()["errors"]
    assert response.status_code == 400
    assert errors.keys() == {"sise", "previewed"}
    assert {each[0]["code"] for each in errors.values()} == {"unknown_field"}
    assert "size" in errors["sise"][0]["message"]
    assert not Cluster.objects.exists()


@pytest.mark.parametrize(
    ("field", "value", "error_field"),
    [
        ("size", "3", "size"),
        ("size", 3.0, "size"),
        ("size", True, "size"),
        ("size", None, "size"),
        ("name", 7, "name"),
        ("name", None, "name"),
        ("name", "a\x00b", "name"),
        ("name", "\ud800", "name"),
        ("version", 3.6, "version"),
        ("hosts", "local", "hosts"),
        ("hosts", [1], "hosts.0"),
        ("client_ports", ["23791"], "client_ports.0"),
        ("client_ports", {"a": 1}, "client_ports"),
        ("options", [], "options"),
        ("options", {"pre_vote": None}, "options.pre_vote"),
        ("options", {"heartbeat_interval": 1.5}, "options.heartbeat_interval"),
        ("accept", ["\x00"], "accept.0"),
        ("keep_on_failure", "yes", "keep_on_failure"),
        ("keep_on_failure", 1, "keep_on_failure"),
    ],
)
def test_value_of_the_wrong_type_is_rejected_not_coerced(
    api, host, field, value, error_field
):
    response = api.post("/clusters/", BODY | {field: value})

    assert response.status_code == 400
    assert list(response.json()["errors"]) == [error_field]
    assert not Cluster.objects.exists()


@pytest.mark.parametrize(
    ("change", "field", "code"),
    [
        ({"name": "Shop"}, "name", "name_invalid"),
        ({"name": " shop"}, "name", "name_invalid"),
        ({"name": "new"}, "name", "name_reserved"),
        ({"size": 0}, "size", "size_invalid"),
        ({"size": 10**30}, "size", "size_invalid"),
        ({"hosts": ["mars"]}, "hosts", "host_unknown"),
        ({"version": "2.0.0"}, "version", "version_unknown"),
        ({"version": "3.8.0"}, "version", "version_unknown"),
        ({"version": "3.1"}, "version", "version_unknown"),
        ({"version": "latest"}, "version", "version_unknown"),
        ({"bootstrap": "magic"}, "bootstrap", "bootstrap_unknown"),
        ({"member_names": ["a", "a", "b"]}, "member_names", "member_name_twice"),
        ({"client_ports": [1, 2, 3]}, "client_ports", "port_out_of_range"),
        ({"options": {"data_dir": "/"}}, "options.data_dir", "option_invalid"),
        ({"cluster_token": "a b"}, "cluster_token", "token_invalid"),
        ({"bind_address": "here"}, "bind_address", "address_invalid"),
    ],
)
def test_invalid_definition_is_a_field_error(api, host, change, field, code):
    response = api.post("/clusters/", BODY | change)

    found = response.json()
    assert response.status_code == 400
    assert found["code"] == code
    assert found["errors"][field][0]["code"] == code
    assert found["errors"][field][0]["message"]
    assert found["errors"][field][0]["can_accept"] is False


def test_warning_is_marked_acceptable_and_can_be_accepted(api, host):
    refused = api.post("/clusters/", BODY | {"size": 4})
    assert refused.json()["errors"]["size"][0]["can_accept"] is True

    code = refused.json()["code"]
    accepted = api.post("/clusters/", BODY | {"size": 4, "accept": [code]})
    assert accepted.status_code == 202
    assert api.found("/clusters/shop/")["accepted"] == [code]


def test_all_errors_are_reported_together(api, host):
    response = api.post("/clusters/", {"name": "Bad_", "size": 9, "hosts": ["x"]})

    found = response.json()
    assert found["errors"].keys() >= {"name", "size", "hosts"}
    assert found["detail"] == "The request has 3 problems, listed by field."


def test_name_being_created_is_a_conflict(api, host):
    first = api.post("/clusters/", BODY).json()

    response = api.post("/clusters/", BODY)

    found = response.json()
    assert response.status_code == 409
    assert found["code"] == "operation_running"
    assert found["operation"] == first["operation"]
    assert (found["actor"], found["kind"]) == ("ann", "create")
    assert (found["steps_done"], found["steps_total"]) == (0, 0)
    assert "ann" in found["detail"]
    assert found["advice"]


@pytest.mark.parametrize("ports", [{}, {"client_ports": [21001, 21002, 21003]}])
def test_taken_name_is_a_field_error(api, host, ports):
    api.post("/clusters/", BODY | ports)
    Operation.objects.update(state="succeeded")

    response = api.post("/clusters/", BODY | ports)

    assert (response.status_code, response.json()["code"]) == (400, "name_taken")
    assert response.json()["errors"]["name"][0]["code"] == "name_taken"


def test_unusable_host_is_rejected_with_reason_and_remedy(api, host):
    facts = HostFacts(
        usable=False, code="no_etcd", reason=say("No etcd."), cure=say("Install one.")
    )
    Observation.keep("unusable", facts.as_json(), host=Host.objects.get())

    response = api.post("/clusters/", BODY)

    message = response.json()["errors"]["hosts"][0]["message"]
    assert response.status_code == 400
    assert "No etcd." in message
    assert "Install one." in message


# Without a host


def test_host_is_chosen_automatically_and_reported(api, host):
    plan = api.post("/clusters/?dry_run=true", {"name": "a"}).json()
    response = api.post("/clusters/", {"name": "a"})

    assert response.status_code == 202
    assert response.json()["hosts"] == ["local"]
    assert {member["host"] for member in plan["members"]} == {"local"}


def test_replay_ignores_that_another_host_would_be_chosen(api, host):
    first = api.post("/clusters/", {"name": "a"}, Idempotency_Key="k1")
    usable_host("better")

    again = api.post("/clusters/", {"name": "a"}, Idempotency_Key="k1")

    assert (again.status_code, again.json()) == (202, first.json())


def test_without_a_usable_host_each_is_named_with_its_reason(api, host):
    reason = {"reason": say("No etcd."), "cure": say("Install one.")}
    facts = HostFacts(usable=False, code="no_etcd", **reason)
    Observation.keep("unusable", facts.as_json(), host=host)

    found = api.post("/clusters/", {"name": "a"}).json()

    assert found["code"] == "host_missing"
    assert [each["code"] for each in found["errors"]["hosts"]] == [
        "host_missing",
        "no_etcd",
    ]
    assert "local" in found["errors"]["hosts"][1]["message"]


# Idempotency keys


def test_same_key_and_body_return_the_same_operation(api, host):
    first = api.post("/clusters/", BODY, Idempotency_Key="k1")
    again = api.post("/clusters/", BODY, Idempotency_Key="k1")

    assert (again.status_code, again.json()) == (202, first.json())
    assert again.headers["Location"] == first.headers["Location"]
    assert Operation.objects.count() == 1


def test_same_key_with_a_different_body_is_rejected(api, host):
    api.post("/clusters/", BODY, Idempotency_Key="k1")

    response = api.post("/clusters/", BODY | {"name": "other"}, Idempotency_Key="k1")

    assert response.status_code == 422
    assert response.json()["code"] == "idempotency_key_reused"
    assert response.json()["title"] == "Unprocessable Entity"
    assert not Cluster.objects.filter(name="other").exists()


@pytest.mark.parametrize("key", ["x" * 201, "caf\u00e9", "a\tb"])
def test_invalid_idempotency_key_is_rejected(api, host, key):
    response = api.post("/clusters/", BODY, Idempotency_Key=key)

    assert response.status_code == 400
    assert "Idempotency-Key" in response.json()["errors"]


def post_concurrently(token, bodies, **headers):
    """Post each body from its own thread and return the responses."""
    responses = []

    def post(body):
        try:
            responses.append(ApiClient(token).post("/clusters/", body, **headers))
        finally:
            connection.close()

    threads = [threading.Thread(target=post, args=[body]) for body in bodies]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return responses


@pytest.mark.django_db(transaction=True)
def test_concurrent_posts_with_one_key_create_one_operation(token):
    usable_host("local")

    responses = post_concurrently(token, [BODY] * 20, Idempotency_Key="k")

    operation = Operation.objects.get()
    assert [a.status_code for a in responses] == [202] * 20
    assert {a.json()["operation"] for a in responses} == {str(operation.pk)}


@pytest.mark.extended
@pytest.mark.django_db(transaction=True)
def test_concurrent_creates_get_distinct_ports(token):
    usable_host("local")

    responses = post_concurrently(token, [BODY | {"name": f"c{n}"} for n in range(20)])

    assert [a.status_code for a in responses] == [202] * 20
    assert PortLease.objects.count() == 20 * 3 * 2


# Dry runs


def test_dry_run_returns_the_plan_and_creates_nothing(api, host):
    response = api.post("/clusters/?dry_run=true", BODY | {"cluster_token": "t"})

    plan = response.json()
    assert response.status_code == 200
    assert not Cluster.objects.exists()
    assert not Operation.objects.exists()
    assert (plan["quorum"], plan["failures_survived"]) == (2, 1)
    assert (plan["version"], plan["token"]) == ("3.6.17", "t")
    assert [m["name"] for m in plan["members"]] == ["etcd1", "etcd2", "etcd3"]
    assert all(len(m["id"]) >= 15 for m in plan["members"])
    assert {step["kind"] for step in plan["steps"]} >= {"start_member", "await_health"}
    assert len(plan["text"].splitlines()) == len(plan["steps"])
    assert plan["warnings"] == []
    assert plan["fingerprint"]
    assert "spec" not in plan


def test_create_matches_the_dry_run(api, host):
    plan = api.post("/clusters/?dry_run=true", BODY).json()
    api.post("/clusters/", BODY)

    cluster = api.found("/clusters/shop/")
    assert cluster["cluster_id"] == plan["cluster_id"]
    assert [m["id"] for m in cluster["members"]] == [m["id"] for m in plan["members"]]
    assert cluster["endpoints"] == [m["endpoint"] for m in plan["members"]]


def test_dry_run_starts_a_preflight_check(api, host):
    address = api.post("/clusters/?dry_run=true", BODY).json()["check"]

    check = api.found(address.removeprefix("/api/v1"))
    assert (check["state"], check["lines"], check["blocked"]) == ("queued", [], False)


def test_dry_run_reports_the_same_errors_as_create(api, host):
    body = BODY | {"size": 9}

    dry = api.post("/clusters/?dry_run=true", body).json()
    wet = api.post("/clusters/", body).json()
    assert dry | {"request_id": ""} == wet | {"request_id": ""}


def test_plan_includes_the_warning_for_a_risky_release(api, host):
    facts = Observation.objects.get(host=host).facts | {"versions": ["3.5.1"]}
    Observation.objects.update(facts=facts)
    body = BODY | {"version": "3.5.1"}
    code = api.post("/clusters/?dry_run=true", body).json()["code"]

    plan = api.post("/clusters/?dry_run=true", body | {"accept": [code]}).json()

    assert code in [warning["code"] for warning in plan["warnings"]]


@pytest.mark.parametrize("query", ["dryrun=true", "dry_run=perhaps", "token=x"])
def test_invalid_query_parameter_creates_nothing(api, host, query):
    response = api.post(f"/clusters/?{query}", BODY)

    assert response.status_code == 400
    assert query.split("=")[0] in response.json()["errors"]
    assert not Cluster.objects.exists()

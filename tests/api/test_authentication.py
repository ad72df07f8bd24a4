"""API authentication by bearer token or session; one of them is required."""

from datetime import timedelta

import pytest
from django.contrib.auth import get_user_model
from django.test import Client
from django.utils import timezone

from clusters import actions
from clusters.models import ApiToken, Operation
from tests.api.conftest import PASSWORD

BODY = {"name": "shop", "hosts": ["local"]}


def with_token(token):
    return Client(headers={"Authorization": f"Bearer {token}"})


def test_valid_token_authenticates(token):
    assert with_token(token).get("/api/v1/clusters/").status_code == 200


@pytest.mark.parametrize("word", ["bearer", "BEARER"])
def test_bearer_scheme_is_case_insensitive(token, word):
    client = Client(headers={"Authorization": f"{word} {token}"})

    assert client.get("/api/v1/clusters/").status_code == 200


@pytest.mark.parametrize(
    "header",
    [
        "Bearer pnl_wrong",
        "Bearer",
        "Bearer a b",
        "Bearer \xff\xfe",
        "Bearer ' OR 1=1",
        "Bearer a%00b",
        "Bearer " + "x" * 5000,
        "Token {token}",
        "Basic YW5uOnB3",
        "{token}",
    ],
)
def test_invalid_authorization_header_is_rejected(token, header):
    client = Client(headers={"Authorization": header.format(token=token)})

    response = client.get("/api/v1/clusters/")

    assert response.status_code == 401
    assert response.headers["Content-Type"] == "application/problem+json"


@pytest.mark.parametrize("name", ["token", "access_token", "Authorization", "api_key"])
def test_token_in_the_query_string_is_always_rejected(token, name):
    path = f"/api/v1/clusters/?{name}={token}"

    assert Client().get(path).status_code == 401
    beside = with_token(token).get(path)
    assert beside.status_code == 400
    assert token not in beside.content.decode()


def test_token_fails_if_expired_deleted_or_user_is_inactive(user, token):
    client = with_token(token)

    get_user_model().objects.update(is_active=False)
    assert client.get("/api/v1/clusters/").status_code == 401
    get_user_model().objects.update(is_active=True)
    assert client.get("/api/v1/clusters/").status_code == 200

    ApiToken.objects.update(expiry=timezone.now() - timedelta(seconds=1))
    assert client.get("/api/v1/clusters/").status_code == 401

    fresh = with_token(actions.create_token("ann", "fresh"))
    assert fresh.get("/api/v1/clusters/").status_code == 200
    ApiToken.objects.all().delete()
    assert fresh.get("/api/v1/clusters/").status_code == 401


def test_only_a_digest_of_a_token_is_stored(token):
    row = ApiToken.objects.values().get()

    secret = token.removeprefix(row["token_key"])
    assert len(secret) > 32
    assert secret not in str(row)


def test_session_authenticates(user, host):
    client = Client()
    client.force_login(user)

    assert client.get("/api/v1/clusters/").status_code == 200


def test_change_with_a_session_requires_the_csrf_token(user, host):
    client = Client(enforce_csrf_checks=True)
    client.login(username="ann", password=PASSWORD)

    refused = client.post("/api/v1/clusters/", BODY, content_type="application/json")
    assert refused.status_code == 403
    assert refused.json()["code"] == "permission_denied"
    assert "CSRF" in refused.json()["detail"]

    client.cookies["csrftoken"] = "c" * 32  # set by any page with a form
    accepted = client.post(
        "/api/v1/clusters/",
        BODY,
        content_type="application/json",
        headers={"X-CSRFToken": "c" * 32},
    )
    assert accepted.status_code == 202
    assert Operation.objects.get().actor_name == "ann"


def test_cross_origin_request_cannot_use_the_session(user, host):
    client = Client(enforce_csrf_checks=True)
    client.login(username="ann", password=PASSWORD)

    response = client.post(
        "/api/v1/clusters/",
        BODY,
        content_type="application/json",
        headers={"Origin": "https://evil.example"},
    )

    assert response.status_code == 403
    assert not Operation.objects.exists()


def test_token_takes_precedence_over_the_session(user, token, host):
    other = get_user_model().objects.create_user("bob", password=PASSWORD)
    client = Client(enforce_csrf_checks=True)
    client.force_login(other)

    response = client.post(
        "/api/v1/clusters/",
        BODY,
        content_type="application/json",
        headers={"Authorization": f"Bearer {token}"},
    )

    assert response.status_code == 202
    assert Operation.objects.get().actor_name == "ann"


def test_password_change_invalidates_the_session(user):
    client = Client()
    client.force_login(user)
    user.set_password("another long one")
    user.save()

    assert client.get("/api/v1/clusters/").status_code == 401

"""Users, API tokens and `me/` in the REST API."""

from urllib.parse import urlsplit

import pytest
from django.contrib.auth.models import User

from clusters import actions
from clusters.models import ApiToken, AuditEntry
from tests.api.conftest import PASSWORD, ApiClient
from tests.support import builders


@pytest.fixture
def admin(db):
    User.objects.create_superuser("root", password=PASSWORD)
    return ApiClient(actions.create_token("root", "setup"))


def error_codes(response):
    assert response.status_code == 400, response.content
    return {
        field: found[0]["code"] for field, found in response.json()["errors"].items()
    }


def test_a_new_user_sets_a_password_at_a_link_that_works_once(admin, client):
    created = admin.post("/users/", {"name": "bob", "role": "viewer"})

    assert created.status_code == 201
    assert created["Location"] == "/api/v1/users/bob/"
    assert "no-store" in created["Cache-Control"]
    user = created.json()
    link = urlsplit(user.pop("password_link")).path
    assert (user["role"], user["has_password"]) == ("viewer", False)
    assert admin.found("/users/bob/") == user
    form = client.get(link).url
    client.post(form, {"new_password1": PASSWORD, "new_password2": PASSWORD})
    assert User.objects.get(username="bob").check_password(PASSWORD)
    assert client.get(link).status_code != 302
    again = admin.post("/users/bob/password-link/").json()["password_link"]
    assert client.get(urlsplit(again).path).status_code == 302
    assert link.split("/")[-2] not in str(list(AuditEntry.objects.values()))


def test_a_token_expires_no_later_than_the_token_that_creates_it(admin):
    short = admin.post("/api-tokens/", {"name": "short", "days": 2}).json()
    assert short["expires_at"] < admin.found("/me/")["token"]["expires_at"]

    created = ApiClient(short["token"]).post("/api-tokens/", {"name": "long"}).json()

    assert created["expires_at"] == short["expires_at"]
    assert "expires_at" in AuditEntry.objects.get(target="long").new


def test_a_change_keeps_the_omitted_fields(admin, api):
    def change(name, /, **body):
        user = admin.send("PATCH", f"/users/{name}/", body).json()
        return user["name"], user["role"], user["is_active"]

    assert change("ann", role="viewer") == ("ann", "viewer", True)
    assert change("ann", is_active=False) == ("ann", "viewer", False)
    assert api.get("/me/").status_code == 401
    assert admin.post("/users/ann/password-link/").json()["code"] == "user_inactive"
    assert change("ann", name="anna") == ("anna", "viewer", False)
    assert change("anna", is_active=True) == ("anna", "viewer", True)
    assert api.get("/me/").status_code == 401


def test_deleting_a_user_needs_the_name_and_ends_their_tokens(admin, api):
    wrong = admin.send("DELETE", "/users/ann/?confirm=bob")
    assert error_codes(wrong) == {"confirm": "not_confirmed"}
    assert admin.send("DELETE", "/users/ann/?confirm=ann").status_code == 204
    assert admin.get("/users/ann/").status_code == 404
    assert api.get("/me/").status_code == 401


@pytest.mark.parametrize(
    ("method", "query", "body"),
    [
        ("PATCH", "", {"role": "operator"}),
        ("PATCH", "", {"is_active": False}),
        ("DELETE", "?confirm=root", None),
    ],
)
def test_the_last_admin_who_can_log_in_stays(admin, method, query, body):
    admin.post("/users/", {"name": "no-password", "role": "admin"})

    refused = admin.send(method, f"/users/root/{query}", body)

    assert (refused.status_code, refused.json()["code"]) == (409, "last_superuser")
    assert admin.found("/me/")["role"] == "admin"


@pytest.mark.parametrize(
    ("path", "body", "errors"),
    [
        ("/users/", {"name": "ROOT"}, {"name": "name_taken"}),
        ("/users/", {"name": "a b"}, {"name": "name_invalid"}),
        ("/users/", {"name": "b", "role": "boss"}, {"role": "invalid_choice"}),
        ("/api-tokens/", {"name": "x", "days": 366}, {"days": "days_invalid"}),
        ("/api-tokens/", {"name": "x", "user": "eve"}, {"user": "no_such_user"}),
        (
            "/api-tokens/",
            {"name": "x", "clusters": []},
            {"clusters": "clusters_invalid"},
        ),
        (
            "/api-tokens/",
            {"name": "x", "clusters": ["z"]},
            {"clusters": "no_such_cluster"},
        ),
    ],
)
def test_bad_input_creates_nothing(admin, path, body, errors):
    assert error_codes(admin.post(path, body)) == errors
    assert (User.objects.count(), ApiToken.objects.count()) == (1, 1)


@pytest.mark.parametrize("path", ["/users/a%00/", "/api-tokens/a%00/"])
def test_a_name_that_no_database_can_store_is_not_found(admin, path):
    assert admin.get(path).status_code == 404


@pytest.mark.parametrize(
    ("path", "field"), [("/users/", "name"), ("/api-tokens/", "key")]
)
def test_lists_are_paged(admin, api, path, field):
    first = admin.found(f"{path}?limit=1")
    second = admin.found(first["next"].removeprefix("/api/v1"))

    assert second["next"] is None
    assert first["results"][0][field] < second["results"][0][field]


def test_a_token_is_returned_once_and_works_until_it_is_revoked(api):
    created = api.post("/api-tokens/", {"name": "ci", "days": "2w"})

    assert "no-store" in created["Cache-Control"]
    details = created.json()
    secret = details.pop("token")
    path = f"/api-tokens/{details['key']}/"
    assert api.found(path) == details
    assert details in api.found("/api-tokens/")["results"]
    assert secret not in str(list(AuditEntry.objects.values()))
    assert ApiClient(secret).found("/me/")["token"]["name"] == "ci"
    assert api.send("DELETE", path).status_code == 204
    assert ApiClient(secret).get("/me/").status_code == 401


def test_only_an_admin_reaches_other_users_and_their_tokens(admin, api):
    key = admin.found("/me/")["token"]["key"]

    assert [one["user"] for one in api.found("/api-tokens/")["results"]] == ["ann"]
    assert api.get(f"/api-tokens/{key}/").status_code == 404
    assert api.send("DELETE", f"/api-tokens/{key}/").status_code == 404
    for name in ("root", "nobody"):
        assert api.get(f"/users/{name}/").status_code == 403
        assert api.get(f"/api-tokens/?user={name}").status_code == 403
        assert api.post("/api-tokens/", {"name": "x", "user": name}).status_code == 403
    for_ann = admin.post("/api-tokens/", {"name": "x", "user": "ann"}).json()
    assert ApiClient(for_ann["token"]).found("/me/")["role"] == "operator"
    assert len(admin.found("/api-tokens/?user=ann")["results"]) == 2


@pytest.mark.parametrize("limit", [{"read_only": True}, {"clusters": ["a"]}])
def test_an_admins_limited_token_shows_itself_and_manages_nothing(admin, limit):
    builders.cluster_row("a")
    created = admin.post("/api-tokens/", {"name": "limited", **limit}).json()
    limited = ApiClient(created["token"])

    assert limit.items() <= limited.found("/me/")["token"].items()
    refused = [
        limited.get("/users/"),
        limited.get("/api-tokens/"),
        limited.post("/users/", {"name": "eve"}),
        limited.post("/users/root/password-link/"),
        limited.post("/api-tokens/", {"name": "wider"}),
        limited.send("DELETE", f"/api-tokens/{created['key']}/"),
    ]
    assert {response.status_code for response in refused} == {403}
    assert (User.objects.count(), ApiToken.objects.count()) == (1, 2)

"""The user's own account page: password, language, theme and API tokens."""

import re
from datetime import timedelta

import pytest
from django.contrib.auth.models import User
from django.test import Client
from django.utils import timezone

from clusters import actions
from clusters.actions.accounts.users import set_viewer
from clusters.models import ApiToken
from tests.web.conftest import Visitor

LIST = "/api/v1/clusters/"


def api_client(token):
    return Client(headers={"Authorization": f"Bearer {token}"})


def extract_token(page):
    return page.root.id("fresh-token").text


def test_account_page_links_to_all_settings(visitor):
    page = visitor.get("/account/")
    assert "ann" in page.text
    assert "Operator" in page.text
    assert page.root.one("a", href="/accounts/password/")
    pressed = {"aria-pressed": "true"}
    assert [b.text for b in page.root.all("button", **pressed)] == [
        "English",
        "Same as system",
    ]


def test_role_is_shown(visitor, ann):
    set_viewer(ann, viewer=True)
    assert "Viewer" in visitor.get("/account/").text


def test_token_is_shown_once_and_authenticates(visitor):
    page = visitor.post("/account/tokens/new/", name="ci", days=30)
    plain = extract_token(page)
    assert plain.startswith("pnl_")
    assert api_client(plain).get(LIST).status_code == 200
    token = ApiToken.objects.get()
    assert (token.name, token.user) == ("ci", visitor.user)
    assert round((token.expiry - token.created).total_seconds() / 86400) == 30
    again = visitor.get("/account/").html
    assert plain not in again
    assert plain[:15] in again


@pytest.mark.parametrize(
    "wrong",
    [{"name": ""}, {"name": "x" * 61}, {"days": "366"}, {"days": "0"}, {"days": "x"}],
)
def test_invalid_input_is_a_field_error_and_creates_no_token(visitor, wrong):
    page = visitor.post("/account/tokens/new/", {"name": "ci", "days": "30", **wrong})
    assert page.status == 422
    assert page.notes(next(iter(wrong)))
    assert not ApiToken.objects.exists()


def test_token_name_is_escaped(visitor):
    page = visitor.post("/account/tokens/new/", name="<b>x</b>", days=30)
    assert "<b>x</b>" not in page.html
    assert "<b>x</b>" in page.text


def test_token_is_revoked_after_confirmation(visitor):
    plain = actions.create_token("ann", "ci")
    (link,) = visitor.get("/account/").root.all("a", cls="danger")
    confirmation = visitor.get(link["href"])
    assert "Revoke ci?" in confirmation.text
    assert api_client(plain).get(LIST).status_code == 200
    assert visitor.post(link["href"]).redirect_url == "/account/"
    assert api_client(plain).get(LIST).status_code == 401
    assert "Revoked the token ci of ann." in visitor.get("/account/").text


def test_token_of_another_user_is_not_found(visitor, bob):
    actions.create_token("bob", "theirs")
    path = f"/account/tokens/{ApiToken.objects.get().token_key}/revoke/"
    assert "theirs" not in visitor.get("/account/").text
    assert visitor.get(path).status == visitor.post(path).status == 404
    assert ApiToken.objects.exists()


def test_last_use_is_stored_at_most_once_a_minute(visitor, django_assert_num_queries):
    client = api_client(actions.create_token("ann", "ci"))
    assert "never" in visitor.get("/account/").text
    before = timezone.now()
    client.get(LIST)
    first = ApiToken.objects.get().last_used
    assert before <= first <= timezone.now()
    client.get(LIST)
    assert ApiToken.objects.get().last_used == first
    ApiToken.objects.update(last_used=first - timedelta(seconds=61))
    client.get(LIST)
    assert ApiToken.objects.get().last_used >= first


def test_disabled_user_loses_session_and_token_access(ann):
    visitor, client = Visitor(ann), api_client(actions.create_token("ann", "ci"))
    assert (visitor.get("/").status, client.get(LIST).status_code) == (200, 200)
    User.objects.update(is_active=False)
    assert (visitor.get("/").status, client.get(LIST).status_code) == (302, 401)


def test_token_has_the_permissions_of_its_user(ann):
    client = api_client(actions.create_token("ann", "ci"))
    patch_request = {"path": "/api/v1/clusters/a/", "data": {"hands_off": True}}
    assert (
        client.patch(**patch_request, content_type="application/json").status_code
        == 404
    )
    set_viewer(ann, viewer=True)
    assert (
        client.patch(**patch_request, content_type="application/json").status_code
        == 403
    )
    assert client.get(LIST).status_code == 200


def test_menu_depends_on_the_role(visitor, ann):
    everyones = ["/account/#api-tokens"]
    assert visitor.get("/hosts/").root.one("a", href="/stores/")
    menu = visitor.get("/").root.id("settings-menu")
    assert [a["href"] for a in menu.all("a")] == everyones
    ann.is_superuser = ann.is_staff = True
    ann.save()
    menu = visitor.get("/").root.id("settings-menu")
    admins = ["/users/", "/channels/", *everyones, "/admin/"]
    assert [a["href"] for a in menu.all("a")] == admins
    menu = visitor.get("/").root.id("account-menu")
    assert [a["href"] for a in menu.all("a")] == ["/account/"]
    assert re.search("Log out", menu.text)

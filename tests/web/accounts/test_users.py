"""User management pages for superusers, outside the admin site."""

from urllib.parse import urlsplit

import pytest
from django.contrib.auth.models import User

from clusters import actions
from clusters.models import ApiToken
from clusters.models.roles import role_of
from tests.web.conftest import Visitor

PASSWORD = "a long enough one"
NEW = {"name": "eve", "role": "look", "is_active": "on"}


@pytest.fixture
def root(db):
    return Visitor(User.objects.create_superuser("root", password=PASSWORD))


def link_on(page):
    return urlsplit(page.root.id("link").text).path


def choose_password(visitor, path, password=PASSWORD):
    shown = visitor.get(path)
    sent = {"new_password1": password, "new_password2": password}
    return visitor.post(shown.redirect_url, sent)


def test_a_new_user_chooses_a_password_by_a_link_that_works_once(
    root, anonymous_visitor
):
    path = link_on(root.post("/users/new/", NEW))
    assert "no password yet" in root.get("/users/").text
    weak = choose_password(anonymous_visitor, path, "short")
    assert "too short" in weak.text
    assert choose_password(anonymous_visitor, path).redirect_url == "/accounts/login/"
    assert "The password is set." in anonymous_visitor.get("/accounts/login/").text
    entered = anonymous_visitor.post(
        "/accounts/login/", username="eve", password=PASSWORD
    )
    assert entered.redirect_url == "/"
    assert "Viewer" in anonymous_visitor.get("/account/").text
    again = Visitor().get(path)
    assert "This link was used, replaced or withdrawn, or has expired." in again.text
    assert again.status == 200


def test_old_password_works_until_the_reset_link_is_used(root):
    ann = User.objects.create_user("ann", password=PASSWORD)
    path = link_on(root.post(f"/users/{ann.pk}/password/"))
    assert Visitor().client.login(username="ann", password=PASSWORD)
    path = link_on(root.post(f"/users/{ann.pk}/password/"))  # login voids the first
    choose_password(Visitor(), path, "another long one")
    assert not Visitor().client.login(username="ann", password=PASSWORD)
    assert Visitor().client.login(username="ann", password="another long one")


def test_users_are_listed_with_their_roles(root, ann):
    actions.create_token("ann", "ci")
    User.objects.create_user("gone", is_active=False)
    text = root.get("/users/").text
    for expected in ("ann Operator", "root you Admin", "gone Operator disabled"):
        assert expected in text


def test_name_role_and_active_flag_change_in_one_form(root, ann):
    path = f"/users/{ann.pk}/"
    form = root.get(path).root
    assert form.id("id_name")["value"] == "ann"
    assert form.one("input", value="change").has("checked")
    assert form.one("input", name="is_active").has("checked")
    page = root.post(path, name="anna", role="look")
    assert page.redirect_url == "/users/"
    ann = User.objects.get(pk=ann.pk)
    assert (ann.username, role_of(ann), ann.is_active) == ("anna", "look", False)


@pytest.mark.parametrize(
    ("wrong", "words"),
    [
        ({"name": ""}, "required"),
        ({"name": "ROOT"}, "A user named ROOT already exists."),
        ({"name": "a b"}, "letters, digits"),
        ({"role": "king"}, "king"),
    ],
)
def test_invalid_value_is_a_field_error(root, ann, wrong, words):
    for path in ("/users/new/", f"/users/{ann.pk}/"):
        page = root.post(path, {**NEW, **wrong})
        assert page.status == 422
        assert words in page.notes(next(iter(wrong)))
    assert set(User.objects.values_list("username", flat=True)) == {"root", "ann"}


def test_last_superuser_cannot_be_demoted_or_deleted(root):
    number = root.user.pk
    page = root.post(f"/users/{number}/", name="root", role="look", is_active="on")
    assert page.status == 409
    assert "root is the last admin who can log in." in page.text
    page = root.post(f"/users/{number}/delete/", confirm="root")
    assert page.status == 409
    assert User.objects.get().is_superuser


def test_a_user_is_deleted_by_typing_the_name(root, ann):
    actions.create_token("ann", "ci")
    path = f"/users/{ann.pk}/delete/"
    assert "1 API token is deleted" in root.get(path).text
    page = root.post(path, confirm="bob")
    assert (page.status, page.notes("confirm")) == (422, "Type ann to confirm.")
    assert root.post(path, confirm="ann").redirect_url == "/users/"
    assert not User.objects.filter(username="ann").exists()


def test_a_token_of_a_user_is_revoked_from_their_page(root, ann):
    actions.create_token("ann", "ci")
    page = root.get(f"/users/{ann.pk}/")
    link = page.root.one("table").one("a", cls="danger")["href"]
    assert root.post(link).redirect_url == f"/users/{ann.pk}/"
    assert not ApiToken.objects.exists()


def test_unknown_user_is_not_found(root):
    for path in ("/users/999/", "/users/999/delete/", f"/users/{10**30}/"):
        assert root.get(path).status == 404

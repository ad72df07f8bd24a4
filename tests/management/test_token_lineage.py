"""What revoking, rotating, pausing and confirming a token say, and what they refuse.

test_withdrawn_access.py has which credentials end.
"""

from datetime import timedelta
from importlib import import_module

import pytest
import time_machine
from allauth.socialaccount.models import SocialAccount
from django.apps import apps
from django.contrib.auth.models import User
from django.contrib.auth.tokens import default_token_generator
from django.core.management import call_command
from django.utils import timezone
from django.utils.http import urlsafe_base64_encode

from clusters import actions
from clusters.actions.accounts.restored_tokens import confirm_tokens
from clusters.actions.accounts.users import UserRequest
from clusters.core.errors import PanelError
from clusters.models import ApiToken, AuditEntry, PasswordLink, TokenOrigin
from clusters.models.accounts.withdrawal import suspend_restored_access
from clusters.models.operation import Via
from clusters.web.accounts.account import ChangePassword
from tests.support.accounts.credentials import (
    key_of,
    make_token,
    rest,
    row_of,
    run_remotely,
    single_sign_on,
    works,
)
from tests.support.builders import make_actor
from tests.web.conftest import Visitor

pytestmark = pytest.mark.django_db
PASSWORD = "a long enough password"


@pytest.fixture
def root():
    return Visitor(User.objects.create_superuser("root", password=PASSWORD))


@pytest.fixture
def deploy(root):
    """A token of the admin eve."""
    User.objects.create_superuser("eve", password=PASSWORD)
    User.objects.create_user("bob")
    return actions.create_token("eve", "deploy")


def page_of(name):
    return f"/users/{User.objects.get(username=name).pk}/"


def test_a_former_admin_keeps_no_access_through_others(deploy, manage):
    own, delegated = make_token(deploy, "own"), make_token(deploy, "ci", user="root")
    descendant = make_token(delegated, "next", user="eve")
    rest(deploy, "post", "users/root/password-link/")

    done = manage("change_user", "eve", "--role", "viewer")

    assert f"have ended: {key_of(delegated)} (root)." in done.out + done.err
    assert [works(t) for t in (deploy, own, delegated, descendant)] == [
        True,
        True,
        False,
        False,
    ]
    assert not PasswordLink.objects.exists()


def test_each_confirmation_names_the_owner_and_what_else_ends(root, deploy, manage):
    child = key_of(make_token(deploy, "<b>ci", user="bob"))
    rest(deploy, "post", "users/bob/password-link/")

    page = root.get(f"/account/tokens/{key_of(deploy)}/revoke/")
    admin = root.get(f"/admin/clusters/apitoken/{row_of(deploy).pk}/delete/")
    printed = manage("revoke_api_token", key_of(deploy)).out

    assert page.root.one("dl").all("dd")[0].text == "eve"
    for text in (page.text, admin.text):
        assert "the token <b>ci of bob" in text
        assert "the password link of bob" in text
    assert printed.startswith(f"Revoked the token {key_of(deploy)} of eve.\n")
    assert f"were revoked too: {child} (bob)." in printed
    assert "have ended: bob." in printed
    entry = AuditEntry.objects.get(action="api_token.revoke")
    assert entry.old == {"user": "eve", "descendants": [child], "links_of": ["bob"]}


def test_disabling_says_what_has_ended(root, deploy, manage):
    child = key_of(make_token(deploy, "ci", user="bob"))
    others = f"end with them: {child} (bob)."
    assert others in root.get(f"{page_of('eve')}delete/").text

    done = manage("change_user", "eve", "--no-active")

    assert "API tokens of eve have ended" in done.err
    assert others in done.err
    entry = AuditEntry.objects.get(action="user.change")
    assert entry.old["api_tokens"] == sorted([key_of(deploy), child])
    assert manage("change_user", "eve", "--no-active").err == ""
    own = actions.create_token("root", "own")
    answer = rest(own, "patch", "users/bob/", {"is_active": False}).json()
    assert [warning["code"] for warning in answer["warnings"]] == ["access_ended"]


def test_a_disabled_user_gets_no_password_link_on_the_pages(root):
    created = root.post("/users/new/", name="new", role="look")

    assert created.redirect_url == "/users/"
    assert root.post(f"{page_of('new')}password/").status == 409


def test_a_password_change_does_not_enable_a_user_who_was_disabled_meanwhile(deploy):
    fields = {"old_password": PASSWORD}
    fields |= dict.fromkeys(("new_password1", "new_password2"), "another long one")
    form = ChangePassword.form_class(User.objects.get(username="eve"), fields)
    assert form.is_valid()
    User.objects.filter(username="eve").update(is_active=False)

    form.save()

    eve = User.objects.get(username="eve")
    assert (eve.is_active, eve.check_password("another long one")) == (False, True)


def test_the_first_token_of_many_rotations_stays_revocable(root, deploy):
    token = deploy
    for name in ("second", "third", "fourth"):
        old, token = token, make_token(token, name)
        path = f"api-tokens/{key_of(old)}/"
        assert [rest(token, "delete", path).status_code for _ in range(2)] == [204, 404]
    (listed,) = rest(token, "get", "api-tokens/").json()["results"]
    assert listed["made_with"] == key_of(old)
    rows = [row.text for row in root.get(page_of("eve")).root.one("tbody").all("tr")]
    assert [row.split()[0] for row in rows] == ["fourth", "deploy"]
    assert "Replaced by tokens" in rows[1]
    stranger = actions.create_token("bob", "own")
    assert rest(stranger, "delete", f"api-tokens/{key_of(deploy)}/").status_code == 404
    assert works(token)

    assert root.post(f"/account/tokens/{key_of(deploy)}/revoke/").status == 302

    assert not works(token)
    assert "deploy" not in root.get(page_of("eve")).text.replace("token deploy", "")


def test_a_successor_with_the_same_name_does_not_hide_the_replaced_token(
    deploy, manage
):
    hidden = make_token(deploy, "hidden")
    decoy = make_token(hidden, "deploy")
    run_remotely(hidden, "revoke_api_token", key_of(deploy))

    refused = manage("revoke_api_token", "deploy")

    assert refused.code == 2
    assert f"{key_of(decoy)} (eve), {key_of(deploy)} (eve)" in refused.err


def test_only_descendants_can_be_kept(deploy):
    first, second, third = (make_token(deploy, name) for name in "abc")
    path = f"api-tokens/{key_of(deploy)}/?keep="
    for other in (key_of(deploy), key_of(actions.create_token("eve", "other")), "x"):
        errors = rest(deploy, "delete", path + other).json()["errors"]
        assert errors["keep"][0]["code"] == "not_a_descendant"

    rest(deploy, "delete", f"{path}{key_of(first)}&keep={key_of(second)}")

    assert list(map(works, (deploy, first, second, third))) == [
        False,
        True,
        True,
        False,
    ]


def test_a_request_that_outlives_its_token_makes_nothing(deploy):
    row = row_of(deploy)
    actor = actions.Actor(user=row.user, via=Via.REST, token=row)
    actions.revoke_api_token(make_actor(), key_of(deploy))

    with pytest.raises(PanelError, match="was revoked"):
        actions.new_api_token(actor, "late")
    with pytest.raises(PanelError, match="was revoked"):
        actions.password_link(actor, row.user_id)

    assert not ApiToken.objects.exists()


def test_a_token_of_single_sign_on_pauses_until_the_next_login(root, manage):
    with time_machine.travel(timezone.now()) as clock:
        single_sign_on("sam", "oncall")
        clock.shift(timedelta(days=29))
        token = actions.create_token("sam", "script")
        assert works(token)
        clock.shift(timedelta(days=1))

        refused = rest(token, "get", "me/")

        assert (refused.status_code, refused.json()["code"]) == (401, "token_paused")
        assert "sam has not logged in" in refused.json()["detail"]
        assert refused["WWW-Authenticate"] == "Bearer"
        assert "paused until its user logs in" in manage("list_api_tokens").out
        assert "A login resumes it" in Visitor(root.user).get(page_of("sam")).text
        single_sign_on("sam", "oncall")
        assert works(token)


def test_renaming_a_suspended_account_does_not_disable_it(root, manage):
    single_sign_on("sam", "oncall")
    single_sign_on("sam")

    assert (
        "suspended: no group" in manage("change_user", "sam", "--rename", "sammy").out
    )
    assert "suspended: no group" in root.get("/users/").text
    assert manage("change_user", "sammy", "--active").code == 3
    assert single_sign_on("sam", "oncall").username == "sammy"


def test_restored_tokens_are_listed_and_confirmed_on_the_machine(root, deploy, manage):
    other = actions.create_token("bob", "other")
    suspend_restored_access()
    problem = rest(deploy, "get", "me/").json()
    assert (problem["status"], problem["code"]) == (401, "token_suspended")
    assert problem["advice"].endswith(f"etcdpanel token confirm {key_of(deploy)}")
    assert f"token confirm {key_of(deploy)}" in root.get(page_of("eve")).text

    assert manage("confirm_api_tokens").out.count("suspended by a restore") == 2
    assert manage("confirm_api_tokens", key_of(deploy), "unknown").code == 2
    assert manage("confirm_api_tokens", key_of(deploy), "--all").code == 2
    with pytest.raises(PanelError, match="only on the panel's machine"):
        confirm_tokens(make_actor(root.user), None)
    assert (works(deploy), works(other)) == (False, False)

    left = manage("confirm_api_tokens", key_of(deploy), "--json").json()["suspended"]
    assert [token["name"] for token in left] == ["other"]
    assert (works(deploy), works(other)) == (True, False)
    assert "No API token is suspended." in manage("confirm_api_tokens", "--all").out
    assert works(other)
    entries = AuditEntry.objects.filter(action="api_token.confirm", outcome="succeeded")
    assert {entry.target for entry in entries} == {"deploy", "other"}


def upgrade():
    for model in (PasswordLink, TokenOrigin):
        model.objects.all().delete()
    module = import_module("clusters.migrations.0091_earlier_credentials")
    for operation in module.Migration.operations:
        operation.code(apps, None)


def test_the_upgrade_ends_the_access_of_disabled_users_only(root, deploy):
    eve, bob = (User.objects.get(username=name) for name in ("eve", "bob"))
    session, own = Visitor(eve), actions.create_token("bob", "own")
    links = [
        f"/accounts/set-password/{urlsafe_base64_encode(str(user.pk).encode())}/"
        f"{default_token_generator.make_token(user)}/"
        for user in (eve, bob)
    ]
    User.objects.filter(pk=eve.pk).update(is_active=False)

    upgrade()

    User.objects.update(is_active=True)
    assert (works(deploy), works(own)) == (False, True)
    assert [each.get("/account/").status for each in (session, root)] == [302, 200]
    assert [Visitor().get(link).status for link in links] == [200, 302]
    root.post(f"{page_of('bob')}password/")
    assert Visitor().get(links[1]).status == 200


def test_the_upgrade_starts_the_30_days(deploy):
    single_sign_on("sam", "oncall")
    earlier = actions.create_token("sam", "earlier")
    SocialAccount.objects.update(last_login=timezone.now() - timedelta(days=100))
    ApiToken.objects.update(pauses_at=None)

    upgrade()

    tokens = (earlier, actions.create_token("sam", "later"), deploy)
    with time_machine.travel(timezone.now() + timedelta(days=29)) as clock:
        assert list(map(works, tokens)) == [True, True, True]
        clock.shift(timedelta(days=1))
        assert list(map(works, tokens)) == [False, False, True]


def test_the_upgrade_reads_the_origins_of_tokens_from_the_audit_log(deploy):
    child = make_token(deploy, "ci", user="bob")
    make_token(child, "ci")
    actions.new_api_token(make_actor(), "ci", username="bob")
    before = list(TokenOrigin.objects.order_by("key").values())

    upgrade()

    assert len(before) == 2
    assert list(TokenOrigin.objects.order_by("key").values()) == before


@pytest.mark.parametrize("maker", ["unique", "ambiguous", "gone"])
def test_the_upgrade_ends_all_that_the_tokens_of_a_disabled_user_made(deploy, maker):
    if maker == "ambiguous":
        actions.create_token("eve", "deploy")
    child = make_token(deploy, "ci", user="root")
    grandchild, own = make_token(child, "job"), actions.create_token("root", "own")
    rest(child, "post", "users/bob/password-link/")
    if maker == "gone":
        ApiToken.objects.filter(name="deploy").delete()
    User.objects.filter(username="eve").update(is_active=False)

    upgrade()

    assert list(map(works, (child, grandchild, own))) == [False, False, True]
    assert not PasswordLink.objects.filter(user__username="bob").exists()


def test_the_upgrade_reads_who_made_a_password_link_from_the_audit_log(root, deploy):
    for name in ("ann", "both"):
        User.objects.create_user(name)
    for name in ("bob", "both"):
        rest(deploy, "post", f"users/{name}/password-link/")
    for name in ("ann", "both"):
        root.post(f"{page_of(name)}password/")
    bob = User.objects.get(username="bob")
    actions.change_user(make_actor(), bob.pk, UserRequest(name="rob"))

    upgrade()

    links = PasswordLink.objects.exclude(user__is_superuser=True)
    assert set(
        links.values_list("user__username", "issuer__username", "made_with")
    ) == {
        ("ann", "root", ""),
        ("rob", "eve", key_of(deploy)),
    }


def test_the_upgrade_ends_the_password_links_that_a_disabled_admin_made(root, deploy):
    root.post(f"{page_of('bob')}password/")
    User.objects.filter(username="root").update(is_active=False)

    upgrade()

    assert [link.user.username for link in PasswordLink.objects.all()] == ["eve"]


@pytest.mark.django_db(transaction=True)
def test_the_upgrade_runs_on_the_tables_of_the_earlier_release(deploy):
    child, own = make_token(deploy, "ci", user="bob"), actions.create_token("root", "x")
    rest(own, "post", "users/bob/password-link/")
    User.objects.filter(username="eve").update(is_active=False)

    try:
        call_command("migrate", "clusters", "0088", verbosity=0)
    finally:
        call_command("migrate", "clusters", verbosity=0)

    assert (works(child), works(own)) == (False, True)
    assert PasswordLink.objects.get(user__username="bob").made_with == key_of(own)

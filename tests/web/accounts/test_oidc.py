"""Login with OpenID Connect, against a real provider."""

import json
import socket
import uuid
from dataclasses import replace
from datetime import timedelta
from urllib.parse import urlsplit

import jwt
import pytest
import requests
from allauth.socialaccount.models import SocialAccount
from allauth.socialaccount.providers.oauth2.client import OAuth2Client
from cryptography.hazmat.primitives.asymmetric import ec
from django.contrib.auth.models import User
from django.contrib.auth.tokens import default_token_generator
from django.contrib.sessions.models import Session
from django.core.exceptions import ImproperlyConfigured
from django.test import Client
from django.urls import reverse
from django.utils import timezone
from django.utils.http import urlsafe_base64_encode

from clusters import actions
from clusters.core.oidc import TOKEN_AUTH_METHODS
from clusters.models.audit import AuditEntry
from clusters.models.roles import role_of
from clusters.web.accounts import oidc_client
from etcdpanel import oidc_settings
from tests.support.accounts.oidc import CLIENT_ID, CLIENT_SECRET, oidc_provider
from tests.support.ports import free_port
from tests.web.conftest import Visitor

pytestmark = pytest.mark.real

PANEL = "http://127.0.0.1:8000"  # only the provider's redirects name it
START = "/accounts/oidc/login/"
PASSWORD = "a long local password"


@pytest.fixture(scope="module")
def provider(tmp_path_factory):
    with oidc_provider(tmp_path_factory.mktemp("oidc")) as provider:
        provider.register_panel(PANEL)
        yield provider


@pytest.fixture(autouse=True)
def _configured(provider, settings, monkeypatch, db):
    for name, value in provider.environment.items():
        monkeypatch.setenv(name, value)
    settings.PANEL_OIDC = oidc_settings.from_environment()
    settings.PANEL_PUBLIC_URL = PANEL


@pytest.fixture
def root():
    return Visitor(User.objects.create_superuser("root", "r@example.org", PASSWORD))


class Person:
    """A user at the provider, who is "bo" unless a claim says otherwise."""

    def __init__(self, provider):
        self.provider, self.name = provider, uuid.uuid4().hex

    def get_callback(self, visitor, groups, next_url="", **claims):
        self.provider.set_user(self.name, groups, **{"login": "bo", **claims})
        url = visitor.post(START, next=next_url).root.id("provider")["href"]
        parts = urlsplit(self.provider.authorize(url, self.name))
        return f"{parts.path}?{parts.query}"

    def log_in(self, *groups, **options):
        visitor = Visitor()
        self.page = visitor.get(self.get_callback(visitor, list(groups), **options))
        return visitor


@pytest.fixture
def person(provider):
    return Person(provider)


def is_logged_in(visitor):
    return visitor.client.get("/api/v1/clusters/").status_code == 200


def bo():
    return User.objects.get(username="bo")


def test_each_login_sets_the_highest_role_of_the_groups(person):
    for groups, role, admin_site in [
        (("staff", "admins"), "superuser", 200),
        (("developers", "other"), "change", 302),
        (("staff",), "look", 302),
    ]:
        visitor = person.log_in(*groups)
        assert role_of(User.objects.get()) == role
        assert visitor.get("/admin/").status == admin_site
    entries = AuditEntry.objects.filter(action__startswith="user.").order_by("pk")
    assert [(e.action, e.old.get("role"), e.new["role"]) for e in entries] == [
        ("user.create", None, "admin"),
        ("user.change", "admin", "operator"),
        ("user.change", "operator", "viewer"),
    ]
    assert entries.last().old == {"role": "operator", "groups": ["developers"]}
    assert (
        AuditEntry.objects.filter(action="session.login", user_name="bo").count() == 3
    )
    account = visitor.get("/account/").text
    assert "Glewlwyd" in account
    assert "Change password" not in account


@pytest.mark.parametrize(
    ("asked", "target"), [("/hosts/", "/hosts/"), ("//example.org/", "/")]
)
def test_login_returns_only_to_a_page_of_the_panel(person, asked, target):
    person.log_in("staff", next_url=asked)
    assert person.page.redirect_url == target


@pytest.mark.parametrize("groups", [(), ("other", "Admins")])
def test_an_identity_without_a_mapped_group_gets_no_account(person, groups):
    assert not is_logged_in(person.log_in(*groups))
    assert person.page.status == 403
    assert "is in no group that has access" in person.page.text
    assert not User.objects.exists()
    entry = AuditEntry.objects.get()
    assert (entry.code, entry.target) == ("no_mapped_group", "bo")


def test_losing_all_groups_ends_sessions_and_tokens_for_good(person, root):
    earlier = person.log_in("admins")
    token = actions.create_token("bo", "script")
    script = Client(headers={"Authorization": f"Bearer {token}"})

    assert not is_logged_in(person.log_in("other"))
    assert script.get("/api/v1/clusters/").status_code == 401
    root.post(f"/users/{bo().pk}/", name="bo", role="look", is_active="on")
    assert not bo().is_active

    assert is_logged_in(person.log_in("admins"))
    assert not is_logged_in(earlier)
    assert script.get("/api/v1/clusters/").status_code == 401


def test_a_group_overage_refuses_the_login_and_changes_nothing(person, monkeypatch):
    earlier = person.log_in("oncall")
    token = actions.create_token("bo", "script")
    script = Client(headers={"Authorization": f"Bearer {token}"})
    fetch_claims = oidc_client._fetch_claims

    def send_a_reference(*args):  # as Microsoft Entra ID does above 200 groups
        claims = fetch_claims(*args)
        del claims["groups"]
        return claims | {"_claim_names": {"groups": "src1"}}

    monkeypatch.setattr(oidc_client, "_fetch_claims", send_a_reference)

    assert not is_logged_in(person.log_in("oncall"))
    assert "Glewlwyd did not send your groups" in person.page.text
    assert AuditEntry.objects.latest("pk").code == "oidc_group_overage"
    assert is_logged_in(earlier)
    assert script.get("/api/v1/clusters/").status_code == 200


@pytest.mark.parametrize("registered", TOKEN_AUTH_METHODS)
@pytest.mark.parametrize("configured", ["", *TOKEN_AUTH_METHODS])
def test_the_client_may_be_registered_for_either_method(
    provider, person, settings, request, registered, configured
):
    request.addfinalizer(lambda: provider.register_panel(PANEL))
    provider.register_panel(PANEL, [registered])
    settings.PANEL_OIDC = replace(settings.PANEL_OIDC, token_auth_method=configured)

    assert is_logged_in(person.log_in("staff")) == (configured in {"", registered})


def test_an_unknown_method_is_refused(monkeypatch):
    monkeypatch.setenv("ETCDPANEL_OIDC_TOKEN_AUTH_METHOD", "private_key_jwt")
    with pytest.raises(ImproperlyConfigured, match="client_secret_basic or"):
        oidc_settings.from_environment()


def test_an_account_that_an_admin_disabled_stays_disabled(person, root):
    person.log_in("staff")
    assert root.post(f"/users/{bo().pk}/", name="bo", role="look").status == 302
    for groups in ("other", "admins"):
        assert not is_logged_in(person.log_in(groups))
    assert "Your account is disabled" in person.page.text


def test_the_same_name_and_email_are_another_account(provider, root):
    for expected in ("ROOT-oidc", "ROOT-oidc2"):
        visitor = Person(provider).log_in("staff", login="ROOT", email="r@example.org")
        assert visitor.client.session["_auth_user_id"] == str(
            User.objects.get(username=expected, is_superuser=False).pk
        )
    assert root.get("/users/").status == 200


def test_a_new_name_at_the_provider_is_the_same_account(person):
    person.log_in("staff")
    assert is_logged_in(person.log_in("staff", login="renamed"))
    assert User.objects.get().username == "bo"


def test_no_page_gives_or_accepts_a_password(person, root):
    own = person.log_in("admins")
    user = bo()
    assert own.get("/accounts/password/").status == 409
    assert own.get("/accounts/second-factor/").status == 409
    assert root.post(f"/users/{user.pk}/password/").status == 409
    assert root.get(f"/admin/auth/user/{user.pk}/password/").status == 403
    uid = urlsafe_base64_encode(str(user.pk).encode())
    link = reverse("set_password", args=[uid, default_token_generator.make_token(user)])
    assert "has expired" in Visitor().get(link).text

    user.set_password(PASSWORD)  # as `etcdpanel changepassword` does
    user.save()
    for path in ("/accounts/login/", "/admin/login/"):
        visitor = Visitor()
        visitor.post(path, username="bo", password=PASSWORD)
        assert not is_logged_in(visitor)


def test_the_panel_cannot_change_the_role(person, root):
    person.log_in("staff")
    fields = {"name": "bo", "role": "superuser", "is_active": "on"}
    assert root.post(f"/users/{bo().pk}/", fields).status == 409
    path = f"/admin/auth/user/{bo().pk}/change/"
    assert root.get(path).status == 200
    assert root.post(path, username="bo", is_superuser="on").status == 302
    assert (role_of(bo()), bo().is_active) == ("look", True)


def test_the_last_local_admin_stays(person, root):
    page = person.log_in("admins").post(
        f"/users/{root.user.pk}/delete/", confirm="root"
    )
    assert "root is the last admin" in page.text


def test_a_required_second_factor_is_left_to_the_provider(person, settings):
    settings.PANEL_REQUIRE_SECOND_FACTOR = "all"
    assert is_logged_in(person.log_in("admins"))


def test_a_callback_works_once_and_only_in_its_browser(person):
    visitor, other = Visitor(), Visitor()
    callback = person.get_callback(visitor, ["staff"])
    assert other.get(callback).status == 400
    assert not is_logged_in(other)
    assert [visitor.get(callback).status for _ in range(2)] == [302, 400]


def test_starting_another_login_does_not_extend_the_session(person):
    visitor = person.log_in("staff")
    end = Session.objects.get().expire_date
    assert visitor.post(START).status == 200
    assert Session.objects.get().expire_date == end


def test_abandoned_logins_leave_no_sessions_behind():
    Visitor().post(START)
    abandoned = Session.objects.get()
    assert abandoned.expire_date <= timezone.now() + timedelta(minutes=15)
    Session.objects.update(expire_date=timezone.now() - timedelta(seconds=1))
    Visitor().post(START)
    assert Session.objects.get().pk != abandoned.pk


def test_a_completed_login_lasts_for_hours(person):
    person.log_in("staff")
    assert Session.objects.get().expire_date > timezone.now() + timedelta(hours=11)


def test_the_id_token_must_have_the_providers_signature(person, monkeypatch, caplog):
    exchange_code = OAuth2Client.get_access_token

    def sign_with_another_key(*args, **options):
        tokens = exchange_code(*args, **options)
        parts = jwt.decode_complete(
            tokens["id_token"], options={"verify_signature": False}
        )
        key = jwt.Key.load(ec.generate_private_key(ec.SECP256R1()), "ES256")
        return tokens | {
            "id_token": jwt.encode(parts["payload"], key, headers=parts["header"])
        }

    monkeypatch.setattr(OAuth2Client, "get_access_token", sign_with_another_key)
    assert not is_logged_in(person.log_in("admins"))
    assert person.page.status == 502
    assert "Signature verification failed" in caplog.text


def test_a_refusal_by_the_provider_is_shown(person):
    visitor = Visitor()
    page = visitor.get(f"{person.get_callback(visitor, ['staff'])}&error=access_denied")
    assert "Glewlwyd did not log you in (access_denied)." in page.text
    assert not is_logged_in(visitor)


def test_a_wrong_client_secret_is_reported_without_the_secret(person, settings, caplog):
    settings.PANEL_OIDC = replace(settings.PANEL_OIDC, client_secret="mistyped-secret")
    assert not is_logged_in(person.log_in("admins"))
    assert person.page.status == 502
    assert "Error retrieving access token" in caplog.text
    assert "mistyped-secret" not in caplog.text + person.page.html


def test_the_provider_must_have_the_configured_issuer(provider, settings, caplog):
    settings.PANEL_OIDC = replace(settings.PANEL_OIDC, issuer=f"{provider.issuer}/.")
    assert Visitor().post(START).status == 502
    assert f"issuer is {provider.issuer}" in caplog.text


@pytest.mark.parametrize("fault", ["refuses", "hangs"])
def test_a_local_admin_logs_in_while_the_provider_is_down(root, settings, fault):
    settings.SOCIALACCOUNT_REQUESTS_TIMEOUT = 0.2
    port, visitor = free_port(), Visitor()
    settings.PANEL_OIDC = replace(
        settings.PANEL_OIDC, issuer=f"http://127.0.0.1:{port}"
    )
    with socket.create_server(("127.0.0.1", port)) as listener:
        if fault == "refuses":
            listener.close()
        page = visitor.post(START)
        assert page.status == 503
        assert "The panel cannot connect to Glewlwyd." in page.text
        action = page.root.one("form", action="/accounts/login/")["action"]
        visitor.post(action, username="root", password=PASSWORD)
    assert is_logged_in(visitor)


def test_without_a_provider_there_is_no_button(settings):
    assert START in Visitor().get("/accounts/login/").html
    settings.PANEL_OIDC = None
    assert START not in Visitor().get("/accounts/login/").html
    assert Visitor().post(START).redirect_url == "/accounts/login/"


@pytest.fixture
def rewrite(monkeypatch):
    """Return a function that has `change` edit the provider's responses for a path."""
    send = requests.Session.send

    def register(path, change):
        def send_and_change(session, request, **options):
            response = send(session, request, **options)
            if urlsplit(request.url).path.rstrip("/").endswith(path):
                response._content = change(response).encode()
            return response

        monkeypatch.setattr(requests.Session, "send", send_and_change)

    return register


@pytest.mark.parametrize("name", ["userinfo_endpoint", "jwks_uri"])
def test_only_the_userinfo_endpoint_is_optional(person, rewrite, caplog, name):
    visitor = Visitor()
    callback = person.get_callback(visitor, ["oncall"])
    rewrite(
        "openid-configuration",
        lambda found: json.dumps({k: v for k, v in found.json().items() if k != name}),
    )

    visitor.get(callback)

    assert is_logged_in(visitor) == (name == "userinfo_endpoint")
    assert ("configuration has no jwks_uri" in caplog.text) == (name == "jwks_uri")


@pytest.mark.parametrize(
    ("secret", "claims", "role"),
    [
        (None, {}, "superuser"),
        (None, {"aud": CLIENT_ID}, "superuser"),
        (None, {"aud": "another client"}, None),
        (None, {"iss": "https://other.example.org"}, None),
        (None, {"sub": "another user"}, None),
        ("another secret" * 3, {}, None),
    ],
)
@pytest.mark.filterwarnings("ignore:The HMAC key")
def test_a_signed_userinfo_response_is_verified(person, rewrite, secret, claims, role):
    def sign(response):
        response.headers["Content-Type"] = "application/jwt; charset=utf-8"
        signed = response.json() | {"groups": ["admins"], **claims}
        return jwt.encode(
            signed, jwt.Key.load(secret or CLIENT_SECRET, "HS256"), "HS256"
        )

    rewrite("userinfo", sign)

    assert is_logged_in(person.log_in("staff")) == bool(role)
    assert [role_of(user) for user in User.objects.filter(username="bo")] == (
        [role] if role else []
    )


def test_subjects_of_255_characters_keep_their_own_accounts(person, monkeypatch):
    fetch_claims = oidc_client._fetch_claims
    endings = iter("aba")
    monkeypatch.setattr(
        oidc_client,
        "_fetch_claims",
        lambda *args: fetch_claims(*args) | {"sub": "s" * 254 + next(endings)},
    )

    assert all(is_logged_in(person.log_in("staff")) for _ in range(3))

    accounts = SocialAccount.objects.order_by("pk")
    assert [one.user.username for one in accounts] == ["bo", "bo-oidc"]
    assert all(
        len(one.uid) <= one._meta.get_field("uid").max_length for one in accounts
    )

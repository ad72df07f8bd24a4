"""Adding an application: its input, repeats and interruptions, on a fake cluster."""

import pytest
from django.apps import apps

from clusters.actions.applications import add_application
from clusters.actions.authentication import read_auth
from clusters.actions.tls import client_certificates
from clusters.actions.tls.client_certificates import issue_certificate
from clusters.core.auth.applications import ApplicationRequest
from clusters.core.auth.permissions import build_permission
from clusters.core.errors import PanelError, Unavailable
from clusters.core.etcd.credentials import EtcdLogin
from clusters.core.text import quote
from clusters.engine.auth.changes import _open_store
from clusters.etcd.fake_auth_store import FakeAuthStore
from clusters.models import AuditEntry, ClientCertificate, Cluster
from clusters.pki.inspection import describe
from clusters.queries.advisory import collect_advisory
from tests.engine.auth.test_changes import change, enable
from tests.engine.conftest import ACTOR

AGAIN = ("application_exists",)
PREFIX = (build_permission("/app/", prefix=True),)


def add(name="app", prefix=None, *, accept=(), prepares=True, **fields):
    """Add an application; if it `prepares` clients, also without authentication."""
    accept = (*accept, "prefix_not_enforced") if prepares else accept
    request = ApplicationRequest(name=name, prefix=prefix, accept=accept, **fields)
    return add_application(ACTOR, "a", request)


def refusal(*arguments, **fields):
    """Return the code of a request that must leave everything as it is."""
    before = read_auth(ACTOR, "a"), ClientCertificate.objects.count()
    with pytest.raises(PanelError) as refused:
        add(*arguments, **fields)
    assert (read_auth(ACTOR, "a"), ClientCertificate.objects.count()) == before
    return refused.value.code


def warnings_of(function, *arguments, **fields):
    with collect_advisory() as found:
        function(*arguments, **fields)
    return [warning.code for warning in found]


def logs_in(user, password):
    store = _open_store(Cluster.objects.get())
    return store.accepts(EtcdLogin(user=user, password=password))


def test_without_tls_it_gets_a_role_a_user_and_a_password(cluster):
    added = add(" app ")

    state = read_auth(ACTOR, "a")
    assert (state.users, state.roles) == ({"app": ("app",)}, {"app": PREFIX})
    assert (added.certificate, added.is_enforced) == (None, False)
    assert logs_in("app", added.password)


def test_with_tls_a_password_comes_with_a_gateway_certificate(form):
    form(tls=True)

    named, gateway = add(), add("patroni", login=" Password")

    assert named.password is None
    assert describe(named.certificate.certificate).common_name == "app"
    assert describe(gateway.certificate.certificate).common_name == ""
    assert logs_in("patroni", gateway.password)


def test_no_secret_is_stored_or_logged(form, caplog):
    form(tls=True)
    caplog.set_level("DEBUG")

    added = add(login="password")

    rows = [list(model._base_manager.values()) for model in apps.get_models()]
    for secret in (added.password, added.certificate.key.splitlines()[1]):
        assert secret not in f"{rows} {caplog.text} {added}"
    entries = AuditEntry.objects.filter(target="app", outcome="succeeded")
    assert {e.action for e in entries} == {
        "etcd_auth.add_application",
        "certificate.issue",
    }


def test_bad_input_changes_nothing(cluster):
    names = {"": "required", "a b": "invalid", "a:b": "invalid", "-a": "invalid"}
    names |= dict.fromkeys(("root", "Root", "etcdpanel", "all-keys"), "name_reserved")
    prefixes = {"": "required", "  ": "required", "k" * 1025: "too_long"}
    prefixes |= dict.fromkeys(("/app/*", "a\nb", r"\xff", r"\x00", "\ud800"), "invalid")

    assert {name: refusal(name) for name in names} == names
    assert {prefix: refusal("app", prefix) for prefix in prefixes} == prefixes
    assert refusal(login="certificate") == "tls_not_enabled"
    assert refusal(login="token") == "invalid"


@pytest.mark.parametrize(
    ("prefix", "key", "warnings"),
    [
        (" /app/ ", "/app/hello", []),
        ("app:", "app:hello", []),
        ("/订单/", "/订单/hello", []),
        (r"a\\b\x2a", "a\\b*hello", []),
        ("/app", "/app/hello", ["prefix_wide"]),
        ("/", "/hello", ["prefix_wide"]),
    ],
)
def test_the_example_key_is_under_the_prefix(cluster, prefix, key, warnings):
    enable()
    if warnings:
        assert [refusal("app", prefix)] == warnings

    added = add("app", prefix, accept=warnings)

    (granted,) = read_auth(ACTOR, "a").roles["app"]
    assert added.application.example_key == key
    assert key.encode().startswith(granted.keys.key)


def test_it_warns_about_keys_that_another_role_has(cluster):
    enable()
    add("app2")

    add("app")
    assert refusal("inner", "/app/inner/") == "prefix_shared"
    assert refusal("outer", "/app", accept=["prefix_wide"]) == "prefix_shared"


def test_a_repeat_replaces_the_password_only_if_accepted(cluster):
    first = add()

    assert refusal() == "application_exists"
    assert logs_in("app", first.password)
    second = add(accept=AGAIN)
    assert logs_in("app", second.password)
    assert not logs_in("app", first.password)


def test_a_repeat_for_a_certificate_does_not_interrupt_the_user(form, monkeypatch):
    form(tls=True)
    add()
    monkeypatch.delattr(FakeAuthStore, "apply")

    assert refusal() == "application_exists"
    assert refusal(accept=AGAIN) == "earlier_certificates"
    add(accept=(*AGAIN, "earlier_certificates"))
    assert ClientCertificate.objects.filter(revoked_at=None).count() == 2


def test_it_never_widens_or_takes_over_another_user_or_role(cluster):
    add()
    change("add_role", "empty")
    change("add_user", "ann", password="secret", grant_roles=("empty",))

    assert refusal("app", "/other/", accept=AGAIN) == "role_exists"
    assert refusal("empty", accept=AGAIN) == "role_exists"
    assert refusal("ann", accept=AGAIN) == "user_exists"


def test_the_password_of_a_replaced_user_gains_no_access(form):
    form(tls=True)
    change("add_user", "app", password="secret")

    assert refusal() == "application_exists"
    add(accept=AGAIN)
    assert not logs_in("app", "secret")


@pytest.mark.parametrize("calls", [1, 2, 3, 4])
def test_a_repeat_completes_an_interrupted_request(cluster, monkeypatch, calls):
    apply, made = FakeAuthStore.apply, []

    def apply_then_fail(store, call):
        apply(store, call)
        made.append(call)
        if len(made) == calls:
            raise Unavailable(quote("gone"), code="auth_unavailable")

    monkeypatch.setattr(FakeAuthStore, "apply", apply_then_fail)
    with pytest.raises(PanelError, match="not confirmed"):
        add()

    added = add(accept=AGAIN if "app" in read_auth(ACTOR, "a").users else ())

    assert read_auth(ACTOR, "a").permissions_of("app") == PREFIX
    assert logs_in("app", added.password)


def test_no_user_is_added_if_no_certificate_can_be_issued(form, monkeypatch):
    form(tls=True)
    monkeypatch.setattr(client_certificates, "MAX_CERTIFICATES", 0)

    assert refusal() == "too_many_certificates"


def test_a_user_that_could_do_nothing_is_added_with_a_warning(cluster):
    add()
    change("add_role", "empty")

    def added(name, *roles, password="secret"):
        fields = {"password": password, "no_password": not password}
        return warnings_of(change, "add_user", name, grant_roles=roles, **fields)

    assert added("a") == added("b", "empty") == ["user_without_access"]
    assert added("c", "app") == added("d", "root") == []
    assert added("e", "app", password=None) == ["user_cannot_log_in"]
    assert {*"abcde"} < read_auth(ACTOR, "a").users.keys()


def test_a_certificate_that_could_do_nothing_is_issued_with_a_warning(form):
    form(tls=True)

    def issued(name, **fields):
        return warnings_of(issue_certificate, ACTOR, "a", name=name, **fields)

    assert issued("early", for_gateway=True) == []
    enable()
    assert (
        issued("job")
        == issued("curl", for_gateway=True)
        == ["certificate_without_access"]
    )
    add()
    assert issued("app") == issued("curl", for_gateway=True) == []
    assert refusal("job") == "earlier_certificates"

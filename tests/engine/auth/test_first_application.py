"""When the first application turns authentication on, and when it is refused."""

import pytest

from clusters import actions, queries
from clusters.actions.authentication import read_auth
from clusters.actions.provisioning.dependents import preview_delete_problems
from clusters.actions.submission import Actor
from clusters.actions.tls.client_certificates import (
    issue_certificate,
    revoke_certificate,
)
from clusters.actions.tls.temporary_certificates import issue_temporary_certificate
from clusters.core.errors import PanelError, SpecError, Unavailable
from clusters.core.text import quote
from clusters.etcd.fake_auth_store import FakeAuthStore
from clusters.models import CertificateAuthority, ClientCertificate, Cluster
from clusters.queries import ChangeRequest
from tests.engine.auth.test_applications import AGAIN, add, logs_in
from tests.engine.auth.test_changes import change as change_auth
from tests.engine.conftest import ACTOR

USERS = {"app": ("app",), "panel": ("root",), "root": ("root",)}


def add_by_default(name="app", **fields):
    return add(name, prepares=False, **fields)


def test_it_turns_authentication_on_in_an_unused_cluster(form):
    form(tls=True)

    first, second = add_by_default(), add_by_default("billing")

    state = read_auth(ACTOR, "a")
    assert state.enabled
    assert state.users == USERS | {"billing": ("billing",)}
    assert (first.is_enforced, first.enabled_authentication) == (True, True)
    assert (second.is_enforced, second.enabled_authentication) == (True, False)


def test_no_certificate_is_issued_for_the_panels_root_user(form):
    form(tls=True)
    add_by_default()

    with pytest.raises(SpecError, match="reserved"):
        issue_certificate(ACTOR, "a", name="panel")


def test_a_delete_says_that_it_ends_the_certificates(form):
    form(tls=True)
    assert preview_delete_problems(ACTOR, "a") == []

    add_by_default()

    (note,) = preview_delete_problems(ACTOR, "a")
    assert (note.code, note.is_advisory) == ("certificates_end", True)


def issue_and_revoke(_world):
    revoke_certificate(ACTOR, "a", issue_certificate(ACTOR, "a", name="old").serial)


@pytest.mark.parametrize(
    ("tls", "use", "reason"),
    [
        (False, lambda _: None, "without a certificate"),
        (True, lambda w: w.write(queries.cluster_page("a").endpoints[0]), "has keys"),
        (True, issue_and_revoke, "issued earlier"),
        (True, lambda _: CertificateAuthority.objects.update(is_supplied=True), "CA"),
        (True, lambda _: Cluster.objects.update(adopted={"from": "other"}), "CA"),
    ],
    ids=["plain", "keys", "revoked", "own_ca", "adopted"],
)
def test_a_cluster_that_may_have_clients_needs_acceptance(
    form, world, tls, use, reason
):
    form(tls=tls)
    use(world)  # after the last health check
    certificates = ClientCertificate.objects.count()

    with pytest.raises(SpecError, match=reason) as refused:
        add_by_default()

    assert [p.code for p in refused.value.problems] == ["prefix_not_enforced"]
    assert not read_auth(ACTOR, "a").users
    assert ClientCertificate.objects.count() == certificates
    assert not add_by_default(accept=("prefix_not_enforced",)).is_enforced
    assert not read_auth(ACTOR, "a").enabled


def test_a_refused_application_does_not_turn_it_on(form):
    form(tls=True)

    for name, prefix in (("app", "/app"), ("panel", None)):
        with pytest.raises(SpecError):
            add(name, prefix)

    assert not read_auth(ACTOR, "a").users


def test_it_waits_for_an_operation_that_a_switch_would_disturb(form):
    form(tls=True)
    actions.change_members(ACTOR, "a", ChangeRequest(kind="restart"))

    with pytest.raises(PanelError) as refused:
        add_by_default()

    assert refused.value.code == "operation_running"
    assert not read_auth(ACTOR, "a").users


def test_an_earlier_password_of_the_panel_user_gains_no_access(form):
    form(tls=True)
    change_auth("add_user", "panel", password="secret")

    add_by_default()

    assert not logs_in("panel", "secret")


@pytest.mark.parametrize("calls", [1, 2, 4, 6, 9])
def test_a_repeat_completes_an_interrupted_request(form, monkeypatch, calls):
    form(tls=True)
    apply, made = FakeAuthStore.apply, []

    def apply_then_fail(store, call):
        apply(store, call)
        made.append(call)
        if len(made) == calls:
            raise Unavailable(quote("gone"), code="auth_unavailable")

    monkeypatch.setattr(FakeAuthStore, "apply", apply_then_fail)
    with pytest.raises(PanelError, match="not confirmed"):
        add_by_default()

    assert add_by_default(accept=AGAIN).is_enforced
    assert read_auth(ACTOR, "a").users == USERS


def test_etcdctl_keeps_its_access_for_each_operator(form, django_user_model):
    form(tls=True)
    add_by_default()
    sam = Actor(via=ACTOR.via, user=django_user_model.objects.create(username="sam"))

    shared = [issue_temporary_certificate(actor, "a") for actor in (ACTOR, sam)]
    change_auth("add_user", "panel-sam", no_password=True, grant_roles=("app",))

    assert [(each.name, each.note) for each in shared] == [("panel", "")] * 2
    assert issue_temporary_certificate(sam, "a").name == "panel-sam"

"""Changes to authentication: refusals, running operations and killed workers."""

from contextlib import suppress

import pytest
from django.core.management import call_command
from django.utils import timezone

from clusters import actions, queries
from clusters.actions import authentication, worker_requests
from clusters.actions.authentication import change_auth, read_auth
from clusters.actions.tls.client_certificates import (
    issue_certificate,
    revoke_certificate,
)
from clusters.core.auth.change import AuthChange, ChangeKind
from clusters.core.auth.permissions import FULL_ACCESS, build_permission
from clusters.core.errors import ConflictError, PanelError, SpecError
from clusters.core.interrupts import interruptible
from clusters.engine import sweep
from clusters.engine.worker_requests import answer_request
from clusters.etcd.fake_auth_store import FakeAuthStore
from clusters.models import (
    AuthEvent,
    ClientCertificate,
    Cluster,
    Operation,
    Snapshot,
    WorkerRequest,
)
from clusters.queries.advisory import collect_advisory
from clusters.queries.authentication import auth_events, is_auth_enabled
from tests.engine.conftest import ACTOR
from tests.support.commands.interrupts import interrupted
from tests.support.etcd.etcd_auth import ENABLING_WARNINGS
from tests.up.panels import FOREVER

GATEWAY = ("gateway_clients_refused",)


class Killed(BaseException):
    """Ends a worker without letting it clean up."""


def change(kind, name="", **fields):
    request = AuthChange(kind=ChangeKind(kind), name=name, **fields)
    return change_auth(ACTOR, "a", request)


def enable(**fields):
    return change("enable", accept=tuple(ENABLING_WARNINGS), **fields)


def disable():
    return change("disable", accept=("disables_authentication",))


def refusal(*arguments, **fields):
    """Return the code of a change that must leave everything as it is."""
    before = read_auth(ACTOR, "a")
    with pytest.raises(PanelError) as refused:
        change(*arguments, **fields)
    assert read_auth(ACTOR, "a") == before
    return refused.value.code


def notes():
    sweep.check_clusters()
    return [note.code for note in queries.cluster_page("a").verdict.notes]


@pytest.fixture
def with_tls(form):
    form(tls=True)
    for name in ("app", "job"):
        issue_certificate(ACTOR, "a", name=name)


def test_with_tls_the_missing_users_are_created_and_no_password(with_tls):
    change("add_user", "job", no_password=True)
    with pytest.raises(SpecError, match=r"no permissions: app, job\."):
        change("enable", accept=GATEWAY)
    state = change("enable", create_users=True, accept=GATEWAY)
    assert state.users == {
        "app": ("all-keys",),
        "job": ("all-keys",),
        "panel": ("root",),
        "root": ("root",),
    }
    assert state.roles["all-keys"] == (FULL_ACCESS,)
    assert not Cluster.objects.get().sealed_login
    assert (notes(), is_auth_enabled("a")) == (["logged_in"], True)
    assert refusal("remove_role", "all-keys") == "certificates_refused"
    assert refusal("disable") == "disables_authentication"


def test_an_existing_role_is_not_widened_for_the_missing_users(with_tls):
    change("add_role", "all-keys", grant=(build_permission("a"),))
    assert refusal("enable", create_users=True, accept=GATEWAY) == "role_exists"


def test_refused_changes_change_nothing(cluster):
    assert refusal("enable") == "gateway_clients_refused"
    assert refusal("enable", accept=GATEWAY) == "anonymous_clients_refused"
    assert not Cluster.objects.get().sealed_login
    enable()
    change("add_role", "app")
    backwards = (build_permission("b", end="a"),)
    for code, kind, name, fields in (
        ("needed_by_panel", "remove_user", "root", {}),
        ("needed_by_panel", "remove_user", "etcdpanel", {}),
        ("needed_by_panel", "change_user", "root", {"revoke_roles": ("root",)}),
        ("needed_by_panel", "change_user", "etcdpanel", {"revoke_roles": ("root",)}),
        ("needed_by_panel", "change_user", "etcdpanel", {"password": "x"}),
        ("needed_by_panel", "remove_role", "root", {}),
        ("required", "add_user", "b", {}),
        ("required", "add_user", "b", {"password": ""}),
        ("required", "change_user", "root", {"password": ""}),
        ("too_long", "add_user", "b", {"password": "密" * 25}),
        ("name_reserved", "add_user", "etcdpanel", {"password": "x"}),
        ("name_invalid", "add_role", "a\n", {}),
        ("user_exists", "add_user", "root", {"password": "x"}),
        ("no_such_role", "add_user", "b", {"password": "x", "grant_roles": ("c",)}),
        ("no_such_etcd_user", "remove_user", "b", {}),
        ("no_such_permission", "change_role", "app", {"revoke": (FULL_ACCESS,)}),
        ("invalid", "change_role", "app", {"grant": backwards}),
    ):
        assert refusal(kind, name, **fields) == code, (kind, name)


def test_the_generated_password_is_not_discarded_unasked(cluster):
    enable(password="hunter2")
    with pytest.raises(ConflictError, match="locked out"):
        actions.forget_login(ACTOR, "a")
    with pytest.raises(SpecError, match="replace the password"):
        actions.set_login(ACTOR, "a", user="root", password="hunter2")
    accept = ["replaces_panel_password"]
    actions.set_login(ACTOR, "a", user="root", password="hunter2", accept=accept)
    assert refusal("change_user", "root", password="x") == "needed_by_panel"
    assert "etcdpanel" not in change("remove_user", "etcdpanel").users


def test_a_restore_brings_back_users_and_still_admits_the_panel(cluster, finish):
    enable()
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    snapshot = Snapshot.objects.get()
    disable()
    enable()
    change("add_user", "later", password="x")
    accept = ("users_not_compared", "empties_cluster")
    restore = actions.restore_in_place(ACTOR, snapshot.pk, confirm="a", accept=accept)
    with pytest.raises(ConflictError) as refused:
        change("add_role", "b")
    assert refused.value.code == "operation_running"
    assert finish(restore).state == "succeeded"
    assert list(read_auth(ACTOR, "a").users) == ["etcdpanel", "root"]
    assert notes() == ["logged_in"]


def test_a_restore_that_begins_meanwhile_stops_the_change(cluster, monkeypatch):
    apply = FakeAuthStore.apply

    def apply_then_restore(store, call):
        apply(store, call)
        Operation.open_for(cluster, "restore", {}, via="command")

    monkeypatch.setattr(FakeAuthStore, "apply", apply_then_restore)
    with pytest.raises(ConflictError, match="was stopped"):
        enable()
    assert not read_auth(ACTOR, "a").users


def test_users_can_change_during_an_upgrade_but_not_the_switch(cluster):
    Operation.open_for(cluster, "upgrade", {}, via="command")
    assert "b" in change("add_role", "b").roles
    assert refusal("enable", accept=tuple(ENABLING_WARNINGS)) == "operation_running"


@pytest.mark.parametrize("calls", range(1, 7))
def test_enabling_survives_a_worker_killed_after_any_call(cluster, monkeypatch, calls):
    apply, made = FakeAuthStore.apply, []

    def apply_then_die(store, call):
        apply(store, call)
        made.append(call)
        if len(made) == calls:
            raise Killed

    def work(request_id):
        with suppress(Killed):
            answer_request(request_id)

    monkeypatch.setattr(FakeAuthStore, "apply", apply_then_die)
    monkeypatch.setattr(authentication, "enqueue_worker_request", work)
    monkeypatch.setattr(worker_requests, "MAX_RUNNING_SECONDS", 0.0)
    with pytest.raises(ConflictError) as refused:
        enable()
    assert refused.value.code == "auth_unconfirmed"
    assert not auth_events("a", 1)[0].is_confirmed
    assert enable().enabled
    assert notes() == ["logged_in"]


def test_a_change_that_nobody_waits_for_is_not_made(cluster, no_worker):
    no_worker()
    with pytest.raises(ConflictError, match="No worker"):
        change("add_role", "b")
    assert not WorkerRequest.objects.exists()


def test_ctrl_c_withdraws_a_change(cluster, no_worker):
    no_worker()
    with interrupted():
        change("add_role", "b")
    assert not WorkerRequest.objects.exists()

    with interrupted(when=WorkerRequest.objects.exists):
        worker_requests.ask_worker(
            WorkerRequest(cluster=cluster), lambda _: None, FOREVER
        )
    assert WorkerRequest.objects.get().state == "refused"


def test_ctrl_c_does_not_abandon_a_change_that_has_begun(cluster, monkeypatch):
    monkeypatch.setattr(worker_requests, "MAX_RUNNING_SECONDS", 0.1)
    request = WorkerRequest(cluster=cluster)

    def check():
        assert not WorkerRequest.objects.exists()

    with interruptible(check):
        found = worker_requests.ask_worker(request, lambda _: request.begin(), FOREVER)
    assert found.state == "running"


def test_a_change_waits_for_the_running_one_of_its_cluster(cluster):
    stored = AuthChange(kind=ChangeKind.ADD_ROLE, name="b").as_json()
    stored |= {"actor_name": "sam", "via": "rest"}
    running = WorkerRequest.objects.create(cluster=cluster, state="running")
    waiting = WorkerRequest.objects.create(cluster=cluster, change=stored)
    answer_request(waiting.pk)
    assert not AuthEvent.objects.exists()
    running.delete()
    for _delivery in range(2):
        answer_request(waiting.pk)
    (event,) = auth_events("a", 5)
    assert (event.actor, event.description) == ("sam", "Add the role b")


def test_no_password_is_readable_in_the_database(cluster, monkeypatch, capsys):
    def dump_then_work(request_id):
        call_command("dumpdata", "clusters")
        answer_request(request_id)

    monkeypatch.setattr(authentication, "enqueue_worker_request", dump_then_work)
    enable(password="hunter2")
    change("add_user", "b", password="hunter2")
    change("change_user", "b", password="hunter22")
    call_command("dumpdata", "clusters")
    dump = capsys.readouterr().out
    assert "clusters.logintrial" in dump
    assert "hunter2" not in dump
    assert Cluster.objects.get().login.password not in dump


@pytest.mark.parametrize(
    ("tls", "certificate", "roles", "noted"),
    [
        (True, "", ("root",), False),
        (True, "panel", None, True),
        (False, "", None, True),
    ],
)
def test_enabling_keeps_the_access_of_etcdctl_or_says_that_it_ends(
    form, tls, certificate, roles, noted
):
    form(tls=tls)
    if certificate:
        issue_certificate(ACTOR, "a", name=certificate)
    with collect_advisory() as found:
        state = change(
            "enable",
            accept=(
                *ENABLING_WARNINGS,
                "certificates_refused",
                "go_clients_must_restart",
            ),
        )
    assert state.users.get("panel") == roles
    assert ("etcdctl_denied" in [note.code for note in found]) == noted


@pytest.mark.parametrize(
    ("connections", "roles"),
    [("", None), ("open", None), ("closing", None), ("closed", ("root",))],
)
def test_a_revoked_certificate_that_may_be_connected_does_not_become_root(
    form, connections, roles
):
    form(tls=True)
    serial = issue_certificate(ACTOR, "a", name="panel").serial
    revoke_certificate(ACTOR, "a", serial, no_restart=True)
    ClientCertificate.objects.update(connections=connections)

    assert enable().users.get("panel") == roles


def test_an_expired_certificate_does_not_become_root(form):
    form(tls=True)
    issue_certificate(ACTOR, "a", name="panel")
    ClientCertificate.objects.update(expires_at=timezone.now())

    assert "panel" not in enable().users


def test_the_name_of_the_panels_user_stays_reserved_after_disabling(form):
    form(tls=True)
    enable()
    disable()

    with pytest.raises(SpecError, match="reserved"):
        issue_certificate(ACTOR, "a", name="panel")


def test_enabling_warns_if_a_certificate_has_the_name_of_the_panels_root_user(form):
    form(tls=True)
    issue_certificate(ACTOR, "a", name="panel")
    change("add_user", "panel", no_password=True, grant_roles=("root",))

    assert refusal("enable", accept=GATEWAY) == "certificate_becomes_root"
    assert change("enable", accept=(*GATEWAY, "certificate_becomes_root")).enabled

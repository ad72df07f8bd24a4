"""A user is replaced only if it must be, and then loses no role; on a fake cluster."""

from contextlib import suppress

import pytest

from clusters.actions import authentication, worker_requests
from clusters.actions.authentication import read_auth
from clusters.core.errors import ConflictError
from clusters.engine.worker_requests import answer_request
from clusters.etcd.fake_auth_store import FakeAuthStore
from clusters.models import Cluster
from clusters.models.auth_history import forget_history
from clusters.queries.authentication import auth_events
from tests.engine.auth.test_applications import AGAIN, add, logs_in
from tests.engine.auth.test_changes import Killed, change, enable
from tests.engine.conftest import ACTOR


@pytest.fixture
def interrupt(monkeypatch):
    """Return a function that kills the worker after some calls, and returns advice."""

    def run(calls, request):
        apply, made = FakeAuthStore.apply, []

        def apply_then_die(store, call):
            apply(store, call)
            made.append(call)
            if len(made) == calls:
                raise Killed

        def work(request_id):
            with suppress(Killed):
                answer_request(request_id)

        with monkeypatch.context() as patch:
            patch.setattr(FakeAuthStore, "apply", apply_then_die)
            patch.setattr(authentication, "enqueue_worker_request", work)
            patch.setattr(worker_requests, "MAX_RUNNING_SECONDS", 0.0)
            with pytest.raises(ConflictError) as refused:
                request()
        return str(refused.value.advice)

    return run


def add_user(**fields):
    for role in ("db", "more"):
        change("add_role", role)
    return change("add_user", "db", grant_roles=("db", "more"), **fields)


def set_password():
    return change("change_user", "db", password="later")


def renew():
    return add("db", login="password", accept=AGAIN)


@pytest.mark.parametrize("is_enabled", [False, True])
def test_a_user_with_a_password_is_not_replaced(cluster, is_enabled):
    if is_enabled:
        enable()
    add_user(password="first")

    set_password()
    renew()

    latest = [event.description for event in auth_events("a", 2)]
    assert latest == ["Change the password of db"] * 2


def test_a_user_is_replaced_if_other_data_may_have_brought_it(cluster):
    add_user(password="first")
    forget_history(Cluster.objects.get())

    set_password()

    assert auth_events("a", 4)[-1].description == "Remove the user db"


@pytest.mark.parametrize("calls", [1, 2, 3])
def test_repeating_a_password_change_restores_the_roles(cluster, interrupt, calls):
    before = add_user(no_password=True)

    advice = interrupt(calls, set_password)
    interrupt(1, set_password)

    assert "these roles: db, more." in advice
    assert "etcdpanel etcd-user set a db --set-password" in advice
    assert set_password() == before == read_auth(ACTOR, "a")
    assert logs_in("db", "later")


@pytest.mark.parametrize("calls", [2, 3, 4])
def test_repeating_new_credentials_restores_the_roles(cluster, interrupt, calls):
    enable()
    before = add_user(no_password=True)

    interrupt(calls, renew)

    assert logs_in("db", renew().password)
    assert read_auth(ACTOR, "a") == before


def test_a_role_that_was_revoked_since_does_not_come_back(cluster, interrupt):
    add_user(no_password=True)
    interrupt(3, set_password)
    change("change_user", "db", revoke_roles=("db",))

    assert set_password().users["db"] == ("more",)


def test_a_new_user_of_that_name_inherits_no_role(cluster, interrupt):
    add_user(no_password=True)
    interrupt(1, set_password)
    change("add_user", "db", password="other")

    assert set_password().users["db"] == ()

"""Which clients a restore locks out or readmits."""

import pytest

from clusters.core.auth.clients import Clients
from clusters.core.auth.permissions import build_permission
from clusters.core.auth.restore import restore_warnings
from clusters.core.auth.state import AuthState
from clusters.core.tls_state import TlsMode

pytestmark = pytest.mark.quick

ROLES = {
    "app": (build_permission("/app/", prefix=True),),
    "part": (build_permission("/app/part/", prefix=True),),
    "key": (build_permission("/app/key"),),
    "reader": (build_permission("/app/", prefix=True, access="read"),),
    "all": (build_permission("", prefix=True),),
    "empty": (),
}
LOSES, RETURNS = {"users_lose_access": "a"}, {"users_return": "a"}


def state(*, enabled=True, **users):
    roles = {user: (role,) for user, role in users.items() if role}
    return AuthState(enabled=enabled, users=roles, roles=ROLES)


def listed(now, then, certificates=(), new_passwords=()):
    clients = Clients(tls=TlsMode.ON, names=certificates)
    found = list(restore_warnings(now, then, clients, new_passwords))
    assert all(each.needs_acceptance for each in found)
    return {each.code: each.text.params["names"] for each in found}


@pytest.mark.parametrize(
    ("now", "then", "expected"),
    [
        ("app", "app", {}),
        ("app", None, LOSES),
        (None, "app", RETURNS),
        ("empty", None, {}),
        (None, "empty", {}),
        ("app", "part", LOSES),
        ("key", "app", RETURNS),
        ("app", "reader", LOSES),
        ("app", "all", RETURNS),
        ("part", "reader", LOSES | RETURNS),
        ("root", "all", LOSES),
        ("all", "root", RETURNS),
    ],
)
def test_permissions_are_compared(now, then, expected):
    assert listed(state(a=now), state(a=then)) == expected


def test_a_certificate_without_a_user_is_listed_once_unless_it_is_refused_already():
    found = listed(state(new="app"), state(ex="app"), ("ex", "new", "unused"))

    assert found == {"certificates_refused": "new", "users_return": "ex"}


def test_without_authentication_every_certificate_is_a_current_client():
    found = listed(state(enabled=False, a="app"), state(a="app"), ("a", "b"))

    assert found == {"certificates_refused": "b"}


def test_a_changed_password_locks_out_the_new_one_and_readmits_the_old():
    same = state(a="app", b="app")

    assert listed(same, same, new_passwords={"a"}) == LOSES | RETURNS

"""Changes of permissions that do not mean what they seem are refused until accepted."""

from dataclasses import replace

import pytest

from clusters.core.auth.change import AuthChange, ChangeKind
from clusters.core.auth.clients import Clients
from clusters.core.auth.permissions import build_permission
from clusters.core.auth.planning import PlanningContext, plan_calls
from clusters.core.auth.state import AuthState
from clusters.core.errors import SpecError
from clusters.core.tls_state import TlsMode

MOOT, REMAINS = "permission_limits_nothing", "access_remains"


def under(prefix, access="readwrite"):
    return build_permission(prefix, access=access, prefix=True)


STATE = AuthState(
    users={
        "ann": ("web",),
        "bob": ("empty", "web"),
        "cy": ("api", "web"),
        "dee": ("locked",),
        "eve": ("empty2", "root"),
    },
    roles={
        "api": (under("/web/api/"),),
        "both": (under("/a/"), under("/a/b/")),
        "empty": (),
        "empty2": (),
        "locked": (under("/web/locked/", "read"),),
        "unlocked": (under("/web/locked/"),),
        "web": (under("/web/"),),
    },
)
NOW = PlanningContext(STATE, Clients(tls=TlsMode.ON), folders=frozenset({b"/full"}))


def warnings(kind, name, **fields):
    """Return the texts by code, after checking that accepting them suffices."""
    change = AuthChange(kind=ChangeKind(kind), name=name, **fields)
    try:
        plan_calls(change, NOW)
    except SpecError as error:
        found = {problem.code: str(problem.text) for problem in error.problems}
        assert plan_calls(replace(change, accept=tuple(found)), NOW)
        return found
    return {}


@pytest.mark.parametrize(
    ("granted", "code", "meant"),
    [
        (build_permission("/app/*"), "literal_asterisk", "mean the prefix /app/."),
        (under("/app/*"), "literal_asterisk", "mean the prefix /app/."),
        (under("/app/*/x/"), "literal_asterisk", "mean the prefix /app/."),
        (build_permission("*"), "literal_asterisk", "the empty prefix"),
        (build_permission("/app/"), "folder_without_prefix", "mean the prefix /app/."),
        (build_permission("/full"), "folder_without_prefix", "mean the prefix /full/."),
        (under("/app/ "), "key_has_whitespace", "mean the prefix /app/."),
        (under("\ufeff/app/\u00a0"), "key_has_whitespace", "mean the prefix /app/."),
        (under('"/app/"'), "key_has_whitespace", "mean the prefix /app/."),
        (build_permission("/key\n"), "key_has_whitespace", "mean the key /key."),
        (build_permission("a", end="c "), "key_has_whitespace", "range [a, c)."),
        (under(" "), "key_has_whitespace", "has one at an end."),
    ],
)
def test_keys_that_were_hardly_meant_name_those_that_were(granted, code, meant):
    found = warnings("add_role", "new", grant=(granted,))
    assert list(found) == [code]
    assert meant in found[code]


@pytest.mark.parametrize(
    "granted",
    [
        *map(under, ("", "/app/", "/a b/", "/订单/", "a)", r"\xff\x20")),
        *map(build_permission, ("/key", r"\x00k\x01")),
        build_permission("/app/", end="/b/"),
    ],
)
def test_ordinary_keys_are_granted_at_once(granted):
    assert warnings("add_role", "new", grant=(granted,)) == {}


LOCKED = {"grant": (under("/web/locked/", "read"),)}


@pytest.mark.parametrize(
    ("kind", "name", "fields", "named"),
    [
        ("change_role", "web", LOCKED, "role web has readwrite on the prefix /web/"),
        ("change_role", "empty", LOCKED, "the users bob."),
        ("change_role", "empty2", LOCKED, "role root has readwrite on all keys"),
        ("change_role", "locked", {"grant": (under("/web/"),)}, "/web/locked/"),
        ("change_role", "api", {"grant": (under("/web/api/", "read"),)}, "users cy."),
        ("change_role", "web", {"grant": (under("/web/in/", "write"),)}, "/web/in/"),
        ("change_user", "ann", {"grant_roles": ("locked",)}, "the users ann."),
        ("change_user", "dee", {"grant_roles": ("web",)}, "the users dee."),
        ("add_user", "new", {"grant_roles": ("web", "locked")}, "the users new."),
    ],
)
def test_a_narrower_permission_within_a_wider_one_is_refused(kind, name, fields, named):
    found = warnings(kind, name, **fields)
    assert list(found) == [MOOT]
    assert "only add up" in found[MOOT]
    assert named in found[MOOT]


@pytest.mark.parametrize(
    ("kind", "name", "fields", "named"),
    [
        ("change_role", "both", {"revoke": (under("/a/b/"),)}, "the prefix /a/."),
        ("change_role", "api", {"revoke": (under("/web/api/"),)}, "the users cy."),
        ("change_user", "cy", {"revoke_roles": ("api",)}, "role web has readwrite"),
        ("remove_role", "api", {}, "the users cy."),
    ],
)
def test_a_revocation_that_leaves_the_access_is_refused(kind, name, fields, named):
    found = warnings(kind, name, **fields)
    assert list(found) == [REMAINS]
    assert named in found[REMAINS]


@pytest.mark.parametrize(
    ("kind", "name", "fields"),
    [
        ("change_role", "web", {"grant": (under("/web/", "read"),)}),
        ("change_role", "web", {"grant": (under("/", "read"),)}),
        ("change_role", "locked", {"grant": (under("/web/locked/"),)}),
        ("change_role", "both", {"revoke": (under("/a/"),)}),
        ("change_role", "both", {"revoke": (under("/a/"), under("/a/b/"))}),
        ("change_user", "dee", {"grant_roles": ("unlocked",)}),
        ("change_user", "dee", {"grant_roles": ("root",)}),
        ("change_user", "ann", {"grant_roles": ("locked",), "revoke_roles": ("web",)}),
        ("change_user", "cy", {"password": "secret"}),
        ("remove_user", "cy", {}),
    ],
)
def test_a_change_that_does_what_it_says_is_made_at_once(kind, name, fields):
    assert warnings(kind, name, **fields) == {}

"""Warnings about a change that seems to limit access, although permissions only add up.

etcd allows a request if any permission of any of the user's roles does.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from clusters.core.auth.clients import join_names, warning
from clusters.core.auth.descriptions import describe_keys, describe_permission
from clusters.core.auth.permissions import FULL_ACCESS, Access, Permission
from clusters.core.auth.state import ROOT, AuthState
from clusters.core.errors import Problem
from clusters.core.text import NOTHING, Text, join_sentences, say

_MAX_NAMED = 3
_ADD_UP = say("Permissions only add up: none takes away what another one allows.")


class _Grant(NamedTuple):
    """A permission, and the role that has it."""

    role: str
    permission: Permission


# A grant that limits nothing or is taken away, and the one that allows the access
type _Pair = tuple[_Grant, _Grant]


def overlap_warnings(before: AuthState, after: AuthState) -> Iterator[Problem]:
    """Yield the warnings about what a change does to each role and each user."""
    # The users whom each pair affects; none if it is within one role.
    moot: dict[_Pair, list[str]] = {}
    kept: dict[_Pair, list[str]] = {}
    for users, old, new in _changed_holders(before, after):
        narrower = list(_find_moot(old, new))
        for found, pairs in ((moot, narrower), (kept, _find_kept(old, new, narrower))):
            for pair in pairs:
                affected = found.setdefault(pair, [])
                affected += users if pair[0].role != pair[1].role else ()
    if moot:
        yield _warn("permission_limits_nothing", map(_describe_moot, moot), moot)
    if kept:
        yield _warn("access_remains", map(_describe_kept, kept), kept)


def _changed_holders(
    before: AuthState, after: AuthState
) -> Iterator[tuple[list[str], list[_Grant], list[_Grant]]]:
    """Yield each role, then the users with the same roles, if their grants change."""
    holders: dict[tuple[tuple[str, ...], tuple[str, ...]], list[str]] = {
        ((role,), (role,)): [] for role in after.roles
    }
    for user, roles in after.users.items():
        holders.setdefault((before.users.get(user, ()), roles), []).append(user)
    for (old_roles, new_roles), users in holders.items():
        old, new = _grants(before, old_roles), _grants(after, new_roles)
        if old != new:
            yield users, old, new


def _grants(state: AuthState, roles: Iterable[str]) -> list[_Grant]:
    return [
        _Grant(role, permission)
        for role in roles
        for permission in (
            (FULL_ACCESS,) if role == ROOT else state.roles.get(role, ())
        )
    ]


def _find_moot(old: Sequence[_Grant], new: Sequence[_Grant]) -> Iterator[_Pair]:
    """Yield each read or write that adds nothing, with a grant that allows the other.

    One that was held before counts only within a new, wider one: adding root, or more
    access to the same keys, is an evident promotion.
    """
    held = set(old)
    added = [grant for grant in new if grant not in held and grant.role != ROOT]
    for grant in new:
        keys, access = grant.permission.keys, grant.permission.access
        if access == Access.READWRITE:
            continue
        wider = new
        if grant in held:
            wider = [other for other in added if other.permission.keys != keys]
        lacking = Access.WRITE if access == Access.READ else Access.READ
        if allowing := _find_cover(wider, Permission(keys, lacking)):
            others = (other for other in new if other != grant)
            if _find_cover(others, grant.permission):
                yield grant, allowing


def _find_kept(
    old: Sequence[_Grant], new: Sequence[_Grant], moot: Iterable[_Pair]
) -> Iterator[_Pair]:
    """Yield each grant that is taken away, and an earlier one with its access."""
    now = set(new)
    staying = [grant for grant in old if grant in now]
    added = now.difference(old)
    reported = {(grant.role, grant.permission.keys) for grant, _ in moot}
    for grant in old:
        keys = grant.permission.keys
        if grant in now or (grant.role, keys) in reported:
            continue
        parts = (Permission(keys, access) for access in (Access.WRITE, Access.READ))
        lost = filter(grant.permission.covers, parts)
        covers = (_find_cover(staying, p) for p in lost if not _find_cover(added, p))
        if keeping := next(filter(None, covers), None):
            yield grant, keeping


def _find_cover(grants: Iterable[_Grant], wanted: Permission) -> _Grant | None:
    return next((grant for grant in grants if grant.permission.covers(wanted)), None)


def _describe_moot(pair: _Pair) -> Text:
    narrow, wide = pair
    return say(
        "In the role {role}, {permission} limits nothing, because the role {other} has "
        "{wider}. To protect {keys}, replace the wider permission with ones that leave "
        "it out.",
        role=narrow.role,
        permission=describe_permission(narrow.permission),
        other=wide.role,
        wider=describe_permission(wide.permission),
        keys=describe_keys(narrow.permission.keys),
    )


def _describe_kept(pair: _Pair) -> Text:
    gone, keeping = pair
    return say(
        "Access to {keys} remains, because the role {other} has {wider}. To end it, "
        "revoke that too.",
        keys=describe_keys(gone.permission.keys),
        other=keeping.role,
        wider=describe_permission(keeping.permission),
    )


def _warn(code: str, texts: Iterable[Text], found: dict[_Pair, list[str]]) -> Problem:
    users = sorted({user for affected in found.values() for user in affected})
    who = say("This affects the users {names}.", names=join_names(users))
    named = list(texts)[:_MAX_NAMED]
    return warning(code, join_sentences(_ADD_UP, *named, who if users else NOTHING))

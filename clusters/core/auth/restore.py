"""The clients that a restore locks out or readmits: users are part of the data."""

from collections.abc import Collection, Iterator

from clusters.core.auth.clients import (
    Clients,
    advisory_warning,
    join_names,
    refused_certificates_warning,
    warning,
)
from clusters.core.auth.state import ROOT, AuthState
from clusters.core.errors import Problem
from clusters.core.text import say

# A token ends with a Raft index, which etcd awaits before it judges the token. Restored
# data starts that index again, and clients log in again only after a rejection.
RESTART_PASSWORD_CLIENTS = say(
    "The data has authentication on, so clients that log in with a password hang once "
    "it is in use, until you restart them."
)


def restore_warnings(
    now: AuthState, then: AuthState, clients: Clients, new_passwords: Collection[str]
) -> Iterator[Problem]:
    """Yield the warnings for a return to `then`, which has authentication on.

    `new_passwords` are the users whose password was set since then.
    """
    admitted = [n for n in clients.names if not now.enabled or now.has_access(n)]
    refused = [name for name in admitted if not then.has_access(name)]
    if refused:
        yield refused_certificates_warning(refused)
    losing = [
        user
        for user in now.users
        if now.enabled and user not in refused
        if _exceeds(now, then, user) or (user in new_passwords and now.has_access(user))
    ]
    if losing:
        text = say(
            "These users lose permissions or their current password, because the "
            "restored data has earlier ones or lacks the user: {names}.",
            names=join_names(losing),
        )
        yield warning("users_lose_access", text)
    returning = [
        user
        for user in then.users
        if _exceeds(then, now, user) or (user in new_passwords and user in now.users)
    ]
    if returning:
        text = say(
            "These users get back permissions or a password that they no longer have, "
            "even if they were removed: {names}.",
            names=join_names(returning),
        )
        yield warning("users_return", text)


def restart_clients_warning() -> Problem:
    return advisory_warning("restart_clients", RESTART_PASSWORD_CLIENTS)


def enabling_restore_warning() -> Problem:
    text = say(
        "Authentication is off now, but on in the restored data. Clients without a "
        "user will be refused, and so will curl, Patroni and APISIX unless they log in."
    )
    return warning("enables_authentication", text)


def unknown_users_warning() -> Problem:
    text = say(
        "The panel cannot compare the current users with those of the restored data. "
        "Users that were added since then will be refused, and removed ones return."
    )
    return warning("users_not_compared", text)


def _exceeds(one: AuthState, other: AuthState, user: str) -> bool:
    """Return whether the user has a right in `one` that it lacks in `other`."""
    if ROOT in one.users.get(user, ()):
        return ROOT not in other.users.get(user, ())
    held = other.permissions_of(user)
    return not all(
        any(each.covers(wanted) for each in held) for wanted in one.permissions_of(user)
    )

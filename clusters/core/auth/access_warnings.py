"""Warnings about credentials that allow nothing, or more than it seems."""

from collections.abc import Iterator

from clusters.core.auth.applications import is_open_ended
from clusters.core.auth.change import AuthChange, ChangeKind
from clusters.core.auth.clients import Clients, advisory_warning, join_names, warning
from clusters.core.auth.permissions import KeyRange, Scope, format_key
from clusters.core.auth.state import ROOT, AuthState
from clusters.core.errors import Problem
from clusters.core.text import say
from clusters.core.tls.temporary_certificates import LOCAL_NAME
from clusters.core.tls_state import TlsMode


def access_warnings(
    change: AuthChange, clients: Clients, after: AuthState
) -> Iterator[Problem]:
    """Yield the warnings about who has access after a change, given its result."""
    if change.kind == ChangeKind.ENABLE:
        yield from _etcdctl_warnings(clients, after)
    if change.kind == ChangeKind.ADD_USER:
        yield from _user_warnings(change, clients, after)
    if change.kind == ChangeKind.ADD_APPLICATION:
        yield from _earlier_certificate_warnings(change.name, clients)


def certificate_warnings(
    name: str, clients: Clients, state: AuthState, *, for_gateway: bool
) -> Iterator[Problem]:
    """Yield a warning if, with authentication on, the certificate could do nothing."""
    others = state.users.keys() - {ROOT, LOCAL_NAME, clients.panel_user}
    if for_gateway and not any(map(state.has_access, others)):
        text = say(
            "Authentication is on, so a client with a gateway certificate also needs a "
            "user with a password, and the panel knows of none with permissions but "
            "root. To get all of them at once, add an application ({add}).",
            add=f"{_add_command(clients)} --login password",
        )
        yield advisory_warning("certificate_without_access", text)
    elif not for_gateway and not state.has_access(name):
        text = say(
            "Authentication is on, and the panel knows of no etcd user {name} with "
            "permissions. Without one, this certificate gets “permission denied”. To "
            "get a role, a user and a certificate at once, add an application ({add}).",
            name=name,
            add=_add_command(clients),
        )
        yield advisory_warning("certificate_without_access", text)


def _etcdctl_warnings(clients: Clients, after: AuthState) -> Iterator[Problem]:
    if clients.tls != TlsMode.ON:
        text = say("Without TLS, `etcdpanel etcdctl` is denied unless you pass --user.")
        yield advisory_warning("etcdctl_denied", text)
    elif not after.has_access(LOCAL_NAME):
        text = say(
            "`etcdpanel etcdctl` is denied until the etcd user {name} has a role. The "
            "panel gives it none, because a client's certificate may have that name "
            "too. Add the user yourself, or choose another one with --as.",
            name=LOCAL_NAME,
        )
        yield advisory_warning("etcdctl_denied", text)


def _user_warnings(
    change: AuthChange, clients: Clients, after: AuthState
) -> Iterator[Problem]:
    if not after.has_access(change.name):
        text = say(
            "The user {name} has no role with permissions, so with authentication on "
            "it gets “permission denied”. Grant it such a role, or add an application, "
            "which creates the role too ({add}).",
            name=change.name,
            add=_add_command(clients),
        )
        yield advisory_warning("user_without_access", text)
    if change.no_password and clients.tls == TlsMode.OFF:
        text = say(
            "The cluster has no TLS, so a user without a password cannot log in. Give "
            "it one, or add an application ({add}).",
            add=_add_command(clients),
        )
        yield advisory_warning("user_cannot_log_in", text)


def prefix_warnings(role: str, keys: KeyRange, state: AuthState) -> Iterator[Problem]:
    """Yield the warnings about the prefix of a new application."""
    prefix = format_key(keys.key)
    if prefix == "/":
        text = say(
            "The prefix / covers every key that begins with a slash, including those "
            "of other applications. A prefix such as /{name}/ keeps them apart.",
            name=role,
        )
        yield warning("prefix_wide", text)
    elif is_open_ended(keys.key.decode(errors="replace")):
        text = say(
            "The prefix {prefix} also covers keys such as {prefix}2/x. To exclude "
            "them, use {prefix}/ instead.",
            prefix=prefix,
        )
        yield warning("prefix_wide", text)
    sharing = [
        other
        for other, permissions in state.roles.items()
        if other not in {role, ROOT}
        and any(
            p.keys.scope != Scope.ALL and p.keys.overlaps(keys) for p in permissions
        )
    ]
    if sharing:
        text = say(
            "These roles also have access to keys under {prefix}: {roles}.",
            prefix=prefix,
            roles=join_names(sharing),
        )
        yield warning("prefix_shared", text)


def _earlier_certificate_warnings(name: str, clients: Clients) -> Iterator[Problem]:
    if name in clients.names:
        text = say(
            "Certificates that were issued earlier for {name} stay valid, and have the "
            "same access. Revoke those that you do not use ({revoke}).",
            name=name,
            revoke=f"etcdpanel certificate revoke {clients.cluster} SERIAL",
        )
        yield warning("earlier_certificates", text)


def _add_command(clients: Clients) -> str:
    return f"etcdpanel application add {clients.cluster} NAME PREFIX"

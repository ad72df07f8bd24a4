"""A cluster's etcd users and roles, and the changes that were made to them."""

from dataclasses import dataclass
from datetime import datetime

from clusters.core.auth.clients import Clients
from clusters.core.auth.descriptions import describe_keys
from clusters.core.auth.permissions import FULL_ACCESS, Permission, format_key
from clusters.core.auth.planning import no_such_role_error, no_such_user_error
from clusters.core.auth.state import ROOT, AuthState
from clusters.models import AuthEvent, AuthObservation
from clusters.models.auth import known_clients
from clusters.queries.cluster_rows import find_cluster, observed_facts
from clusters.queries.codes import format_actor
from clusters.queries.texts import translate, translate_stored


@dataclass(frozen=True, kw_only=True, slots=True)
class PermissionRow:
    """A permission; its keys are in the notation of `format_key`."""

    access: str
    scope: str
    key: str
    range_end: str
    description: str


@dataclass(frozen=True, kw_only=True, slots=True)
class EtcdUserRow:
    """An etcd user. One that `is_protected` cannot be removed or lose the root role."""

    name: str
    roles: tuple[str, ...]
    has_certificate: bool
    is_panel_user: bool
    is_protected: bool


@dataclass(frozen=True, kw_only=True, slots=True)
class EtcdRoleRow:
    """An etcd role. One that `is_protected` cannot be changed or removed."""

    name: str
    permissions: tuple[PermissionRow, ...]
    users: tuple[str, ...]
    is_protected: bool


@dataclass(frozen=True, kw_only=True, slots=True)
class AuthView:
    """Users and roles, and the valid certificates that they give no access."""

    enabled: bool
    users: tuple[EtcdUserRow, ...]
    roles: tuple[EtcdRoleRow, ...]
    certificates_without_access: tuple[str, ...]
    gateway_certificates: tuple[str, ...]

    def user(self, name: str) -> EtcdUserRow:
        if found := next((user for user in self.users if user.name == name), None):
            return found
        raise no_such_user_error(name)

    def role(self, name: str) -> EtcdRoleRow:
        if found := next((role for role in self.roles if role.name == name), None):
            return found
        raise no_such_role_error(name)


@dataclass(frozen=True, kw_only=True, slots=True)
class AuthEventRow:
    """One change that was made through the panel."""

    at: datetime
    actor: str
    via: str
    description: str
    is_confirmed: bool


def is_auth_enabled(name: str) -> bool:
    """Return whether authentication was on when a member last answered."""
    cluster, known = find_cluster(name), last_known_auth(name)
    seen = observed_facts(cluster).get("authentication")
    if seen is not None and not (known and known[1] > cluster.observation.seen_at):
        return bool(seen)
    return known[0].enabled if known else bool(cluster.sealed_login)


def last_known_auth(name: str) -> tuple[AuthState, datetime] | None:
    """Return the state that etcd last reported, and when."""
    row = AuthObservation.objects.filter(cluster__name=name).first()
    return (AuthState.from_json(row.state), row.seen_at) if row else None


def cluster_clients(name: str) -> Clients:
    return known_clients(find_cluster(name))


def auth_view(name: str, state: AuthState) -> AuthView:
    """Combine etcd's state with the cluster's certificates."""
    clients = cluster_clients(name)
    return AuthView(
        enabled=state.enabled,
        users=tuple(
            EtcdUserRow(
                name=user,
                roles=roles,
                has_certificate=user in clients.names,
                is_panel_user=user == clients.panel_user,
                is_protected=user in {ROOT, clients.panel_user},
            )
            for user, roles in state.users.items()
        ),
        roles=tuple(_role_row(role, state) for role in state.roles),
        certificates_without_access=clients.without_access(state),
        gateway_certificates=clients.gateway_names,
    )


def auth_events(name: str, limit: int) -> tuple[AuthEventRow, ...]:
    """Return the latest changes, newest first."""
    return tuple(
        AuthEventRow(
            at=event.at,
            actor=format_actor(event.actor_name),
            via=event.via,
            description=translate_stored(event.text),
            is_confirmed=event.is_confirmed,
        )
        for event in AuthEvent.objects.filter(cluster__name=name)[:limit]
    )


def _role_row(role: str, state: AuthState) -> EtcdRoleRow:
    # The root role allows everything, although 3.4 lists no permission for it.
    permissions = (FULL_ACCESS,) if role == ROOT else state.roles[role]
    return EtcdRoleRow(
        name=role,
        permissions=tuple(map(_permission_row, permissions)),
        users=tuple(user for user, roles in state.users.items() if role in roles),
        is_protected=role == ROOT,
    )


def _permission_row(permission: Permission) -> PermissionRow:
    keys = permission.keys
    return PermissionRow(
        access=permission.access.value,
        scope=keys.scope.value,
        key=format_key(keys.key),
        range_end=format_key(keys.end),
        description=translate(describe_keys(keys)),
    )

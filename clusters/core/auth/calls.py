"""The calls of etcd's Auth service that change something, and their effect."""

from dataclasses import dataclass, field, replace
from enum import StrEnum

from clusters.core.auth.permissions import FULL_ACCESS, Permission
from clusters.core.auth.state import AuthState


class Method(StrEnum):
    """A method of the Auth service."""

    ENABLE = "AuthEnable"
    DISABLE = "AuthDisable"
    ADD_USER = "UserAdd"
    DELETE_USER = "UserDelete"
    CHANGE_PASSWORD = "UserChangePassword"  # noqa: S105 (a method's name)
    GRANT_ROLE = "UserGrantRole"
    REVOKE_ROLE = "UserRevokeRole"
    ADD_ROLE = "RoleAdd"
    DELETE_ROLE = "RoleDelete"
    GRANT_PERMISSION = "RoleGrantPermission"
    REVOKE_PERMISSION = "RoleRevokePermission"


@dataclass(frozen=True, slots=True)
class AuthCall:
    """One call; each method uses only some of the fields.

    A user that is added without a password cannot log in with one, not even "".
    A user that is deleted only to be added again has its roles in `restores`.
    """

    method: Method
    user: str = ""
    role: str = ""
    password: str = field(default="", repr=False)
    permission: Permission = FULL_ACCESS
    restores: tuple[str, ...] | None = None


def predict(state: AuthState, *calls: AuthCall) -> AuthState:
    """Return the state after the calls, all of which must be valid."""
    for call in calls:
        if call.method in {Method.ENABLE, Method.DISABLE}:
            state = replace(state, enabled=call.method == Method.ENABLE)
        elif call.user:
            state = _change_user(state, call)
        else:
            state = _change_role(state, call)
    return state


def _change_user(state: AuthState, call: AuthCall) -> AuthState:
    users = dict(state.users)
    roles = {*users.pop(call.user, ())} - {call.role}
    if call.method == Method.GRANT_ROLE:
        roles.add(call.role)
    if call.method != Method.DELETE_USER:
        users[call.user] = tuple(sorted(roles))
    return replace(state, users=dict(sorted(users.items())))


def _change_role(state: AuthState, call: AuthCall) -> AuthState:
    roles = dict(state.roles)
    kept = [p for p in roles.pop(call.role, ()) if p.keys != call.permission.keys]
    if call.method == Method.DELETE_ROLE:
        users = {
            user: tuple(role for role in granted if role != call.role)
            for user, granted in state.users.items()
        }
        return replace(state, users=users, roles=roles)
    if call.method == Method.GRANT_PERMISSION:
        kept.append(call.permission)
    roles[call.role] = tuple(kept)
    return replace(state, roles=dict(sorted(roles.items())))

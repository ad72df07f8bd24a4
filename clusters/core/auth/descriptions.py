"""Descriptions of permissions and of the calls that were made, without passwords."""

from collections.abc import Sequence

from clusters.core.auth.calls import AuthCall, Method
from clusters.core.auth.permissions import KeyRange, Permission, Scope, format_key
from clusters.core.text import Text, say

_MAX_LISTED = 5


def describe_keys(keys: KeyRange) -> Text:
    key, end = format_key(keys.key), format_key(keys.end)
    return {
        Scope.KEY: say("the key {key}", key=key),
        Scope.PREFIX: say("the prefix {key}", key=key),
        Scope.FROM_KEY: say("all keys from {key}", key=key),
        Scope.RANGE: say("the range [{key}, {end})", key=key, end=end),
        Scope.ALL: say("all keys"),
    }[keys.scope]


def describe_permission(permission: Permission) -> Text:
    keys = describe_keys(permission.keys)
    return say("{access} on {keys}", access=permission.access.value, keys=keys)


def describe_access(user: str, permissions: Sequence[Permission]) -> Text:
    """Say what a user may do, with the first few of its permissions."""
    if not permissions:
        return say("The etcd user {user} has no permissions.", user=user)
    first, *rest = map(describe_permission, permissions[:_MAX_LISTED])
    if more := len(permissions[_MAX_LISTED:]):
        rest.append(say("{number} more", number=more))
    for then in rest:
        first = say("{first}; {then}", first=first, then=then)
    return say("The etcd user {user} has {permissions}.", user=user, permissions=first)


def describe_call(call: AuthCall) -> Text:
    user, role, keys = call.user, call.role, describe_keys(call.permission.keys)
    if call.method == Method.ADD_USER and not call.password:
        return say("Add the user {user} without a password", user=user)
    return {
        Method.ENABLE: say("Enable authentication"),
        Method.DISABLE: say("Disable authentication"),
        Method.ADD_USER: say("Add the user {user} with a password", user=user),
        Method.DELETE_USER: say("Remove the user {user}", user=user),
        Method.CHANGE_PASSWORD: say("Change the password of {user}", user=user),
        Method.GRANT_ROLE: say("Grant the role {role} to {user}", role=role, user=user),
        Method.REVOKE_ROLE: say(
            "Revoke the role {role} from {user}", role=role, user=user
        ),
        Method.ADD_ROLE: say("Add the role {role}", role=role),
        Method.DELETE_ROLE: say("Remove the role {role}", role=role),
        Method.GRANT_PERMISSION: say(
            "Grant the role {role} {access} access to {keys}",
            role=role,
            access=call.permission.access.value,
            keys=keys,
        ),
        Method.REVOKE_PERMISSION: say(
            "Revoke the access of the role {role} to {keys}", role=role, keys=keys
        ),
    }[call.method]

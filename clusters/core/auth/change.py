"""A requested change to authentication, and the checks that need no cluster."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any, Self

from clusters.core.auth.permissions import Permission
from clusters.core.auth.state import PANEL_USER
from clusters.core.errors import Problem
from clusters.core.text import say

MAX_NAME_LENGTH = 128
MAX_KEY_BYTES = 1024
# bcrypt ignores or rejects the rest, depending on the etcd release.
MAX_PASSWORD_BYTES = 72


class ChangeKind(StrEnum):
    """What a request does."""

    READ = "read"
    ENABLE = "enable"
    DISABLE = "disable"
    ADD_USER = "add_user"
    CHANGE_USER = "change_user"
    REMOVE_USER = "remove_user"
    ADD_ROLE = "add_role"
    CHANGE_ROLE = "change_role"
    REMOVE_ROLE = "remove_role"
    # A role with the one permission in `grant`, and a user of the same name with it. If
    # they exist, only new credentials; without `grant`, they must exist.
    ADD_APPLICATION = "add_application"


@dataclass(frozen=True, kw_only=True, slots=True)
class AuthChange:
    """A request about the user or role `name`, or about authentication as a whole.

    `password` is root's when enabling, and None if none was given. `create_users` gives
    the client certificates that would be refused a user with access to all keys.
    An application that `has_default_prefix` may already exist with any other.
    """

    kind: ChangeKind
    name: str = ""
    password: str | None = field(default=None, repr=False)
    no_password: bool = False
    grant_roles: tuple[str, ...] = ()
    revoke_roles: tuple[str, ...] = ()
    grant: tuple[Permission, ...] = ()
    revoke: tuple[Permission, ...] = ()
    create_users: bool = False
    has_default_prefix: bool = False
    accept: tuple[str, ...] = ()

    def as_json(self) -> dict[str, Any]:
        """Return everything but the password."""
        return {
            "kind": self.kind.value,
            "name": self.name,
            "grant_roles": list(self.grant_roles),
            "revoke_roles": list(self.revoke_roles),
            "grant": [permission.as_json() for permission in self.grant],
            "revoke": [permission.as_json() for permission in self.revoke],
            "create_users": self.create_users,
            "has_default_prefix": self.has_default_prefix,
            "accept": list(self.accept),
        }

    @classmethod
    def from_json(cls, stored: Mapping[str, Any], password: str | None) -> Self:
        return cls(
            kind=ChangeKind(stored["kind"]),
            name=stored["name"],
            password=password,
            grant_roles=tuple(stored["grant_roles"]),
            revoke_roles=tuple(stored["revoke_roles"]),
            grant=tuple(map(Permission.from_json, stored["grant"])),
            revoke=tuple(map(Permission.from_json, stored["revoke"])),
            create_users=stored["create_users"],
            has_default_prefix=stored.get("has_default_prefix", False),
            accept=tuple(stored["accept"]),
        )


def validate_change(change: AuthChange) -> Iterator[Problem]:
    """Yield the problems that do not depend on etcd's users and roles."""
    if change.kind in {ChangeKind.ADD_USER, ChangeKind.ADD_ROLE}:
        yield from _new_name_problems(change)
    yield from _password_problems(change)
    for permission in change.grant:
        yield from _key_problems(permission)
    granted = {*change.grant_roles, *(p.keys for p in change.grant)}
    revoked = {*change.revoke_roles, *(p.keys for p in change.revoke)}
    if granted & revoked:
        text = say("A request cannot both grant and revoke the same thing.")
        yield Problem(field="revoke", code="contradictory", text=text)
    is_edit = change.kind in {ChangeKind.CHANGE_USER, ChangeKind.CHANGE_ROLE}
    if is_edit and not (granted or revoked) and change.password is None:
        text = say("The request names nothing to change.")
        yield Problem(field="grant", code="required", text=text)
    if not all(map(_is_storable, (*change.grant_roles, *change.revoke_roles))):
        text = say("Use only printable characters.")
        yield Problem(field="roles", code="name_invalid", text=text)
    if not _is_storable(change.name) or not all(map(_is_storable, change.accept)):
        text = say("Use only printable characters.")
        yield Problem(field="name", code="name_invalid", text=text)


def _is_storable(text: str) -> bool:
    """Return whether text has no NUL and no surrogates, which databases reject."""
    return not any(char == "\0" or "\ud800" <= char <= "\udfff" for char in text)


def _new_name_problems(change: AuthChange) -> Iterator[Problem]:
    name = change.name
    if not name:
        text = say("This field is required.")
        yield Problem(field="name", code="required", text=text)
    elif len(name) > MAX_NAME_LENGTH:
        text = say("At most {most} characters.", most=MAX_NAME_LENGTH)
        yield Problem(field="name", code="too_long", text=text)
    elif not name.isprintable() or name != name.strip() or not name.strip("./"):
        text = say(
            "Use printable characters, not only dots and slashes, and no space at "
            "either end."
        )
        yield Problem(field="name", code="name_invalid", text=text)
    elif change.kind == ChangeKind.ADD_USER and name == PANEL_USER:
        text = say("The name {name} is reserved for the panel's own user.", name=name)
        yield Problem(field="name", code="name_reserved", text=text)


def _password_problems(change: AuthChange) -> Iterator[Problem]:
    password = change.password
    where = "root_password" if change.kind == ChangeKind.ENABLE else "password"
    if password is None:
        if change.kind == ChangeKind.ADD_USER and not change.no_password:
            text = say("Enter a password, or add the user without one.")
            yield Problem(field=where, code="required", text=text)
    elif change.no_password:
        text = say("A user without a password cannot be given one.")
        yield Problem(field=where, code="contradictory", text=text)
    elif not password:
        text = say("The password cannot be empty: anyone could log in with it.")
        yield Problem(field=where, code="required", text=text)
    elif not _is_storable(password):
        text = say("Use only printable characters.")
        yield Problem(field=where, code="invalid", text=text)
    elif len(password.encode()) > MAX_PASSWORD_BYTES:
        text = say("etcd accepts at most {most} bytes.", most=MAX_PASSWORD_BYTES)
        yield Problem(field=where, code="too_long", text=text)


def _key_problems(permission: Permission) -> Iterator[Problem]:
    keys = permission.keys
    if not keys.key:
        text = say("Enter a key. Only a prefix can be empty, which means all keys.")
        yield Problem(field="key", code="required", text=text)
    elif max(len(keys.key), len(keys.end)) > MAX_KEY_BYTES:
        text = say("Use at most {most} bytes.", most=MAX_KEY_BYTES)
        yield Problem(field="key", code="too_long", text=text)
    elif keys.is_empty:
        text = say("The end of the range must come after its first key.")
        yield Problem(field="range_end", code="invalid", text=text)

"""Manage users by name, for the REST API and the commands.

Each function authorizes before it looks a name up, so only admins learn which exist.
"""

from dataclasses import dataclass

from django.db import transaction
from django.urls import reverse

from clusters.actions.accounts import users
from clusters.actions.accounts.local_accounts import mapped_access_error
from clusters.actions.policy import Policy, action
from clusters.actions.submission import Actor
from clusters.core.errors import NotFoundError, Problem, SpecError
from clusters.core.old_names import OLD_ROLES
from clusters.core.text import say
from clusters.queries.account_details import UserDetails, user_details
from clusters.queries.accounts import UserRow, user_list, user_named, user_row

ROLE_NAMES = tuple(OLD_ROLES.values())
DEFAULT_ROLE = "operator"


@dataclass(frozen=True, kw_only=True, slots=True)
class UserChange:
    """The new name, role and active flag of a user; None leaves one unchanged."""

    name: str | None = None
    role: str | None = None
    is_active: bool | None = None


@action("user.list", Policy.MANAGE_USERS)
def list_users(actor: Actor) -> tuple[UserDetails, ...]:
    rows = sorted(user_list(), key=lambda row: row.name)  # regardless of collation
    return tuple(map(user_details, rows))


@action("user.show", Policy.MANAGE_USERS, target="name")
def show_user(actor: Actor, name: str) -> UserDetails:
    return user_details(_find_user(name))


@action("user.create", Policy.MANAGE_USERS, target="name")
def add_user(actor: Actor, name: str, role: str = DEFAULT_ROLE) -> UserDetails:
    """Create a user without a password."""
    request = users.UserRequest(name=name, role=parse_role(role))
    return user_details(user_row(users.create_user(actor, request).pk))


@action("user.change", Policy.MANAGE_USERS, target="name")
def update_user(actor: Actor, name: str, change: UserChange) -> UserDetails:
    """Apply a change; ConflictError if no admin would be left."""
    with transaction.atomic():
        user_id = _find_user(name).id
        users.lock_user(user_id)
        row = user_row(user_id)
        if change.is_active and row.is_suspended:
            raise mapped_access_error(row.name)
        request = users.UserRequest(
            name=row.name if change.name is None else change.name,
            role=row.role if change.role is None else parse_role(change.role),
            is_active=row.is_enabled if change.is_active is None else change.is_active,
        )
        users.change_user(actor, row.id, request)
        return user_details(user_row(row.id))


@action("user.delete", Policy.MANAGE_USERS, target="name")
def remove_user(actor: Actor, name: str, *, confirm: str) -> None:
    """Delete a user and their tokens; ConflictError if no admin would be left."""
    users.delete_user(actor, _find_user(name).id, confirm=confirm)


@action("user.issue_password_link", Policy.MANAGE_USERS, target="name")
def create_password_path(actor: Actor, name: str) -> str:
    """Return the path of a one-time page on which the user sets a password."""
    link = users.password_link(actor, _find_user(name).id)
    return reverse("set_password", args=link)


def parse_role(name: str) -> str:
    """Return the stored value of a role, which is also accepted as its name."""
    stored = {current: old for old, current in OLD_ROLES.items()}.get(name, name)
    if stored not in OLD_ROLES:
        text = say("Choose one of: {names}.", names=", ".join(ROLE_NAMES))
        raise SpecError([Problem(field="role", code="invalid_choice", text=text)])
    return stored


def _find_user(name: str) -> UserRow:
    if not name.isprintable():  # databases reject NUL and surrogates
        raise NotFoundError(say("There is no such user."), code="no_such_user")
    return user_named(name)

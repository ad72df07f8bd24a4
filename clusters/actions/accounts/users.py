"""Create, change and delete users."""

from dataclasses import dataclass, replace

from django.contrib.auth.models import User
from django.core.exceptions import ValidationError
from django.db import IntegrityError, transaction
from django.db.models import Q

from clusters.actions.accounts.local_accounts import apply_mapped_access
from clusters.actions.accounts.password_links import replace_password_link
from clusters.actions.audit import subjects
from clusters.actions.policy import Policy, atomic_action
from clusters.actions.submission import Actor
from clusters.core.errors import ConflictError, NotFoundError, Problem, SpecError
from clusters.core.text import say
from clusters.models import Restriction
from clusters.models.roles import UserRole, role_of
from clusters.queries.advisory import report_advisory
from clusters.queries.login_methods import oidc_user_ids
from clusters.queries.revocations import build_demotion_notes, build_disabling_note


@dataclass(frozen=True, kw_only=True, slots=True)
class UserRequest:
    """The requested name, role and active flag of a user."""

    name: str
    role: str = UserRole.OPERATOR
    is_active: bool = True


@atomic_action("user.create", Policy.MANAGE_USERS, subjects.user)
def create_user(actor: Actor, request: UserRequest) -> User:
    """Create a user without a password; `password_link` lets them choose one."""
    user = User()
    user.set_unusable_password()
    return _save_user(user, request)


@atomic_action("user.change", Policy.MANAGE_USERS, subjects.user)
def change_user(actor: Actor, user_id: int, request: UserRequest) -> User:
    """Rename a user, change their role, or deactivate them at once.

    Raises ConflictError if no superuser would be left.
    """
    with transaction.atomic():
        user = _find_user(user_id)
        stays_superuser = request.is_active and request.role == UserRole.SUPERUSER
        if not stays_superuser:
            require_other_superuser(user)
        is_active = apply_mapped_access(
            user, request.role, is_enabled=request.is_active
        )
        ends_access = user.is_active and not is_active
        notes = [build_disabling_note(user.pk, request.name)] if ends_access else []
        if is_active and user.is_superuser and request.role != UserRole.SUPERUSER:
            notes = build_demotion_notes(user.pk)
        _save_user(user, replace(request, is_active=is_active))
    report_advisory(notes)
    return user


@atomic_action("user.delete", Policy.MANAGE_USERS, subjects.user)
def delete_user(actor: Actor, user_id: int, *, confirm: str) -> None:
    """Delete a user and their API tokens; the log of operations keeps the name."""
    with transaction.atomic():
        user = _find_user(user_id)
        if confirm != user.username:
            text = say("Type {name} to confirm.", name=user.username)
            raise SpecError([Problem(field="confirm", code="not_confirmed", text=text)])
        require_other_superuser(user)
        user.delete()


@atomic_action(
    "user.issue_password_link", Policy.MANAGE_USERS, subjects.user, always=True
)
def password_link(actor: Actor, user_id: int) -> tuple[str, str]:
    """Return the user ID and token for a one-time link to set a password.

    It replaces the user's previous link. The current password works until it is used.
    """
    return replace_password_link(actor, _find_user(user_id))


def lock_user(user_id: int) -> None:
    """Lock the user, and in one order with them the rows of the check for an admin."""
    rows = User.objects.filter(Q(pk=user_id) | Q(is_superuser=True))
    list(rows.select_for_update(no_key=True).order_by("pk"))


def require_other_superuser(user: User) -> None:
    """Raise ConflictError if no other superuser could log in."""
    if not user.is_superuser or not user.is_active:
        return
    # Lock, so that two superusers cannot remove each other concurrently.
    lock_user(user.pk)
    if not get_active_superuser_ids() - {user.pk}:
        raise ConflictError(
            say("{name} is the last admin who can log in.", name=user.username),
            code="last_superuser",
            advice=say("Make another user an admin first."),
        )


def get_active_superuser_ids() -> set[int]:
    """Return the IDs of active superusers who can log in with a password."""
    superusers = User.objects.filter(is_superuser=True, is_active=True).exclude(
        pk__in=oidc_user_ids()
    )
    return {user.pk for user in superusers if user.has_usable_password()}


def _find_user(user_id: int) -> User:
    user = User.objects.filter(pk=user_id).first()
    if user is None:
        raise NotFoundError(say("There is no such user."), code="no_such_user")
    return user


def _save_user(user: User, request: UserRequest) -> User:
    if request.role not in set(UserRole):
        text = say("Choose one of: {roles}.", roles=", ".join(UserRole))
        raise SpecError([Problem(field="role", code="role_invalid", text=text)])
    before = role_of(user)
    if not user.username or request.name != user.username:
        user.username = _validate_username(request.name, user)
    user.is_active = request.is_active
    if request.role != before:
        # Only superusers need the admin site; leave other staff flags alone.
        user.is_superuser = request.role == UserRole.SUPERUSER
        if UserRole.SUPERUSER in {request.role, before}:
            user.is_staff = user.is_superuser
    try:
        with transaction.atomic():
            user.save()
            set_viewer(user, viewer=request.role == UserRole.VIEWER)
    except IntegrityError as error:  # the name was taken concurrently
        raise _name_taken_error(user.username) from error
    return user


def set_viewer(user: User, *, viewer: bool) -> None:
    """Store whether a user is restricted to the Viewer role."""
    if viewer:
        Restriction.objects.get_or_create(user=user)
    else:
        Restriction.objects.filter(user=user).delete()
    user.refresh_from_db()


def _validate_username(raw_name: str, user: User) -> str:
    name = User.normalize_username(raw_name)
    try:
        User(username=name).clean_fields(exclude={"password"})
    except ValidationError as error:
        text = say("Use 1 to 150 letters, digits and @ . + - _")
        problem = Problem(field="name", code="name_invalid", text=text)
        raise SpecError([problem]) from error
    if User.objects.filter(username__iexact=name).exclude(pk=user.pk).exists():
        raise _name_taken_error(name)
    return name


def _name_taken_error(name: str) -> SpecError:
    text = say("A user named {name} already exists.", name=name[:60])
    return SpecError([Problem(field="name", code="name_taken", text=text)])

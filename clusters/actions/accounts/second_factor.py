"""Set up, check, remove and reset a user's second factor: TOTP and recovery codes."""

from allauth.mfa.models import Authenticator
from allauth.mfa.recovery_codes.internal.auth import RecoveryCodes
from allauth.mfa.totp.internal.auth import TOTP
from django.contrib.auth.models import User
from django.db import transaction

from clusters.actions.accounts.local_accounts import require_local_account
from clusters.actions.accounts.second_factor_codes import (
    find_time_step,
    no_second_factor_error,
    use_code,
    wrong_code_error,
)
from clusters.actions.audit import record
from clusters.actions.policy import Policy, action
from clusters.actions.submission import Actor
from clusters.core.errors import ConflictError, NotFoundError, PanelError
from clusters.core.text import say
from clusters.models.accounts.sessions import end_sessions
from clusters.queries.login_methods import has_second_factor


@action("second_factor.enable", Policy.MANAGE_OWN_ACCOUNT, target="actor.name")
def enable_second_factor(
    actor: Actor, secret: str, code: str, *, session_key: str | None
) -> list[str]:
    """Store the TOTP secret if the code matches it, and return new recovery codes.

    The user's other sessions end, because they were opened without the second factor.
    """
    user = _get_own_user(actor)
    require_local_account(user)
    step = find_time_step(secret, code)
    if step is None:
        raise wrong_code_error()
    with transaction.atomic():
        _lock(user)
        if has_second_factor(user.pk):
            raise ConflictError(
                say("You already have a second factor."), code="second_factor_exists"
            )
        row = TOTP.activate(user, secret).instance
        row.data["last_step"] = step
        row.save()
        end_sessions(user, keep=session_key)
        record(actor, target=user.username)
        return _replace_recovery_codes(user)


@action("second_factor.verify", Policy.MANAGE_OWN_ACCOUNT, target="actor.name")
def verify_second_factor(actor: Actor, code: str) -> str:
    """Check the code of a user who gave the right password; return its kind."""
    user = _get_own_user(actor)
    kind = use_code(user, code)
    record(actor, target=user.username, new={"method": kind})
    return kind


@action(
    "second_factor.renew_recovery_codes", Policy.MANAGE_OWN_ACCOUNT, target="actor.name"
)
def renew_recovery_codes(actor: Actor, code: str) -> list[str]:
    """Replace all recovery codes, and return the new ones."""
    user = _get_own_user(actor)
    use_code(user, code)
    with transaction.atomic():
        _lock(user)
        record(actor, target=user.username)
        return _replace_recovery_codes(user)


@action("second_factor.disable", Policy.MANAGE_OWN_ACCOUNT, target="actor.name")
def disable_second_factor(actor: Actor, code: str) -> None:
    """Remove the actor's own second factor."""
    user = _get_own_user(actor)
    use_code(user, code)
    with transaction.atomic():
        Authenticator.objects.filter(user=user).delete()
        record(actor, target=user.username)


@action("second_factor.reset", Policy.MANAGE_USERS, target="user_id")
def reset_second_factor(actor: Actor, user_id: int) -> None:
    """Remove another user's second factor, and end their sessions."""
    with transaction.atomic():
        user = User.objects.filter(pk=user_id).first()
        if user is None:
            raise NotFoundError(say("There is no such user."), code="no_such_user")
        if user == actor.user:
            raise ConflictError(
                say("Removing your own second factor needs one of its codes."),
                code="own_second_factor",
                advice=say("Remove it on your account page."),
            )
        if not Authenticator.objects.filter(user=user).delete()[0]:
            raise no_second_factor_error(user)
        end_sessions(user)
        record(actor, target=user.username)


def _get_own_user(actor: Actor) -> User:
    if actor.user is None:
        raise PanelError(say("Log in to do this."), code="not_allowed")
    return actor.user


def _lock(user: User) -> None:
    """Serialize changes to authenticators, which may have no row to lock yet."""
    User.objects.select_for_update().get(pk=user.pk)


def _replace_recovery_codes(user: User) -> list[str]:
    kind = Authenticator.Type.RECOVERY_CODES
    Authenticator.objects.filter(user=user, type=kind).delete()
    return list(RecoveryCodes.activate(user).get_unused_codes())

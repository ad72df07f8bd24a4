"""Create and revoke API tokens."""

from datetime import timedelta

from django.contrib.auth import get_user_model

from clusters.actions.submission import AccessLevel, Actor, authorize
from clusters.core.errors import NotFoundError, Problem, SpecError
from clusters.core.text import say
from clusters.models import ApiToken

PREFIX = "pnl_"
DEFAULT_DAYS = MAX_DAYS = 365
MAX_NAME_LENGTH = 60


def create_token(username: str, name: str, *, days: int = DEFAULT_DAYS) -> str:
    """Create a token and return it, this once; only its digest is stored.

    For the CLI, which may act for any user. Other interfaces use `new_api_token`.
    """
    _validate_token(name, days)
    user = get_user_model().objects.filter(username=username, is_active=True).first()
    if user is None:
        raise NotFoundError(
            say("There is no active user named {name}.", name=username[:60]),
            code="no_such_user",
        )
    _, plain = ApiToken.objects.create(
        user=user, expiry=timedelta(days=days), prefix=PREFIX, name=name
    )
    return str(plain)


def new_api_token(
    actor: Actor, name: str, *, days: int = DEFAULT_DAYS, username: str = ""
) -> str:
    """Create a token for the actor, with the same role as its user.

    A superuser may create one for another user.
    """
    actor_name = actor.user.get_username() if actor.user else ""
    is_own = username in {"", actor_name}
    authorize(actor, AccessLevel.VIEW if is_own else AccessLevel.MANAGE_USERS)
    return create_token(username or actor_name, name, days=days)


def revoke_api_token(actor: Actor, token_key: str) -> ApiToken:
    """Revoke one of the actor's tokens; a superuser may revoke any."""
    authorize(actor, AccessLevel.VIEW)
    tokens = ApiToken.objects.select_related("user").filter(token_key=token_key)
    if actor.user is not None and not actor.user.is_superuser:
        tokens = tokens.filter(user=actor.user)
    token: ApiToken | None = tokens.first()
    if token is None:
        raise NotFoundError(say("There is no such token."), code="no_such_token")
    tokens.delete()
    return token


def _validate_token(name: str, days: int) -> None:
    problems = []
    if not 1 <= days <= MAX_DAYS:
        text = say("Choose from 1 to {most} days.", most=MAX_DAYS)
        problems.append(Problem(field="days", code="days_invalid", text=text))
    if not 1 <= len(name) <= MAX_NAME_LENGTH:
        text = say("Use 1 to {most} characters.", most=MAX_NAME_LENGTH)
        problems.append(Problem(field="name", code="name_invalid", text=text))
    if problems:
        raise SpecError(problems)

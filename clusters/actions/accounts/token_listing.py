"""Show the API tokens that an actor may see, and the actor's own identity."""

from dataclasses import dataclass

from django.db.models import QuerySet

from clusters.actions.accounts.named_users import show_user
from clusters.actions.policy import Policy, action
from clusters.actions.submission import AccessLevel, Actor, authorize
from clusters.core.errors import NotFoundError
from clusters.core.old_names import OLD_ROLES
from clusters.core.text import say
from clusters.models import ApiToken
from clusters.models.accounts.lineage import (
    ReplacedToken,
    find_family,
    find_replaced_tokens,
)
from clusters.models.api_token import KEY_LENGTH
from clusters.models.roles import UserRole, role_of
from clusters.queries.account_details import TokenDetails, token_details


@dataclass(frozen=True, kw_only=True, slots=True)
class Identity:
    """The user of a request, their role, and the token that may limit it.

    A local command has no user, and an admin's rights.
    """

    user: str | None
    role: str
    token: TokenDetails | None


def get_identity(actor: Actor) -> Identity:
    authorize(actor, AccessLevel.VIEW)
    if actor.user is None:
        return Identity(user=None, role=OLD_ROLES[UserRole.SUPERUSER], token=None)
    rows = ApiToken.objects.filter(pk=actor.token.pk if actor.token else None)
    return Identity(
        user=actor.user.get_username(),
        role=OLD_ROLES[role_of(actor.user)],
        token=next(iter(token_details(rows)), None),
    )


@action("api_token.list", Policy.MANAGE_OWN_ACCOUNT, target="user")
def list_api_tokens(actor: Actor, user: str = "") -> tuple[TokenDetails, ...]:
    """Return the actor's tokens. An admin gets those of all users, or of `user`."""
    rows = _visible_tokens(actor)
    if user and user != actor.name:
        show_user(actor, user)  # requires an admin, and a user that exists
    return token_details(rows.filter(user__username=user) if user else rows)


def list_replaced_tokens(actor: Actor) -> list[ReplacedToken]:
    """Return the replaced tokens that the actor may revoke and does not succeed."""
    authorize(actor, AccessLevel.MANAGE_TOKENS)
    own = actor.token.token_key if actor.token else None
    return [
        token
        for token in find_replaced_tokens()
        if (actor.is_admin or token.user == actor.name)
        and not (own and own in find_family([token.key]))
    ]


def find_api_token(actor: Actor, key: str) -> TokenDetails:
    """Return a token by its key or its complete value."""
    authorize(actor, AccessLevel.MANAGE_TOKENS)
    rows = _visible_tokens(actor)
    if key.isascii() and key.isprintable():
        key = key[:KEY_LENGTH]
        for found in token_details(rows.filter(token_key=key)):
            return found
    raise NotFoundError(say("There is no such token."), code="no_such_token")


def _visible_tokens(actor: Actor) -> QuerySet[ApiToken]:
    rows: QuerySet[ApiToken] = ApiToken.objects.all()
    return rows if actor.is_admin else rows.filter(user=actor.user)

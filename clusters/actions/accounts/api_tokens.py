"""Create and revoke API tokens."""

from collections.abc import Sequence
from datetime import datetime, timedelta

from django.contrib.auth import get_user_model
from django.db import transaction
from knox.crypto import hash_token

from clusters.actions.audit import record
from clusters.actions.policy import Policy, action
from clusters.actions.submission import AccessLevel, Actor, authorize
from clusters.core.errors import NotFoundError, Problem, SpecError
from clusters.core.names import is_dns_label
from clusters.core.text import say
from clusters.models import ApiToken, Cluster

PREFIX = "pnl_"
DEFAULT_DAYS = MAX_DAYS = 365
MAX_NAME_LENGTH = 60
MAX_CLUSTERS = 200


def create_token(
    username: str,
    name: str,
    *,
    days: int = DEFAULT_DAYS,
    read_only: bool = False,
    clusters: Sequence[str] | None = None,
) -> str:
    """Create a token and return it, this once; only its digest is stored.

    `clusters` are names; None means all clusters, and an empty list is invalid. This
    function authorizes nothing: interfaces use `new_api_token`.
    """
    _validate_token(name, days)
    cluster_uuids = None if clusters is None else _find_cluster_uuids(clusters)
    user = get_user_model().objects.filter(username=username, is_active=True).first()
    if user is None:
        raise NotFoundError(
            say("There is no active user named {name}.", name=username[:60]),
            code="no_such_user",
        )
    _, plain = ApiToken.objects.create(
        user=user,
        expiry=timedelta(days=days),
        prefix=PREFIX,
        name=name,
        read_only=read_only,
        cluster_uuids=cluster_uuids,
    )
    return str(plain)


@action("api_token.create", Policy.MANAGE_OWN_ACCOUNT, target="name")
def new_api_token(
    actor: Actor,
    name: str,
    *,
    days: int = DEFAULT_DAYS,
    username: str = "",
    read_only: bool = False,
    clusters: Sequence[str] | None = None,
) -> str:
    """Create a token for the actor, with its user's role unless it is limited.

    A superuser may create one for another user. It expires no later than the actor's
    own token.
    """
    actor_name = actor.user.get_username() if actor.user else ""
    if username not in {"", actor_name}:
        authorize(actor, AccessLevel.MANAGE_USERS)
    owner = username or actor_name
    with transaction.atomic():
        plain = create_token(
            owner, name, days=days, read_only=read_only, clusters=clusters
        )
        limits = {"days": days, "read_only": read_only, "clusters": clusters}
        if actor.token is not None and _shorten(plain, actor.token.expiry):
            limits["expires_at"] = actor.token.expiry.isoformat()
        record(actor, target=name, new={"user": owner, **limits})
    return plain


@action("api_token.revoke", Policy.MANAGE_OWN_ACCOUNT)
def revoke_api_token(actor: Actor, token_key: str) -> ApiToken:
    """Revoke one of the actor's tokens; a superuser may revoke any."""
    tokens = ApiToken.objects.select_related("user").filter(token_key=token_key)
    if not actor.is_admin:
        tokens = tokens.filter(user=actor.user)
    token: ApiToken | None = tokens.first()
    if token is None:
        raise NotFoundError(say("There is no such token."), code="no_such_token")
    with transaction.atomic():
        tokens.delete()
        old = {"user": token.user.get_username()}
        record(actor, target=token.name, old=old)
    return token


def _shorten(plain: str, latest_expiry: datetime | None) -> bool:
    """Move a token's expiry back to `latest_expiry`; return whether it was later."""
    if latest_expiry is None:
        return False
    later = ApiToken.objects.filter(digest=hash_token(plain), expiry__gt=latest_expiry)
    return bool(later.update(expiry=latest_expiry))


def _find_cluster_uuids(names: Sequence[str]) -> list[str]:
    if not 1 <= len(names) <= MAX_CLUSTERS:
        text = say("Choose from 1 to {most} clusters.", most=MAX_CLUSTERS)
        raise SpecError([Problem(field="clusters", code="clusters_invalid", text=text)])
    rows = Cluster.objects.filter(
        name__in=[name for name in names if is_dns_label(name)]
    )
    found = dict(rows.values_list("name", "pk"))
    problems = [
        Problem(
            field="clusters",
            code="no_such_cluster",
            text=say("There is no cluster named {name}.", name=name[:60]),
        )
        for name in dict.fromkeys(names)
        if name not in found
    ]
    if problems:
        raise SpecError(problems)
    return sorted(map(str, found.values()))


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

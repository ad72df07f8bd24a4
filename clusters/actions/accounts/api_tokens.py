"""Create and revoke API tokens."""

from collections.abc import Collection, Sequence
from datetime import datetime, timedelta

from allauth.socialaccount.models import SocialAccount
from django.contrib.auth import get_user_model
from django.db import transaction
from django.utils import timezone
from knox.crypto import hash_token

from clusters.actions.audit import record
from clusters.actions.policy import Policy, action
from clusters.actions.submission import AccessLevel, Actor, authorize
from clusters.core.errors import (
    NotFoundError,
    PanelError,
    Problem,
    SpecError,
    field_error,
)
from clusters.core.names import is_dns_label
from clusters.core.text import say
from clusters.models import ApiToken, Cluster, TokenOrigin
from clusters.models.accounts.withdrawal import end_tokens
from clusters.models.api_token import KEY_LENGTH, PAUSE_AFTER
from clusters.models.backups.clock_guard import may_delete_by_age
from clusters.queries.revocations import Revocation, find_revocation

PREFIX = "pnl_"
DEFAULT_DAYS = MAX_DAYS = 365
MAX_NAME_LENGTH = 60
MAX_CLUSTERS = 200
# A password link can outlast the token that made it, by days.
_ORIGINS_OUTLAST = timedelta(days=30)


@transaction.atomic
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
    # Lock, so that disabling the user either finds the token or prevents it.
    users = get_user_model().objects.select_for_update(no_key=True)
    user = users.filter(username=username, is_active=True).first()
    if user is None:
        raise NotFoundError(
            say("There is no active user named {name}.", name=username[:60]),
            code="no_such_user",
        )
    account = SocialAccount.objects.filter(user=user).first()
    _, plain = ApiToken.objects.create(
        user=user,
        expiry=timedelta(days=days),
        prefix=PREFIX,
        name=name,
        read_only=read_only,
        cluster_uuids=cluster_uuids,
        pauses_at=account.last_login + PAUSE_AFTER if account else None,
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
    own token, and is revoked with it.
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
        if actor.token is not None:
            hold_own_token(actor)
            if _shorten(plain, actor.token.expiry):
                limits["expires_at"] = actor.token.expiry.isoformat()
            _store_origin(plain, actor.token)
        record(actor, target=name, new={"user": owner, **limits})
    return plain


def preview_revocation(
    actor: Actor, token_key: str, *, keep: Collection[str] = ()
) -> Revocation:
    """Return what `revoke_api_token` would end. It also takes a complete token."""
    authorize(actor, AccessLevel.MANAGE_TOKENS)
    key, kept = token_key[:KEY_LENGTH], {each[:KEY_LENGTH] for each in keep}
    own = {actor.token.token_key} if actor.token else set()
    is_key = key.isascii() and key.isprintable()  # databases reject NUL
    found = find_revocation(key, kept | own) if is_key else None
    if found is None or not (actor.is_admin or found.user == actor.name):
        raise NotFoundError(say("There is no such token."), code="no_such_token")
    if unrelated := sorted(kept.difference(found.kept)):
        text = say(
            "No token with the ID {kept} was made with {key}.",
            kept=ascii(unrelated[0]),
            key=key,
        )
        raise field_error("keep", "not_a_descendant", text)
    return found


@action("api_token.revoke", Policy.MANAGE_OWN_ACCOUNT)
def revoke_api_token(
    actor: Actor, token_key: str, *, keep: Collection[str] = ()
) -> Revocation:
    """Revoke a token of the actor, or as a superuser any, and all that it has made.

    The descendants in `keep` stay, and so does the actor's own token if it is one: that
    is a rotation. They remain descendants, so revoking the same key again ends them.
    """
    with transaction.atomic():
        revocation = preview_revocation(actor, token_key, keep=keep)
        apply_revocation(actor, revocation)
    return revocation


def apply_revocation(actor: Actor, revocation: Revocation) -> None:
    """End the tokens and record that. The caller authorizes, in a transaction."""
    end_tokens([revocation.key], revocation.kept)
    ended = {
        "descendants": [token.key for token in revocation.descendants],
        "links_of": revocation.password_links,
    }
    record(
        actor,
        "api_token.revoke",
        target=revocation.name,
        old={"user": revocation.user} | {k: v for k, v in ended.items() if v},
        new={"kept": revocation.kept} if revocation.kept else None,
    )


def hold_own_token(actor: Actor) -> None:
    """Delay any revocation of the actor's token until the transaction ends.

    It then finds what the transaction has made. PanelError if it came first.
    """
    if actor.token is None:
        return
    if not ApiToken.objects.select_for_update().filter(pk=actor.token.pk):
        text = say("The API token that requested this was revoked.")
        raise PanelError(text, code="not_allowed")


def _store_origin(plain: str, maker: ApiToken) -> None:
    token = ApiToken.objects.get(digest=hash_token(plain))
    TokenOrigin.objects.create(
        key=token.token_key,
        expiry=token.expiry,
        made_with=maker.token_key,
        maker_id=maker.user_id,
        maker_name=maker.name,
    )
    unneeded = TokenOrigin.objects.filter(expiry__lt=timezone.now() - _ORIGINS_OUTLAST)
    if unneeded.exists() and may_delete_by_age():
        unneeded.delete()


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

"""Users and API tokens as the interfaces show them."""

from dataclasses import dataclass
from datetime import datetime

from django.db.models import QuerySet

from clusters.core.old_names import OLD_ROLES
from clusters.models import ApiToken, Cluster, TokenOrigin
from clusters.models.accounts.lineage import ReplacedToken, find_replaced_tokens
from clusters.queries.accounts import UserRow
from clusters.queries.login_methods import has_second_factor, is_oidc_user


@dataclass(frozen=True, kw_only=True, slots=True)
class UserDetails:
    """One user. `role` is viewer, operator or admin."""

    name: str
    role: str
    is_active: bool
    is_suspended: bool
    has_password: bool
    has_second_factor: bool
    uses_oidc: bool
    last_login: datetime | None
    created_at: datetime
    token_count: int


@dataclass(frozen=True, kw_only=True, slots=True)
class TokenDetails:
    """One API token. `key` is its beginning; the rest is not stored.

    `clusters` names those of its clusters that still exist; None means all clusters.
    """

    key: str
    name: str
    user: str
    read_only: bool
    clusters: tuple[str, ...] | None
    created_at: datetime
    expires_at: datetime | None
    last_used: datetime | None
    is_expired: bool
    is_suspended: bool
    is_paused: bool
    pauses_at: datetime | None
    made_with: str | None


def user_details(row: UserRow) -> UserDetails:
    return UserDetails(
        name=row.name,
        role=OLD_ROLES[row.role],
        is_active=row.is_active,
        is_suspended=row.is_suspended,
        has_password=row.has_password,
        has_second_factor=has_second_factor(row.id),
        uses_oidc=is_oidc_user(row.id),
        last_login=row.last_login,
        created_at=row.created_at,
        token_count=row.token_count,
    )


def api_tokens(user_id: int | None) -> tuple[TokenDetails | ReplacedToken, ...]:
    """Return a user's tokens, newest first, and then those that were replaced."""
    tokens = token_details(ApiToken.objects.filter(user_id=user_id))
    return (
        *sorted(tokens, key=lambda token: token.created_at, reverse=True),
        *(token for token in find_replaced_tokens() if token.user_id == user_id),
    )


def token_details(rows: QuerySet[ApiToken]) -> tuple[TokenDetails, ...]:
    """Describe the tokens, in the order of their keys."""
    clusters = Cluster.objects.order_by("name").values_list("pk", "name")
    names = {str(pk): name for pk, name in clusters}
    origins = TokenOrigin.objects.filter(key__in=rows.values("token_key"))
    makers = dict(origins.values_list("key", "made_with"))
    return tuple(
        TokenDetails(
            key=token.token_key,
            name=token.name,
            user=token.user.get_username(),
            read_only=token.read_only,
            clusters=None
            if token.cluster_uuids is None
            else tuple(name for pk, name in names.items() if pk in token.cluster_uuids),
            created_at=token.created,
            expires_at=token.expiry,
            last_used=token.last_used,
            is_expired=token.is_expired,
            is_suspended=token.is_suspended,
            is_paused=token.is_paused,
            pauses_at=token.pauses_at,
            made_with=makers.get(token.token_key),
        )
        for token in rows.select_related("user").order_by("token_key")
    )

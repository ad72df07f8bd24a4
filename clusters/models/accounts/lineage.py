"""Follow which API tokens were made with which, also through those that are gone."""

from collections import defaultdict
from collections.abc import Collection, Iterable
from typing import NamedTuple

from django.utils import timezone

from clusters.models.api_token import ApiToken, TokenOrigin


class ReplacedToken(NamedTuple):
    """A token that is gone, while tokens that were made with it still exist."""

    key: str
    name: str
    user_id: int
    user: str

    @property
    def is_replaced(self) -> bool:
        return True


def find_family(keys: Iterable[str], keep: Collection[str] = ()) -> set[str]:
    """Return these keys and their descendants', without `keep` and its descendants."""
    children = defaultdict(list)
    for key, made_with in TokenOrigin.objects.values_list("key", "made_with"):
        children[made_with].append(key)
    family, pending = set[str](), list(keys)
    while pending:
        key = pending.pop()
        if key not in family and key not in keep:
            family.add(key)
            pending += children[key]
    return family


def find_user_keys(user_id: int) -> set[str]:
    """Return the keys of a user's tokens, and of their former ones that made others."""
    own = ApiToken.objects.filter(user_id=user_id).values_list("token_key", flat=True)
    origins = TokenOrigin.objects.filter(maker_id=user_id)
    return {*own, *origins.values_list("made_with", flat=True)}


def find_delegated_keys(user_id: int) -> set[str]:
    """Return the keys of other users' tokens that descend from this user's."""
    own = find_user_keys(user_id)
    others = ApiToken.objects.exclude(user_id=user_id)
    return find_family(own).intersection(others.values_list("token_key", flat=True))


def find_existing(keys: Collection[str]) -> list[str]:
    """Return those keys whose tokens exist. A long rotation has too many for SQL."""
    existing = ApiToken.objects.values_list("token_key", flat=True)
    return sorted(key for key in existing if key in keys)


def find_replaced_tokens() -> list[ReplacedToken]:
    """Return the first token of each series that its successors have replaced.

    That is the one that its owner knows, even if a thief has rotated it since.
    """
    origins = {row.key: row for row in TokenOrigin.objects.select_related("maker")}
    existing = set(ApiToken.objects.values_list("token_key", flat=True))
    now, seen, found = timezone.now(), set[str](), {}
    pending = [
        row for key, row in origins.items() if key in existing and row.expiry > now
    ]
    while pending:
        row = pending.pop()
        key = row.made_with
        if key in existing or key in seen:
            continue
        seen.add(key)
        earlier = origins.get(key)
        if earlier is not None:
            pending.append(earlier)
        if (
            earlier is None
            or earlier.made_with in existing
            or earlier.maker_id != row.maker_id
        ):
            owner = row.maker.get_username()
            found[key] = ReplacedToken(key, row.maker_name, row.maker_id, owner)
    return sorted(found.values())

"""What else ends when a token is revoked, or a user loses access."""

from collections.abc import Collection, Iterable
from dataclasses import dataclass
from datetime import timedelta

from django.conf import settings  # noqa: TID251 (login is not part of the engine)
from django.utils import timezone

from clusters.core.errors import Problem, advisory_problem
from clusters.core.text import NOTHING, Text, join_sentences, say
from clusters.models import ApiToken, PasswordLink, TokenOrigin
from clusters.models.accounts.lineage import (
    find_delegated_keys,
    find_existing,
    find_family,
    find_user_keys,
)
from clusters.queries.account_details import TokenDetails, token_details


@dataclass(frozen=True, kw_only=True, slots=True)
class Revocation:
    """A token, and what ends with it. `token` is None if successors have replaced it.

    `password_links` names the users whose links end. `kept` has the keys of the tokens
    that stay, with those that were made with them.
    """

    key: str
    name: str
    user: str
    user_id: int
    token: TokenDetails | None
    descendants: tuple[TokenDetails, ...]
    password_links: tuple[str, ...]
    kept: tuple[str, ...]


def find_revocation(key: str, keep: Collection[str] = ()) -> Revocation | None:
    """Describe the revocation of a token; None if it would end nothing."""
    row = ApiToken.objects.select_related("user").filter(token_key=key).first()
    if row is not None:
        name, owner = row.name, row.user
    elif origin := TokenOrigin.objects.filter(made_with=key).first():
        name, owner = origin.maker_name, origin.maker
    else:
        return None
    spared = set(keep) - {key}
    # Before the family, or a rotation in between would hide it.
    existing = set(ApiToken.objects.values_list("token_key", flat=True))
    family = find_family([key], spared)
    tokens, links = _describe_tokens(family), _find_links(family)
    if existing.isdisjoint(family) and not links:
        return None
    return Revocation(
        key=key,
        name=name,
        user=owner.get_username(),
        user_id=owner.pk,
        token=next((token for token in tokens if token.key == key), None),
        descendants=tuple(token for token in tokens if token.key != key),
        password_links=links,
        kept=tuple(find_existing(spared & find_family([key]))),
    )


def find_ending_keys(user_id: int) -> list[str]:
    """Return the keys of all tokens that end if a user is disabled or deleted."""
    return find_existing(find_family(find_user_keys(user_id)))


def describe_others_tokens(user_id: int) -> Text:
    """Name the tokens of other users that end with this user's, if there are any."""
    rows = ApiToken.objects.filter(token_key__in=find_ending_keys(user_id))
    if others := token_details(rows.exclude(user_id=user_id)):
        return say(
            "These tokens of other users were made with this user's tokens, and end "
            "with them: {tokens}.",
            tokens=_name_tokens(others),
        )
    return NOTHING


def build_disabling_note(user_id: int, name: str) -> Problem:
    """Return what to say once a user is disabled. Call it before that."""
    text = say(
        "The sessions, password links and API tokens of {name} have ended. Enabling "
        "the user again restores none of them.",
        name=name,
    )
    text = join_sentences(text, describe_others_tokens(user_id))
    return advisory_problem("is_active", "access_ended", text)


def build_demotion_notes(user_id: int) -> list[Problem]:
    """Return what to say once a user is no admin any more. Call it before that."""
    links = PasswordLink.objects.filter(issuer_id=user_id).exclude(user_id=user_id)
    others = _describe_tokens(find_delegated_keys(user_id))
    ended_links = say("The password links that this user made for others have ended.")
    ended_tokens = say(
        "These tokens of other users were made with this user's tokens, and have "
        "ended: {tokens}.",
        tokens=_name_tokens(others),
    )
    text = join_sentences(
        ended_links if links.exists() else NOTHING, ended_tokens if others else NOTHING
    )
    return [advisory_problem("role", "access_ended", text)] if text else []


def describe_descendants(revocation: Revocation) -> Text:
    """Say what has ended with a token and what stays, if there is anything."""
    tokens = say(
        "These tokens were made with it, and were revoked too: {tokens}.",
        tokens=_name_tokens(revocation.descendants),
    )
    links = say(
        "The password links that it made for these users have ended: {names}.",
        names=", ".join(revocation.password_links),
    )
    kept = say(
        "These tokens stay valid, unless you revoke {key} again: {tokens}.",
        key=revocation.key,
        tokens=", ".join(revocation.kept),
    )
    return join_sentences(
        tokens if revocation.descendants else NOTHING,
        links if revocation.password_links else NOTHING,
        kept if revocation.kept else NOTHING,
    )


def _name_tokens(tokens: Iterable[TokenDetails]) -> str:
    return ", ".join(f"{token.key} ({token.user})" for token in tokens)


def _describe_tokens(keys: Collection[str]) -> tuple[TokenDetails, ...]:
    return token_details(ApiToken.objects.filter(token_key__in=find_existing(keys)))


def _find_links(keys: Collection[str]) -> tuple[str, ...]:
    oldest = timezone.now() - timedelta(seconds=settings.PASSWORD_RESET_TIMEOUT)
    links = PasswordLink.objects.filter(issued_at__gt=oldest)
    rows = links.values_list("user__username", "made_with")
    return tuple(sorted(user for user, made_with in rows if made_with in keys))

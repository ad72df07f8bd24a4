"""The settings of an OpenID Connect provider, and the claims that the panel reads."""

import hashlib
import ipaddress
import re
import unicodedata
from collections.abc import Mapping
from dataclasses import dataclass, field
from urllib.parse import urlsplit

MAX_NAME_LENGTH = 130  # leaves room for a suffix within Django's 150 characters
TOKEN_AUTH_METHODS = ("client_secret_basic", "client_secret_post")
# A subject may have 255 characters, but allauth's column holds only this many.
_MAX_STORED_SUBJECT, _DIGEST_PREFIX = 191, "long-subject-sha256:"


@dataclass(frozen=True, kw_only=True, slots=True)
class OidcSettings:
    """The provider, the panel's client there, and the groups of each role."""

    issuer: str
    client_id: str
    client_secret: str = field(repr=False)
    token_auth_method: str = ""  # empty: either
    name: str
    scopes: tuple[str, ...]
    groups_claim: str
    admin_groups: frozenset[str]
    operator_groups: frozenset[str]
    viewer_groups: frozenset[str]

    @property
    def mapped_groups(self) -> frozenset[str]:
        return self.admin_groups | self.operator_groups | self.viewer_groups


@dataclass(frozen=True, kw_only=True, slots=True)
class Identity:
    """A user at the provider. Only `subject` identifies them; `name` is a proposal.

    A long subject is replaced with its digest.
    """

    subject: str
    name: str
    groups: frozenset[str]


def read_identity(claims: Mapping[str, object], groups_claim: str) -> Identity:
    """Return the identity in verified claims, which include `sub`."""
    if not (subject := str(claims["sub"])):
        raise ValueError("The subject is empty")
    names = (claims.get("preferred_username"), claims.get("email"), subject)
    name = next(each for each in names if isinstance(each, str) and each)
    name = unicodedata.normalize("NFKC", name)  # as Django stores user names
    return Identity(
        subject=_fit_subject(subject),
        name=re.sub(r"[^\w.@+-]", "_", name)[:MAX_NAME_LENGTH],
        groups=_read_groups(claims, groups_claim),
    )


def _fit_subject(subject: str) -> str:
    """A subject that looks like a digest gets one too, so that no two are equal."""
    if len(subject) <= _MAX_STORED_SUBJECT and not subject.startswith(_DIGEST_PREFIX):
        return subject
    return _DIGEST_PREFIX + hashlib.sha256(subject.encode()).hexdigest()


def has_group_overage(claims: Mapping[str, object], groups_claim: str) -> bool:
    """Return whether the provider sent a reference to the groups instead of them.

    This is a distributed claim (OpenID Connect Core 5.6.2), which Microsoft Entra ID
    sends for a user with more than 200 groups.
    """
    references = claims.get("_claim_names")
    return (
        isinstance(references, Mapping)
        and not references.keys().isdisjoint(
            {groups_claim, groups_claim.partition(".")[0]}
        )
        and not _read_groups(claims, groups_claim)
    )


def _read_groups(claims: Mapping[str, object], claim: str) -> frozenset[str]:
    """Read the claim of that name, or else follow its dots into nested objects."""
    value: object = claims
    for part in [claim] if claim in claims else claim.split("."):
        value = value.get(part) if isinstance(value, Mapping) else None
    values = value if isinstance(value, list) else [value]
    return frozenset(each for each in values if isinstance(each, str))


def is_secure_url(url: str) -> bool:
    """Return whether a URL uses TLS or stays on this machine."""
    try:
        parts = urlsplit(url)
        host = parts.hostname or ""
        if parts.scheme != "http":
            return parts.scheme == "https" and bool(host)
        return host == "localhost" or ipaddress.ip_address(host).is_loopback
    except ValueError:
        return False

"""Validate ID tokens and signed UserInfo (OpenID Connect Core 1.0, 3.1.3.7 and 5.3.2).

django-allauth skips the signature in the code flow. Its optional check needs a key ID,
and fails if the provider's clock is a second ahead.
"""

from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Any

import jwt

from clusters.core.oidc import OidcSettings

CLOCK_TOLERANCE = timedelta(minutes=2)


def validate_id_token(
    token: str, oidc: OidcSettings, *, issuer: str, keys: Sequence[dict[str, Any]]
) -> dict[str, Any]:
    """Return the claims, or raise PyJWTError. `keys` are the provider's JWKs."""
    claims = _decode(token, oidc, issuer, keys, required=["sub", "exp"])
    if claims.get("azp", oidc.client_id) != oidc.client_id:
        raise jwt.InvalidAudienceError("The ID token was issued to another client")
    return claims


def validate_userinfo(
    token: str, oidc: OidcSettings, *, issuer: str, keys: Sequence[dict[str, Any]]
) -> dict[str, Any]:
    """Return the claims of a signed UserInfo response, or raise PyJWTError.

    It need not expire, and not every provider names its issuer and audience in it.
    """
    present = jwt.decode(token, options={"verify_signature": False})
    absent = [name for name in ("iss", "aud") if name not in present]
    return _decode(token, oidc, issuer, keys, required=["sub"], absent=absent)


def _decode(
    token: str,
    oidc: OidcSettings,
    issuer: str,
    keys: Sequence[dict[str, Any]],
    *,
    required: list[str],
    absent: Sequence[str] = (),
) -> dict[str, Any]:
    header = jwt.get_unverified_header(token)
    algorithm = header["alg"]
    if algorithm == "none":
        raise jwt.InvalidAlgorithmError("The token has no signature")
    if algorithm.startswith("HS") and not oidc.client_secret:
        raise jwt.InvalidAlgorithmError(f"{algorithm} needs a client secret")
    return jwt.decode(
        token,
        jwt.Key.load(oidc.client_secret, algorithm)
        if algorithm.startswith("HS")
        else _find_key(header, keys),
        algorithms=[algorithm],
        issuer=None if "iss" in absent else issuer,
        audience=None if "aud" in absent else oidc.client_id,
        leeway=CLOCK_TOLERANCE,
        options={"require": required},
    )


def _find_key(header: Mapping[str, Any], keys: Sequence[dict[str, Any]]) -> jwt.PyJWK:
    """Return the signing key; a provider that has only one need not give its ID."""
    for key in keys:
        if (
            key.get("use", "sig") == "sig"
            and key.get("alg", header["alg"]) == header["alg"]
            and header.get("kid") in {None, key.get("kid")}
        ):
            return jwt.PyJWK(key, header["alg"])
    raise jwt.InvalidKeyError("The provider does not publish the token's key")

"""Read and validate the settings of the OpenID Connect provider."""

import csv

from clusters.core.oidc import TOKEN_AUTH_METHODS, OidcSettings, is_secure_url
from etcdpanel import env

MAX_ISSUER_LENGTH = 200  # the column that stores it with each identity


def from_environment() -> OidcSettings | None:
    """Return the provider's settings, or None if single sign-on is off."""
    issuer = env.address("ETCDPANEL_OIDC_ISSUER", default="")
    if not issuer:
        return None
    if not is_secure_url(issuer) or len(issuer) > MAX_ISSUER_LENGTH:
        env.raise_invalid(
            "ETCDPANEL_OIDC_ISSUER must begin with https://, except on loopback, and "
            f"have at most {MAX_ISSUER_LENGTH} characters, not {issuer!r}"
        )
    scopes = env.text("ETCDPANEL_OIDC_SCOPES", default="openid profile email")
    settings = OidcSettings(
        issuer=issuer.removesuffix("/.well-known/openid-configuration"),
        client_id=env.text("ETCDPANEL_OIDC_CLIENT_ID"),
        client_secret=env.secret("ETCDPANEL_OIDC_CLIENT_SECRET"),
        token_auth_method=env.text("ETCDPANEL_OIDC_TOKEN_AUTH_METHOD").strip().lower(),
        name=env.text("ETCDPANEL_OIDC_NAME", default="OpenID Connect"),
        scopes=tuple(dict.fromkeys(["openid", *scopes.replace(",", " ").split()])),
        groups_claim=env.text("ETCDPANEL_OIDC_GROUPS_CLAIM", default="groups"),
        admin_groups=_groups("ETCDPANEL_OIDC_ADMIN_GROUPS"),
        operator_groups=_groups("ETCDPANEL_OIDC_OPERATOR_GROUPS"),
        viewer_groups=_groups("ETCDPANEL_OIDC_VIEWER_GROUPS"),
    )
    if not settings.client_id:
        env.raise_invalid(
            "ETCDPANEL_OIDC_CLIENT_ID must be set together with ETCDPANEL_OIDC_ISSUER"
        )
    if settings.token_auth_method not in {"", *TOKEN_AUTH_METHODS}:
        env.raise_invalid(
            "ETCDPANEL_OIDC_TOKEN_AUTH_METHOD must be "
            f"{' or '.join(TOKEN_AUTH_METHODS)}, not {settings.token_auth_method!r}"
        )
    if not settings.mapped_groups:
        env.raise_invalid(
            "ETCDPANEL_OIDC_ADMIN_GROUPS, ETCDPANEL_OIDC_OPERATOR_GROUPS or "
            "ETCDPANEL_OIDC_VIEWER_GROUPS must name a group, or nobody has access"
        )
    return settings


def _groups(name: str) -> frozenset[str]:
    """Read a comma-separated list, in which a name with commas is in double quotes."""
    value = " ".join(env.text(name).strip().splitlines())
    parts = next(csv.reader([value], skipinitialspace=True))
    groups = {part.strip() for part in parts} - {""}
    # A single LDAP DN, whose quotes a shell may have removed.
    if '"' not in value and groups and all("=" in each for each in groups):
        groups.add(value)
    return frozenset(groups)

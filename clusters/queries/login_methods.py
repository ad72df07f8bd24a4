"""How users log in: a password with an optional second factor, or OpenID Connect."""

from dataclasses import dataclass
from datetime import datetime

from allauth.mfa import app_settings as mfa_settings
from allauth.mfa.models import Authenticator
from allauth.socialaccount.models import SocialAccount
from django.conf import settings  # noqa: TID251 (login is not part of the engine)
from django.contrib.auth.models import User

from clusters.core.oidc import OidcSettings


@dataclass(frozen=True, kw_only=True, slots=True)
class LoginMethods:
    """A user's ways to log in. `provider` is empty for a local account."""

    provider: str
    groups: tuple[str, ...]
    second_factor_since: datetime | None
    recovery_codes_left: int
    is_second_factor_required: bool


def get_oidc_settings() -> OidcSettings | None:
    oidc: OidcSettings | None = settings.PANEL_OIDC
    return oidc


def get_public_url() -> str:
    return str(settings.PANEL_PUBLIC_URL)


def is_oidc_user(user_id: int | None) -> bool:
    return bool(SocialAccount.objects.filter(user_id=user_id).exists())


def is_oidc_user_name(name: str) -> bool:
    return bool(SocialAccount.objects.filter(user__username=name).exists())


def oidc_user_ids() -> set[int]:
    return set(SocialAccount.objects.values_list("user_id", flat=True))


def has_second_factor(user_id: int | None) -> bool:
    rows = Authenticator.objects.filter(type=Authenticator.Type.TOTP)
    return bool(rows.filter(user_id=user_id).exists())


def second_factor_user_ids() -> set[int]:
    rows = Authenticator.objects.filter(type=Authenticator.Type.TOTP)
    return set(rows.values_list("user_id", flat=True))


def is_second_factor_optional() -> bool:
    return bool(settings.PANEL_REQUIRE_SECOND_FACTOR == "off")


def is_second_factor_required(user: User) -> bool:
    """Return whether the setting applies; a provider checks its own users' factors."""
    scope = settings.PANEL_REQUIRE_SECOND_FACTOR
    is_admin = user.is_superuser or user.is_staff
    applies = scope == "all" or (scope == "admins" and is_admin)
    return applies and not is_oidc_user(user.pk)


def login_methods(user_id: int) -> LoginMethods:
    account = SocialAccount.objects.filter(user_id=user_id).first()
    rows = {row.type: row for row in Authenticator.objects.filter(user_id=user_id)}
    totp = rows.get(Authenticator.Type.TOTP)
    codes = rows.get(Authenticator.Type.RECOVERY_CODES)
    total = mfa_settings.RECOVERY_CODE_COUNT
    user = User.objects.get(pk=user_id)
    return LoginMethods(
        provider=_provider_name(account.provider) if account else "",
        groups=tuple(account.extra_data.get("groups", ())) if account else (),
        second_factor_since=totp.created_at if totp else None,
        recovery_codes_left=total - codes.data["used_mask"].bit_count() if codes else 0,
        is_second_factor_required=is_second_factor_required(user),
    )


def _provider_name(issuer: str) -> str:
    oidc = get_oidc_settings()
    return oidc.name if oidc is not None and oidc.issuer == issuer else issuer

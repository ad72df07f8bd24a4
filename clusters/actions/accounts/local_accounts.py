"""Refuse what applies only to local accounts, not to those of OpenID Connect."""

from allauth.socialaccount.models import SocialAccount
from django.contrib.auth.models import User

from clusters.core.errors import ConflictError
from clusters.core.text import say
from clusters.models.roles import role_of


def require_local_account(user: User) -> None:
    """Raise ConflictError if the user logs in with OpenID Connect."""
    if SocialAccount.objects.filter(user=user).exists():
        raise ConflictError(
            say(
                "{name} logs in with OpenID Connect, and has no password or second "
                "factor in this panel.",
                name=user.username,
            ),
            code="oidc_account",
            advice=say("Manage them at the identity provider."),
        )


def require_mapped_access(user: User, role: str, *, is_active: bool) -> None:
    """Raise ConflictError if a change contradicts the groups of the user's identity."""
    account = SocialAccount.objects.filter(user=user).first()
    if account is None:
        return
    if role != role_of(user) or (is_active and not account.extra_data.get("groups")):
        raise ConflictError(
            say(
                "The role and access of {name} come from groups at the identity "
                "provider.",
                name=user.username,
            ),
            code="oidc_account",
            advice=say("Change the groups there. They apply at the next login."),
        )

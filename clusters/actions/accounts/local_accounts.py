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


def apply_mapped_access(user: User, role: str, *, is_enabled: bool) -> bool:
    """Return whether the user is to be active, once an admin enables or disables them.

    An OpenID Connect account without a group stays inactive. Enabled, it is suspended:
    a login with a group activates it. ConflictError if the role is not that of its
    groups.
    """
    accounts = SocialAccount.objects.filter(user=user)
    if not accounts.exists():
        return is_enabled
    # Wait for a login that is storing the user's groups.
    user.refresh_from_db(from_queryset=User.objects.select_for_update(no_key=True))
    account = accounts[0]
    if role != role_of(user):
        raise mapped_access_error(user.username)
    has_groups = bool(account.extra_data.get("groups"))
    # `save` would count as a login.
    suspended = {"suspended": is_enabled and not has_groups}
    accounts.update(extra_data=account.extra_data | suspended)
    return is_enabled and has_groups


def mapped_access_error(name: str) -> ConflictError:
    return ConflictError(
        say(
            "The role and access of {name} come from groups at the identity provider.",
            name=name,
        ),
        code="oidc_account",
        advice=say("Change the groups there. They apply at the next login."),
    )

"""Create and update the accounts of users who log in with OpenID Connect."""

from dataclasses import replace
from itertools import chain, count

from allauth.socialaccount.models import SocialAccount
from django.contrib.auth.models import User
from django.db import IntegrityError, transaction

from clusters.actions.accounts.users import set_viewer
from clusters.actions.audit import record, record_refusal
from clusters.actions.submission import Actor
from clusters.core.errors import PanelError
from clusters.core.oidc import Identity, OidcSettings
from clusters.core.old_names import OLD_ROLES
from clusters.core.text import say
from clusters.models import ApiToken
from clusters.models.api_token import PAUSE_AFTER
from clusters.models.roles import UserRole, role_of
from clusters.queries.revocations import find_ending_keys

LOGIN = "session.login"


def admit_identity(client: Actor, oidc: OidcSettings, identity: Identity) -> User:
    """Return the account of a verified identity, with the role of its groups.

    `client` has no user yet. Without a mapped group, an existing account loses its
    access before PanelError is raised.
    """
    role = _map_role(oidc, identity.groups)
    try:
        user = _save_account(client, oidc, identity, role)
    except IntegrityError:  # a concurrent first login took the identity or the name
        user = _save_account(client, oidc, identity, role)
    if user is not None and user.is_active:
        return user
    error = _no_group_error(oidc) if role is None else _disabled_error()
    name = user.username if user else identity.name
    record_refusal(client, LOGIN, error.code, target=name)
    raise error


def _map_role(oidc: OidcSettings, groups: frozenset[str]) -> UserRole | None:
    highest_first = (
        (UserRole.SUPERUSER, oidc.admin_groups),
        (UserRole.OPERATOR, oidc.operator_groups),
        (UserRole.VIEWER, oidc.viewer_groups),
    )
    return next((role for role, mapped in highest_first if mapped & groups), None)


@transaction.atomic
def _save_account(
    client: Actor, oidc: OidcSettings, identity: Identity, role: UserRole | None
) -> User | None:
    # A subject is unique only within its issuer.
    key = {"provider": oidc.issuer, "uid": identity.subject}
    # The user first, as when an admin disables them at the same time.
    linked = SocialAccount.objects.filter(**key)
    users = User.objects.select_for_update(no_key=True)
    list(users.filter(pk__in=linked.values("user")))
    account = linked.first()
    if account is None and role is None:
        return None
    is_new = account is None
    account = account or SocialAccount(user=_create_user(identity.name), **key)
    user: User = account.user
    old = {} if is_new else _describe(account)
    # An account that an admin disabled stays disabled, whatever its groups are.
    is_enabled = user.is_active or account.extra_data.get("suspended", False)
    user.is_active = is_enabled and role is not None
    revoked = [] if user.is_active else find_ending_keys(user.pk)  # by saving the user
    _set_role(user, role or UserRole.VIEWER)
    groups = sorted(identity.groups & oidc.mapped_groups)
    account.extra_data = {"groups": groups, "suspended": is_enabled and role is None}
    account.save()
    new = _describe(account)
    if revoked:
        new["api_tokens_revoked"] = len(revoked)
    tokens = ApiToken.objects.filter(user=user)
    tokens.update(pauses_at=account.last_login + PAUSE_AFTER)
    changed = {name for name in new if new[name] != old.get(name)}
    if changed:
        record(
            replace(client, user=user),
            "user.create" if is_new else "user.change",
            target=user.username,
            old={name: old[name] for name in changed & old.keys()},
            new={name: new[name] for name in changed} | {"provider": oidc.issuer},
        )
    return user


def _create_user(name: str) -> User:
    """Create a user, with a suffix if the name belongs to another account."""
    names = chain([name, f"{name}-oidc"], (f"{name}-oidc{n}" for n in count(2)))
    free = next(
        each for each in names if not User.objects.filter(username__iexact=each)
    )
    return User.objects.create_user(free)


def _set_role(user: User, role: UserRole) -> None:
    user.is_superuser = user.is_staff = role == UserRole.SUPERUSER
    user.save()
    set_viewer(user, viewer=role == UserRole.VIEWER)


def _describe(account: SocialAccount) -> dict[str, object]:
    return {
        "role": OLD_ROLES[role_of(account.user)],
        "is_active": account.user.is_active,
        "groups": account.extra_data.get("groups", []),
    }


def _no_group_error(oidc: OidcSettings) -> PanelError:
    return PanelError(
        say(
            "Your account at {provider} is in no group that has access to this panel.",
            provider=oidc.name,
        ),
        code="no_mapped_group",
        advice=say("Ask an admin to add you to one, then log in again."),
    )


def _disabled_error() -> PanelError:
    return PanelError(
        say("Your account is disabled in this panel."),
        code="account_disabled",
        advice=say("Ask an admin to enable it."),
    )

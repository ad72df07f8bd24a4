"""Issue a user's password link, in place of the previous one."""

import secrets

from django.contrib.auth.models import User
from django.utils.encoding import force_bytes
from django.utils.http import urlsafe_base64_encode

from clusters.actions.accounts.api_tokens import hold_own_token
from clusters.actions.accounts.local_accounts import require_local_account
from clusters.actions.submission import Actor
from clusters.core.errors import ConflictError
from clusters.core.text import say
from clusters.models import PasswordLink


def replace_password_link(actor: Actor, user: User) -> tuple[str, str]:
    """Return the two parts of a new link. The caller authorizes, in a transaction."""
    require_local_account(user)
    if not user.is_active:
        raise ConflictError(
            say("{name} is disabled and cannot log in.", name=user.username),
            code="user_inactive",
            advice=say("Enable the user first."),
        )
    hold_own_token(actor)
    link, _is_new = PasswordLink.objects.update_or_create(
        user=user,
        defaults={
            "salt": secrets.token_hex(16),
            "issuer": actor.user,
            "made_with": actor.token.token_key if actor.token else "",
        },
    )
    uid = urlsafe_base64_encode(force_bytes(user.pk))
    return uid, link.generator.make_token(user)


def discard_password_link(user: User) -> None:
    """Forget a link that was used, so that no revocation lists it."""
    PasswordLink.objects.filter(user=user).delete()

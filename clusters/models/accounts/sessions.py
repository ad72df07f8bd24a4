"""End a user's sessions."""

from collections.abc import Mapping
from typing import Any

from django.contrib.auth import SESSION_KEY
from django.contrib.auth.models import User
from django.contrib.sessions.backends.db import SessionStore
from django.utils import timezone

# In the session of a user who has given the password, but not yet the second factor
PENDING_LOGIN = "pending_login"


def end_sessions(user: User, *, keep: str | None = None) -> None:
    """Log a user out everywhere, except in the session with the key `keep`."""
    sessions = SessionStore.get_model_class().objects  # `diagnose` has no such model
    keys = [
        session.pk
        for session in sessions.filter(expire_date__gt=timezone.now()).iterator()
        if session.pk != keep and _belongs_to(session.get_decoded(), user)
    ]
    sessions.filter(pk__in=keys).delete()


def _belongs_to(session: Mapping[str, Any], user: User) -> bool:
    is_pending = bool(session.get(PENDING_LOGIN, {}).get("user") == user.pk)
    return is_pending or session.get(SESSION_KEY) == str(user.pk)

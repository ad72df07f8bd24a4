"""End a user's sessions."""

from django.contrib.auth import SESSION_KEY
from django.contrib.auth.models import User
from django.contrib.sessions.models import Session
from django.utils import timezone


def end_sessions(user: User, *, keep: str | None = None) -> None:
    """Log a user out everywhere, except in the session with the key `keep`."""
    current = Session.objects.filter(expire_date__gt=timezone.now())
    keys = [
        session.pk
        for session in current.iterator()
        if session.pk != keep and session.get_decoded().get(SESSION_KEY) == str(user.pk)
    ]
    Session.objects.filter(pk__in=keys).delete()

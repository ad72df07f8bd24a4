"""API authentication by bearer token or browser session."""

import logging
import re
from typing import Any

from django.contrib.auth import (
    HASH_SESSION_KEY,
    SESSION_KEY,
    get_user_model,
)
from django.contrib.auth.models import AbstractBaseUser
from django.contrib.sessions.backends.db import SessionStore
from django.db import OperationalError
from django.utils import timezone
from django.utils.crypto import constant_time_compare
from django.utils.translation import gettext_lazy as _
from knox.auth import TokenAuthentication
from rest_framework import exceptions
from rest_framework.request import Request

from clusters.api.errors import TokenRefusedError
from clusters.core.errors import PanelError
from clusters.core.text import say
from clusters.models import ApiToken
from clusters.models.api_token import PAUSE_AFTER
from clusters.models.backups.clock_guard import may_delete_by_age
from clusters.models.roles import has_viewer_rights

log = logging.getLogger(__name__)

_TOKEN = re.compile(rb"[A-Za-z0-9_]{1,200}")


class BearerAuthentication(TokenAuthentication):  # type: ignore[misc]  # untyped
    """Token authentication that reads only the Authorization header."""

    def authenticate_credentials(self, token: bytes) -> Any:
        if not _TOKEN.fullmatch(token):  # reject without a query
            raise exceptions.AuthenticationFailed(_("Invalid token."))
        user, found = super().authenticate_credentials(token)
        _require_in_force(found)
        try:
            found.note_use()
        except OperationalError as error:  # must not block a valid token
            log.warning("The use of a token was not noted: %s", error)
        return user, found

    def _cleanup_token(self, auth_token: ApiToken) -> bool:
        """Return whether the token has expired, cleaning up at most once a minute.

        Knox would read all of the user's tokens on every request to delete expired
        ones.
        """
        now, expiry = timezone.now(), auth_token.expiry
        expired = ApiToken.objects.filter(user=auth_token.user, expiry__lt=now)
        if auth_token.was_noted or not (expired.exists() and may_delete_by_age()):
            return expiry is not None and expiry < now
        return bool(super()._cleanup_token(auth_token))


def _require_in_force(token: ApiToken) -> None:
    """Refuse a token that can work again, and say how."""
    if token.is_suspended:
        text = say(
            "This API token is suspended, because the panel was restored from a backup."
        )
        advice = say(
            "If it was not revoked since, run on the panel's machine: etcdpanel token "
            "confirm {key}",
            key=token.token_key,
        )
        raise TokenRefusedError(PanelError(text, code="token_suspended", advice=advice))
    if token.is_paused:
        text = say(
            "This API token is paused, because {name} has not logged in with OpenID "
            "Connect for {days} days.",
            name=token.user.get_username(),
            days=PAUSE_AFTER.days,
        )
        advice = say("Log in to resume it. For automation, use a local account.")
        raise TokenRefusedError(PanelError(text, code="token_paused", advice=advice))


class StreamAccess:
    """The token or session of a request, kept so that it can be rechecked later."""

    def __init__(self, request: Request) -> None:
        self._token: ApiToken | None = (
            request.auth if isinstance(request.auth, ApiToken) else None
        )
        self._user_id = request.user.pk or 0
        self._session_key = request.session.session_key

    def is_valid(self, *, as_operator: bool = False) -> bool:
        """Return whether the user is active and the token or session still valid."""
        if as_operator and not self._is_operator():
            return False
        if self._token is not None:
            return ApiToken.find_valid(self._token.pk) is not None
        return self._session_is_valid()

    def _is_operator(self) -> bool:
        users = get_user_model().objects.select_related("restriction")
        user = users.filter(pk=self._user_id).first()
        return user is not None and not has_viewer_rights(user, self._token)

    def _session_is_valid(self) -> bool:
        # Avoid `get_user`: it may rotate the session key, and a stream cannot send the
        # new cookie to the browser.
        session = SessionStore(self._session_key).load()
        users = get_user_model().objects
        pk = session.get(SESSION_KEY, 0)
        user = users.filter(pk=pk, is_active=True).first()
        return user is not None and _session_hash_matches(
            user, session.get(HASH_SESSION_KEY, "")
        )


def _session_hash_matches(user: AbstractBaseUser, session_hash: str) -> bool:
    """Return whether the session was created with the user's current password."""
    hashes = (user.get_session_auth_hash(), *user.get_session_auth_fallback_hash())
    return any(constant_time_compare(session_hash, each) for each in hashes)

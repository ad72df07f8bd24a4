"""Middleware that limits the requests in progress, before they use the database."""

import hashlib
import threading
from collections.abc import Callable, Hashable
from contextlib import ExitStack
from http import HTTPStatus

from django.conf import settings  # noqa: TID251 (a cookie's name and a URL)
from django.core.handlers.asgi import ASGIRequest
from django.http import HttpRequest, HttpResponseBase
from django.utils import translation
from rest_framework.permissions import SAFE_METHODS

from clusters.api.error_handlers import too_many_requests
from clusters.connection_limit import BACKLOGS, serving
from clusters.core.errors import LimitError
from clusters.core.text import say
from clusters.limits import Limit
from etcdpanel.throttling import client_address

# Each has a thread. A stream or a download counts only until its response starts.
# A user's share takes seconds to answer, so an earlier retry would only add load.
REQUESTS = Limit(what=say("requests"), per_user=64, total=256, retry_seconds=5)
# By address, since anyone can invent credentials and so count as many clients.
UNIDENTIFIED = Limit(what=say("requests without a known login"), per_user=96, total=128)
HEALTH_PATH = "/healthz"
_ADMITTED = "etcdpanel.admitted"
_MAX_REMEMBERED = 10_000
# Enough to store a change, and for a worker on this machine to start its operation.
_CHANGE_SECONDS = 1.0
# Each refusal pauses backlogs this long, so that the event loop gets through a burst
# and reaches the requests of other clients.
BURST_SECONDS = 0.3

_users: dict[bytes, int] = {}  # by the digest of their credentials
_users_lock = threading.Lock()


class Admission:
    """Refuses a request at once if its client or the process has too many.

    Authentication needs the database, so the user of a token or session is known only
    from its earlier requests. Until then, it is a client of its own.
    """

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponseBase]) -> None:
        self.get_response = get_response

    def __call__(self, request: HttpRequest) -> HttpResponseBase:
        if request.path_info == HEALTH_PATH:  # a busy process is not a failed one
            with serving(HEALTH_PATH):
                return self.get_response(request)
        admitted = getattr(request, "scope", {}).get(_ADMITTED)
        try:
            client, slots = admitted or _admit(request)
        except LimitError as error:
            return _refuse(request, error)
        if is_change := request.method not in SAFE_METHODS:
            BACKLOGS.pause(_CHANGE_SECONDS)
        with slots, serving(client, is_change=is_change):
            response = self.get_response(request)
        _remember_user(request, response.status_code)
        if response.status_code == HTTPStatus.TOO_MANY_REQUESTS:
            response.headers.setdefault("Retry-After", "1")
        return response


def admit_early(request: ASGIRequest, cleanup: ExitStack) -> HttpResponseBase | None:
    """Take the slots for the middleware, or return its 429. It never blocks.

    The event loop waits while a request's thread starts and ends. Under a flood of
    refused requests, those waits would delay everyone by seconds.
    """
    is_static = request.path.startswith(settings.STATIC_URL or "")
    if is_static or request.path_info == HEALTH_PATH:
        return None
    try:
        client, slots = _admit(request)
    except LimitError as error:
        BACKLOGS.pause(BURST_SECONDS)
        response = _refuse(request, error)
        response["Cache-Control"] = "no-store"
        response["X-Content-Type-Options"] = "nosniff"
        return response
    cleanup.push(slots)  # in case the request does not reach the middleware
    request.scope[_ADMITTED] = client, slots  # type: ignore[index]
    return None


def _admit(request: HttpRequest) -> tuple[Hashable, ExitStack]:
    """Return the request's client and its slots, or raise LimitError."""
    digest, address = _digest_credentials(request), client_address(request)
    user_id = _users.get(digest)
    client = user_id or digest or address
    with ExitStack() as slots:
        slots.enter_context(REQUESTS.acquire(client))
        if user_id is None:
            slots.enter_context(UNIDENTIFIED.acquire(address))
        return client, slots.pop_all()


def _remember_user(request: HttpRequest, status: int) -> None:
    digest = _digest_credentials(request)
    # `request.user` would query the database if nothing has read it yet.
    token = getattr(request, "auth", None)
    user = getattr(request, "_cached_user", None)
    user_id = getattr(token, "user_id", None) or getattr(user, "pk", None)
    with _users_lock:
        if digest and user_id:
            _users[digest] = user_id
            if len(_users) > _MAX_REMEMBERED:
                del _users[next(iter(_users))]
        elif user is not None or status == HTTPStatus.UNAUTHORIZED:
            _users.pop(digest, None)  # revoked, or logged out


def _digest_credentials(request: HttpRequest) -> bytes:
    header = request.META.get("HTTP_AUTHORIZATION", "")
    cookie = request.COOKIES.get(settings.SESSION_COOKIE_NAME, "")
    if not header and not cookie:
        return b""
    return hashlib.sha256(ascii((header, cookie)).encode()).digest()


def _refuse(request: HttpRequest, error: LimitError) -> HttpResponseBase:
    """Return the 429, without reading the session."""
    with translation.override(translation.get_language_from_request(request)):
        response = too_many_requests(request, error)
    # Django would log each one, and so slow down the refusal of a flood.
    response._has_been_logged = True  # type: ignore[attr-defined]  # noqa: SLF001
    return response

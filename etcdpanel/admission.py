"""Middleware that limits the requests in progress, before they use the database."""

import hashlib
import threading
from collections.abc import Callable, Hashable
from contextlib import ExitStack
from http import HTTPStatus

from django.conf import settings  # noqa: TID251 (the name of the session cookie)
from django.http import HttpRequest, HttpResponse, HttpResponseBase
from django.template.loader import render_to_string
from django.utils import translation

from clusters.api.error_handlers import API_ROOT, problem_response
from clusters.api.errors import to_problem
from clusters.connection_limit import serving
from clusters.core.errors import LimitError
from clusters.core.text import say
from clusters.limits import Limit
from clusters.web.responses import error_context
from etcdpanel.throttling import client_address

# Each has a thread. A stream or a download counts only until its response starts.
REQUESTS = Limit(what=say("requests"), per_user=64, total=256)
# By address, since anyone can invent credentials and so count as many clients.
UNIDENTIFIED = Limit(what=say("requests without a known login"), per_user=96, total=128)
HEALTH_PATH = "/healthz"
_MAX_REMEMBERED = 10_000


class Admission:
    """Refuses a request at once if its client or the process has too many.

    Authentication needs the database, so the user of a token or session is known only
    from its earlier requests. Until then, it is a client of its own.
    """

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponseBase]) -> None:
        self.get_response = get_response
        self._lock = threading.Lock()
        self._users: dict[bytes, int] = {}

    def __call__(self, request: HttpRequest) -> HttpResponseBase:
        if request.path_info == HEALTH_PATH:  # a busy process is not a failed one
            with serving(HEALTH_PATH):
                return self.get_response(request)
        digest = _digest_credentials(request)
        user_id, address = self._users.get(digest), client_address(request)
        client: Hashable = user_id or digest or address
        with ExitStack() as held:
            try:
                held.enter_context(REQUESTS.acquire(client))
                if user_id is None:
                    held.enter_context(UNIDENTIFIED.acquire(address))
            except LimitError as error:
                held.close()
                return _refuse(request, error)
            with serving(client):
                response = self.get_response(request)
        self._remember(digest, request, response.status_code)
        if response.status_code == HTTPStatus.TOO_MANY_REQUESTS:
            response.headers.setdefault("Retry-After", str(REQUESTS.retry_seconds))
        return response

    def _remember(self, digest: bytes, request: HttpRequest, status: int) -> None:
        # `request.user` would query the database if nothing has read it yet.
        token = getattr(request, "auth", None)
        user = getattr(request, "_cached_user", None)
        user_id = getattr(token, "user_id", None) or getattr(user, "pk", None)
        with self._lock:
            if digest and user_id:
                self._users[digest] = user_id
                if len(self._users) > _MAX_REMEMBERED:
                    del self._users[next(iter(self._users))]
            elif user is not None or status == HTTPStatus.UNAUTHORIZED:
                self._users.pop(digest, None)  # revoked, or logged out


def _digest_credentials(request: HttpRequest) -> bytes:
    header = request.META.get("HTTP_AUTHORIZATION", "")
    cookie = request.COOKIES.get(settings.SESSION_COOKIE_NAME, "")
    if not header and not cookie:
        return b""
    return hashlib.sha256(ascii((header, cookie)).encode()).digest()


def _refuse(request: HttpRequest, error: LimitError) -> HttpResponseBase:
    """Return the 429, without reading the session."""
    with translation.override(translation.get_language_from_request(request)):
        if request.path_info.startswith(API_ROOT):
            response: HttpResponse = problem_response(to_problem(error))
        else:
            response = HttpResponse(
                render_to_string("429.html", error_context(error)),
                status=HTTPStatus.TOO_MANY_REQUESTS,
                headers={"Retry-After": str(error.retry_seconds)},
            )
    # Django would log each one, and so slow down the refusal of a flood.
    response._has_been_logged = True  # type: ignore[attr-defined]  # noqa: SLF001
    return response

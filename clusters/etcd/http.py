"""The HTTP client for discovery services (`HttpClient`) and for members (`get`).

The server may be slow, send without end, or be something else. Every request is
therefore limited in time and size, follows no redirects, stores no cookies and ignores
the environment. A `HttpClient` reuses its connections and is thread-safe.
"""

import functools
import http.client
import json
import math
import socket
import ssl
import time
import zlib
from collections.abc import Callable, Mapping
from contextlib import closing
from dataclasses import dataclass
from email.utils import parsedate_to_datetime
from http.cookiejar import DefaultCookiePolicy
from typing import Any

import requests
import requests.adapters
import urllib3
import urllib3.connection
import urllib3.exceptions

from clusters.core.closing import Closing
from clusters.core.errors import Unavailable
from clusters.core.etcd.access import Trust
from clusters.core.exception_chain import iter_causes
from clusters.core.network.urls import address_problem
from clusters.core.text import Text, quote, say
from clusters.etcd.certificates import build_ssl_context
from clusters.etcd.deadline import seconds_left
from clusters.etcd.dialing import display_address, is_tunnel, open_tunnel
from clusters.etcd.host_names import ForbiddenAddressError, require_allowed_name

CONNECT_SECONDS = 2.0
MAX_RESPONSE_BYTES = 64 * 1024
MAX_QUOTE_LENGTH = 120
_MAX_CONNECTIONS = 32
# A member's /metrics response is about 200 kB, or 13 kB with gzip.
_MAX_MEMBER_BYTES = 8 * 1024**2
_ERRORS = (urllib3.exceptions.HTTPError, http.client.HTTPException, OSError)

UnreachableErrorFactory = Callable[[Text], Unavailable]


@dataclass(frozen=True, kw_only=True, slots=True)
class PlainResponse:
    """An HTTP response, received at about `timestamp`.

    `is_truncated` means that the body exceeded the size limit.
    """

    status: int
    headers: Mapping[str, str]
    body: bytes
    is_truncated: bool = False
    timestamp: float = 0.0

    @property
    def summary(self) -> Text:
        """Return the status and the start of the body; for HTML, only the status."""
        detail = "" if self.is_html else " ".join(self.text.split())
        if not detail:
            return say("it answered {status}", status=self.status)
        quoted = quote(detail, MAX_QUOTE_LENGTH)
        return say("it answered {status}: {words}", status=self.status, words=quoted)

    @property
    def text(self) -> str:
        return self.body.decode("utf-8", "replace")

    @property
    def is_html(self) -> bool:
        content_type = self.headers.get("Content-Type", "").lower()
        return "html" in content_type or self.body.lstrip()[:1] == b"<"

    @property
    def is_redirect(self) -> bool:
        return 300 <= self.status < 400  # noqa: PLR2004 (the class of redirects)

    @property
    def clock_ahead(self) -> float | None:
        """Seconds by which the server's clock is ahead, or None without a valid Date.

        The header has whole seconds only, so half a second is added.
        """
        try:
            server_time = parsedate_to_datetime(self.headers["Date"]).timestamp()
        except KeyError, ValueError, OverflowError:
            return None
        return round(server_time + 0.5 - self.timestamp, 1)

    def json(self) -> dict[str, Any]:
        """Return the body as a JSON object, or an empty dict if it is not one."""
        try:
            found = json.loads(self.body)
        except ValueError, RecursionError:
            return {}
        return found if isinstance(found, dict) else {}


def http_get(
    endpoint: str,
    path: str,
    seconds: float,
    trust: Trust | None = None,
    *,
    accepts_gzip: bool = False,
    method: str = "GET",
) -> PlainResponse:
    """Send one request to the member at HOST:PORT, over TLS if `trust` is given.

    Raise TimeoutError unless the whole response arrives within `seconds`, and OSError
    for any other failure.
    """
    deadline = time.monotonic() + seconds
    headers = {"Accept-Encoding": "gzip"} if accepts_gzip else {}
    try:
        with closing(_member_connection(endpoint, seconds, trust)) as connection:
            connection.request(method, path, headers=headers, preload_content=False)
            connection.timeout = seconds_left(deadline)
            with connection.getresponse() as response:
                body = _read_body(response, _MAX_MEMBER_BYTES)
    except _ERRORS as error:
        is_late = any(isinstance(cause, TimeoutError) for cause in iter_causes(error))
        raise (TimeoutError if is_late else OSError)(str(error)) from error
    if accepts_gzip and response.headers.get("Content-Encoding") == "gzip":
        body = _decompress(body, _MAX_MEMBER_BYTES)
    if len(body) > _MAX_MEMBER_BYTES:
        raise OSError("the response is too long")
    return PlainResponse(status=response.status, headers=response.headers, body=body)


def _decompress(body: bytes, limit: int) -> bytes:
    """Return a gzip body's content, up to one byte beyond the limit."""
    stream = zlib.decompressobj(wbits=zlib.MAX_WBITS | 16)
    try:
        content = stream.decompress(body, limit + 1)
    except zlib.error as error:
        raise OSError(str(error)) from error
    if len(content) <= limit and not stream.eof:
        raise OSError("the response is truncated")
    return content


def _member_connection(
    endpoint: str, seconds: float, trust: Trust | None
) -> _DeadlineConnection:
    host, _, port = display_address(endpoint).rpartition(":")
    tunnel = endpoint if is_tunnel(endpoint) else ""
    if trust is None:
        connection = _DeadlineConnection(host, int(port), timeout=seconds, via=tunnel)
    else:
        connection = _DeadlineTlsConnection(
            host,
            int(port),
            timeout=seconds,
            ssl_context=_get_ssl_context(trust),
            server_hostname=trust.name or None,
            via=tunnel,
        )
    # A member is dialed at whichever address of its host it was bound to.
    connection.checks_address = False
    return connection


class HttpClient(Closing):
    """HTTP client for one service.

    `unreachable` takes a reason and returns the error to raise if there is no response.
    With `tunnel`, plain HTTP requests go to that Unix socket.
    """

    def __init__(
        self, timeout: float, unreachable: UnreachableErrorFactory, tunnel: str = ""
    ) -> None:
        self._timeout = timeout
        self._unreachable = unreachable
        self._session = requests.Session()
        self._session.trust_env = False
        self._session.headers.update(
            {"Accept-Encoding": "identity", "User-Agent": "etcdpanel"}
        )
        self._session.cookies.set_policy(DefaultCookiePolicy(allowed_domains=[]))
        for scheme in ("http://", "https://"):
            self._session.mount(scheme, _Adapter(tunnel))

    def get(self, url: str) -> PlainResponse:
        return self._request("GET", url)

    def put(self, url: str, form: Mapping[str, str]) -> PlainResponse:
        return self._request("PUT", url, form)

    def delete(self, url: str) -> PlainResponse:
        return self._request("DELETE", url)

    def close(self) -> None:
        self._session.close()

    def _request(
        self, method: str, url: str, form: Mapping[str, str] | None = None
    ) -> PlainResponse:
        started_at = time.time()
        try:
            with self._session.request(
                method,
                url,
                data=form,
                timeout=(min(CONNECT_SECONDS, self._timeout), self._timeout),
                allow_redirects=False,
                stream=True,
            ) as response:
                body = _read_body(response.raw, MAX_RESPONSE_BYTES)
                return PlainResponse(
                    status=response.status_code,
                    headers=response.headers,
                    body=body[:MAX_RESPONSE_BYTES],
                    is_truncated=len(body) > MAX_RESPONSE_BYTES,
                    timestamp=(started_at + time.time()) / 2,
                )
        except _ERRORS as error:  # exceptions of requests are OSErrors
            raise self._unreachable(self._reason(error)) from error

    def _reason(self, error: BaseException) -> Text:
        causes = tuple(iter_causes(error))
        for kinds, reason in _REASONS:
            if any(isinstance(cause, kinds) for cause in causes):
                return Text(reason.template, {"seconds": f"{self._timeout:g}"})
        for cause in causes:
            if isinstance(cause, ForbiddenAddressError):
                return cause.reason
            if isinstance(cause, ssl.SSLError):
                detail = getattr(cause, "verify_message", "") or cause.reason
                return say(
                    "TLS failed: {words}", words=quote(str(detail), MAX_QUOTE_LENGTH)
                )
        return quote(str(causes[-1]), MAX_QUOTE_LENGTH)


_REASONS: tuple[tuple[tuple[type[BaseException], ...], Text], ...] = (
    ((socket.gaierror,), say("its hostname cannot be resolved")),
    ((ConnectionRefusedError,), say("no program is listening there")),
    (
        (TimeoutError, requests.Timeout, urllib3.exceptions.TimeoutError),
        say("no complete answer within {seconds} seconds", seconds=""),
    ),
    (
        (
            ConnectionResetError,
            BrokenPipeError,
            http.client.RemoteDisconnected,
            http.client.IncompleteRead,
            urllib3.exceptions.IncompleteRead,
        ),
        say("it closed the connection without an answer"),
    ),
    ((http.client.HTTPException,), say("the answer is not HTTP")),
)


def _read_body(raw: Any, limit: int) -> bytes:
    """Read the body, up to one byte beyond the limit.

    Only a second read detects a body that ended early.
    """
    body = b""
    while len(body) <= limit:
        chunk = raw.read(limit + 1 - len(body), decode_content=False)
        if not chunk:
            break
        body += chunk
    return body


class _DeadlineSocket(socket.socket):
    """Socket that stops reading at `deadline`, however slowly the bytes arrive.

    A socket's own timeout restarts with every byte.
    """

    deadline = math.inf

    def recv_into(self, *args: Any, **kwargs: Any) -> int:
        remaining = self.deadline - time.monotonic()
        if remaining <= 0:
            raise TimeoutError
        if remaining < math.inf:
            self.settimeout(remaining)
        return super().recv_into(*args, **kwargs)


class _DeadlineTlsSocket(_DeadlineSocket, ssl.SSLSocket):
    """TLS socket with a read deadline."""


class _DeadlineConnection(urllib3.connection.HTTPConnection):
    """Deadline handling shared by plain and TLS connections."""

    checks_address = True

    def __init__(self, *args: Any, via: str = "", **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self._via = via

    def _new_conn(self) -> socket.socket:
        if self._via:
            tunnel = _DeadlineSocket(
                fileno=open_tunnel(self._via, self.timeout).detach()
            )
            tunnel.settimeout(self.timeout)
            return tunnel
        require_allowed_name(self.host)
        raw = super()._new_conn()
        seconds, peer_address = raw.gettimeout(), str(raw.getpeername()[0])
        deadline_socket = _DeadlineSocket(fileno=raw.detach())
        deadline_socket.settimeout(seconds)
        problem = address_problem(peer_address.partition("%")[0])
        if problem is None or not self.checks_address:
            return deadline_socket
        deadline_socket.close()
        raise ForbiddenAddressError(problem)

    def getresponse(self) -> Any:
        if isinstance(self.sock, _DeadlineSocket) and self.timeout is not None:
            self.sock.deadline = time.monotonic() + self.timeout
        return super().getresponse()


class _DeadlineTlsConnection(_DeadlineConnection, urllib3.connection.HTTPSConnection):
    """HTTPS connection with a deadline."""


class _Pool(urllib3.HTTPConnectionPool):
    """Pool of plain connections."""

    ConnectionCls = _DeadlineConnection


class _TlsPool(urllib3.HTTPSConnectionPool):
    """Pool of TLS connections."""

    ConnectionCls = _DeadlineTlsConnection

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs, ssl_context=_get_ssl_context())


@functools.lru_cache(maxsize=1024)
def _get_ssl_context(trust: Trust | None = None) -> ssl.SSLContext:
    """Return a TLS context with the given certificates, or with the system's CAs.

    It is created on first use and cached: loading CAs takes longer than most requests.
    """
    context = build_ssl_context(trust or Trust(roots=""))
    context.sslsocket_class = _DeadlineTlsSocket
    return context


class _Adapter(requests.adapters.HTTPAdapter):
    """Transport adapter that never retries."""

    def __init__(self, tunnel: str) -> None:
        self._tunnel = tunnel
        super().__init__(max_retries=0, pool_maxsize=_MAX_CONNECTIONS)

    def init_poolmanager(self, *args: Any, **kwargs: Any) -> None:
        super().init_poolmanager(*args, **kwargs)
        plain: Any = functools.partial(_Pool, via=self._tunnel)
        self.poolmanager.pool_classes_by_scheme = {"http": plain, "https": _TlsPool}

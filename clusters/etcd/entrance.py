"""Ask members whose cluster has its own authentication on (`etcdctl auth enable`).

Importing it loads gRPC, as `compat` does: import it where a call is made.

Each call goes without a login first, and again with one only where that is refused. So
the panel follows when somebody turns authentication on or off, at the price of one more
question. A login costs the member some 60 ms of its processor and an entry in its log,
so what it gave for it is kept for the next client.
"""

import time
from typing import Any

from clusters.core.errors import BackendError, Unavailable
from clusters.core.etcd.access import Trust
from clusters.core.login import EtcdLogin
from clusters.core.text import quote, say
from clusters.etcd.compat import etcdrpc, grpc, open_client
from clusters.etcd.deadline import seconds_left
from clusters.etcd.logins import (
    AUTH_DISABLED_MESSAGE,
    STALE_TOKEN_MESSAGES,
    credentials_rejected_error,
    is_auth_failed,
    is_auth_required,
    missing_root_role_error,
)

_MAX_TOKENS = 1000
# A busy member needs a second for a login; without a quorum it never answers one.
_LOGIN_SECONDS = (1.5, 5.0)
# A read that takes longer may be one that waits in vain: it is asked anew.
_CACHED_TOKEN_READ_SECONDS = 5.0
_REQUIRED_ROLE = "root"
_READS = ("Range", "HashKV", "Status", "MemberList")
_STUBS = {
    "kvstub": "KVStub",
    "clusterstub": "ClusterStub",
    "leasestub": "LeaseStub",
    "maintenancestub": "MaintenanceStub",
}
# What logins were answered with, in this process.
_tokens: dict[tuple[str, EtcdLogin], str] = {}


def open_member(
    host: str,
    port: int,
    timeout: float,
    login: EtcdLogin | None,
    trust: Trust | None = None,
) -> Any:
    """A client of one member (compat.open_client) that logs in where that is wanted.

    Its `interceptor` tells what became of that; without a login it is None. `entered` is
    the channel for calls without a stub.
    """
    client = open_client(host, port, timeout, trust)
    client.entrance, client.entered = None, client.channel
    if login is not None:
        interceptor = AuthInterceptor(client.channel, f"{host}:{port}", login)
        channel = grpc.intercept_channel(client.channel, interceptor)
        for name, stub in _STUBS.items():
            setattr(client, name, getattr(etcdrpc, stub)(channel))
        client.entrance, client.entered = interceptor, channel
    return client


class AuthInterceptor(
    grpc.UnaryUnaryClientInterceptor,  # type: ignore[misc]  # the package has no types
    grpc.UnaryStreamClientInterceptor,  # type: ignore[misc]
):
    """The login of one client.

    `is_auth_required`: a call was refused without it. `is_open`: the last one was let in.
    """

    def __init__(self, channel: Any, endpoint: str, login: EtcdLogin) -> None:
        self.is_wanted = False
        self.is_open = False
        self._channel = channel
        self._key = (endpoint, login)

    def intercept_unary_unary(
        self, continuation: Any, details: Any, request: Any
    ) -> Any:
        deadline = time.monotonic() + (details.timeout or 0)
        call = continuation(details, request)
        if not is_auth_required(_error_message(call)):
            return call
        self.is_wanted, self.is_open = True, False
        if cached_token := _tokens.get(self._key):
            # One from before a restore is not refused: the call waits in vain.
            is_read = details.method.rpartition("/")[2] in _READS
            seconds = seconds_left(deadline)
            if is_read:
                seconds = min(seconds / 2, _CACHED_TOKEN_READ_SECONDS)
            call = continuation(_with_token(details, cached_token, seconds), request)
            if not self._is_token_stale(call, is_read=is_read):
                return self._record_result(call)
        min_seconds, max_seconds = _LOGIN_SECONDS
        token = self._fetch_token(
            min(max(seconds_left(deadline) / 2, min_seconds), max_seconds)
        )
        seconds = max(seconds_left(deadline), min_seconds)
        return self._record_result(
            continuation(_with_token(details, token, seconds), request)
        )

    def intercept_unary_stream(
        self, continuation: Any, details: Any, request: Any
    ) -> Any:
        """A stream is refused at its first message, so an ordinary call comes before
        it and finds out whether a login is wanted."""
        if self.is_open:
            details = _with_token(details, _tokens.get(self._key, ""), details.timeout)
        return continuation(details, request)

    def _is_token_stale(self, call: Any, *, is_read: bool) -> bool:
        """Whether the member has forgotten the login; then one logs in anew."""
        timed_out = call.code() is grpc.StatusCode.DEADLINE_EXCEEDED
        is_rejected = any(
            message in _error_message(call) for message in STALE_TOKEN_MESSAGES
        )
        if timed_out or is_rejected:
            _tokens.pop(self._key, None)
        return is_rejected or (timed_out and is_read)

    def _record_result(self, call: Any) -> Any:
        self.is_open = call.code() is grpc.StatusCode.OK
        return call

    def _fetch_token(self, seconds: float) -> str:
        token = _authenticate(self._channel, self._key[1], seconds)
        if len(_tokens) >= _MAX_TOKENS:
            _tokens.clear()
        _tokens[self._key] = token
        return token


def try_login(
    endpoint: str, login: EtcdLogin, seconds: float, trust: Trust | None = None
) -> None:
    """BackendError unless the member takes the login and it may do everything."""
    host, _, port = endpoint.rpartition(":")
    client = open_client(host, int(port), seconds, trust)
    try:
        token = _authenticate(client.channel, login, seconds)
        found = etcdrpc.AuthStub(client.channel).UserGet(
            etcdrpc.AuthUserGetRequest(name=login.user),
            timeout=seconds,
            metadata=(("token", token),),
        )
    except grpc.RpcError as error:
        raise _translate_error(endpoint, error, login) from error
    finally:
        client.close()
    if _REQUIRED_ROLE not in found.roles:
        raise missing_root_role_error(login)


def _authenticate(channel: Any, login: EtcdLogin, seconds: float) -> str:
    request = etcdrpc.AuthenticateRequest(name=login.user, password=login.password)
    stub = etcdrpc.AuthStub(channel)
    return str(stub.Authenticate(request, timeout=seconds).token)


def _translate_error(endpoint: str, error: Any, login: EtcdLogin) -> BackendError:
    message = _error_message(error)
    if is_auth_failed(message):
        return credentials_rejected_error(login)
    if AUTH_DISABLED_MESSAGE in message:
        return BackendError(
            say("This cluster needs no credentials: authentication is disabled."),
            code="login_not_wanted",
            advice=say("Enable authentication first, then set the credentials."),
        )
    if error.code() in {
        grpc.StatusCode.UNAVAILABLE,
        grpc.StatusCode.DEADLINE_EXCEEDED,
    }:
        text = say("{name} does not answer.", name=endpoint)
        return Unavailable(text, code="member_down")
    text = say("etcd refused: {why}", why=quote(message))
    return BackendError(text, code="login_failed")


def _with_token(details: Any, token: str, seconds: float | None) -> Any:
    metadata = (*(details.metadata or ()), ("token", token))
    return details._replace(metadata=metadata, timeout=seconds)


def _error_message(call: Any) -> str:
    """Of a call that was answered there are none."""
    return str(call.details() or "")

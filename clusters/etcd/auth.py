"""gRPC auth interceptor for clusters with `etcdctl auth enable`.

Like `compat`, this module loads gRPC, so import it where a call is made.

Each call is tried without credentials first, and repeated with them only if it is
rejected. At the cost of one extra request, the panel thus adapts when authentication is
turned on or off. Authenticating costs the member about 60 ms of CPU and a log entry, so
tokens are cached for later clients.
"""

import time
from typing import Any

from clusters.core.errors import BackendError, Unavailable
from clusters.core.etcd.access import Trust
from clusters.core.etcd.credentials import EtcdLogin
from clusters.core.text import quote, say
from clusters.etcd.auth_errors import (
    AUTH_DISABLED_MESSAGE,
    STALE_TOKEN_MESSAGES,
    credentials_rejected_error,
    is_auth_failed,
    is_auth_required,
    missing_root_role_error,
)
from clusters.etcd.compat import etcdrpc, grpc, open_client
from clusters.etcd.deadline import seconds_left
from clusters.etcd.dialing import display_address
from clusters.etcd.login_backoff import LoginBackoff

_MAX_TOKENS = 1000
# A busy member takes a second to authenticate; without a quorum it never responds.
_LOGIN_SECONDS = (1.5, 5.0)
# A slower read may be hanging on a stale token, so it is retried.
_CACHED_TOKEN_READ_SECONDS = 5.0
_REQUIRED_ROLE = "root"
_READS = ("Range", "HashKV", "Status", "MemberList")
# Each call of these methods is a Raft entry, even a rejected one. If an earlier call
# needed the token, the first attempt therefore has it too.
_RAFT_READS = ("/AuthStatus", "/UserList", "/RoleList")
# etcd 3.3 sends the last two, and without a status code.
_UNKNOWN_CALLER_MESSAGES = (
    "user name not found",
    "auth: user not found",
    "auth: permission denied",
)
# They name no other user, so "not found" can only mean the caller.
_ROOT_METHODS = ("/Compact", *_RAFT_READS)
# Any user may make these about itself. For a missing other user, a retry is harmless.
_OWN_METHODS = ("/UserGet", "/RoleGet")
_STUBS = {
    "kvstub": "KVStub",
    "clusterstub": "ClusterStub",
    "leasestub": "LeaseStub",
    "maintenancestub": "MaintenanceStub",
}
# This process's auth tokens, by endpoint and credentials.
_tokens: dict[tuple[str, EtcdLogin], str] = {}
_backoff = LoginBackoff()


def open_member(
    host: str,
    port: int,
    timeout: float,
    login: EtcdLogin | None,
    trust: Trust | None = None,
) -> Any:
    """Return a member client (compat.open_client) that authenticates on demand.

    Its `auth_interceptor` holds the authentication state, and is None without
    credentials. `auth_channel` is the channel for calls that have no stub.
    """
    client = open_client(host, port, timeout, trust)
    client.auth_interceptor, client.auth_channel = None, client.channel
    if login is not None:
        interceptor = AuthInterceptor(client.channel, f"{host}:{port}", login)
        channel = grpc.intercept_channel(client.channel, interceptor)
        for name, stub in _STUBS.items():
            setattr(client, name, getattr(etcdrpc, stub)(channel))
        client.auth_interceptor, client.auth_channel = interceptor, channel
    return client


class AuthInterceptor(
    grpc.UnaryUnaryClientInterceptor,  # type: ignore[misc]  # the package has no types
    grpc.UnaryStreamClientInterceptor,  # type: ignore[misc]
):
    """Adds an auth token to one client's calls when the member requires it.

    `is_wanted`: a call was rejected for lack of credentials. `is_open`: the last
    authenticated call succeeded. Set `backs_off` for a periodic check, so that it does
    not try a rejected password every time.
    """

    def __init__(self, channel: Any, endpoint: str, login: EtcdLogin) -> None:
        self.is_wanted = False
        self.is_open = False
        self.backs_off = False
        self._channel = channel
        self._key = (endpoint, login)

    @property
    def metadata(self) -> tuple[tuple[str, str], ...]:
        """Return the token for a bidirectional stream, if a unary call needed one."""
        token = _tokens.get(self._key) if self.is_open else None
        return (("token", token),) if token else ()

    def intercept_unary_unary(
        self, continuation: Any, details: Any, request: Any
    ) -> Any:
        deadline = time.monotonic() + (details.timeout or 0)
        token = self.is_open and _tokens.get(self._key)
        if token and details.method.endswith(_RAFT_READS):
            call = continuation(_with_token(details, token, details.timeout), request)
            if not self._is_token_stale(call, is_read=False):
                return self._record_result(call)
        call = continuation(details, request)
        # Without a token, etcd takes a client certificate's common name as the user.
        is_denied = call.code() is grpc.StatusCode.PERMISSION_DENIED
        is_denied = is_denied or _is_unknown_caller(details.method, call)
        if not (is_denied or is_auth_required(_error_message(call))):
            return call
        self.is_wanted, self.is_open = True, False
        if cached_token := _tokens.get(self._key):
            # A token from before a restore is not rejected; the call just hangs.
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
        """Add the token to a stream if an earlier unary call needed one.

        A stream is rejected only at its first message, so callers make a unary call
        first.
        """
        if self.is_open:
            details = _with_token(details, _tokens.get(self._key, ""), details.timeout)
        return continuation(details, request)

    def _is_token_stale(self, call: Any, *, is_read: bool) -> bool:
        """Drop a rejected or timed-out token; return whether to retry the call."""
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
        if self.backs_off:
            _backoff.check(self._key, time.monotonic())
        try:
            token = _authenticate(self._channel, self._key[1], seconds)
        except grpc.RpcError as error:
            if self.backs_off and is_auth_failed(_error_message(error)):
                _backoff.record_rejection(self._key, error, time.monotonic())
            raise
        _backoff.forget(self._key)
        if len(_tokens) >= _MAX_TOKENS:
            _tokens.clear()
        _tokens[self._key] = token
        return token


def try_login(
    endpoint: str, login: EtcdLogin, seconds: float, trust: Trust | None = None
) -> None:
    """Raise BackendError unless the credentials are valid and have the root role."""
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
        text = say("{name} does not answer.", name=display_address(endpoint))
        return Unavailable(text, code="member_down")
    text = say("etcd refused: {why}", why=quote(message))
    return BackendError(text, code="login_failed")


def _is_unknown_caller(method: str, call: Any) -> bool:
    """Return whether a call that needs root rejected the certificate's user."""
    is_unknown = _error_message(call).endswith(_UNKNOWN_CALLER_MESSAGES)
    methods = (*_ROOT_METHODS, *_OWN_METHODS)
    return is_unknown and ("Maintenance/" in method or method.endswith(methods))


def _with_token(details: Any, token: str, seconds: float | None) -> Any:
    metadata = (*(details.metadata or ()), ("token", token))
    return details._replace(metadata=metadata, timeout=seconds)


def _error_message(call: Any) -> str:
    """Return a call's error message, or "" if it succeeded."""
    return str(call.details() or "")

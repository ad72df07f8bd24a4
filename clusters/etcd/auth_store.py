"""Read and change etcd's users and roles through one member."""

from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Any, Protocol

from clusters.core.auth.calls import AuthCall, Method
from clusters.core.auth.permissions import Access, KeyRange, Permission
from clusters.core.auth.state import AuthState
from clusters.core.errors import BackendError, Unavailable
from clusters.core.etcd.credentials import EtcdLogin
from clusters.core.text import quote, say
from clusters.etcd.auth_errors import (
    AUTH_DISABLED_MESSAGE,
    is_auth_failed,
    translate_auth_error,
)
from clusters.etcd.member_client import MemberClient

# Hashing a password takes a busy member a second or two.
_CALL_SECONDS = 10.0
# Each read is a Raft entry; concurrent ones share a write to disk.
_READ_THREADS = 8
_RETRYABLE_CODES = {"UNAVAILABLE", "DEADLINE_EXCEEDED"}


class AuthStore(Protocol):
    """etcd's Auth service. Every call needs a quorum, and raises BackendError."""

    def read(self) -> AuthState: ...

    def apply(self, call: AuthCall) -> None:
        """Make the call. After Unavailable, it may or may not have taken effect."""
        ...

    def accepts(self, login: EtcdLogin) -> bool:
        """Return whether the user can log in; authentication must be on."""
        ...

    def is_folder(self, key: bytes) -> bool:
        """Return whether the key does not exist, but keys under KEY/ do."""
        ...


class EtcdAuthStore(MemberClient):
    """The Auth service of the member at HOST:PORT."""

    def read(self) -> AuthState:
        from clusters.etcd.compat import etcdrpc

        with self._open() as stub:

            def roles_of(user: str) -> tuple[str, ...]:
                request = etcdrpc.AuthUserGetRequest(name=user)
                return tuple(stub.UserGet(request, timeout=_CALL_SECONDS).roles)

            def permissions_of(role: str) -> tuple[Permission, ...]:
                request = etcdrpc.AuthRoleGetRequest(role=role)
                found = stub.RoleGet(request, timeout=_CALL_SECONDS).perm
                return tuple(map(_parse_permission, found))

            users = stub.UserList(etcdrpc.AuthUserListRequest(), timeout=_CALL_SECONDS)
            roles = stub.RoleList(etcdrpc.AuthRoleListRequest(), timeout=_CALL_SECONDS)
            return AuthState(
                enabled=is_auth_enabled(stub, _CALL_SECONDS),
                users=_get_each(roles_of, users.users),
                roles=_get_each(permissions_of, roles.roles),
            )

    def apply(self, call: AuthCall) -> None:
        with self._open() as stub:
            getattr(stub, call.method)(_build_request(call), timeout=_CALL_SECONDS)

    def accepts(self, login: EtcdLogin) -> bool:
        from clusters.etcd.compat import etcdrpc, grpc

        request = etcdrpc.AuthenticateRequest(name=login.user, password=login.password)
        with self._open() as stub:
            try:
                stub.Authenticate(request, timeout=_CALL_SECONDS)
            except grpc.RpcError as error:
                if is_auth_failed(str(error.details())):
                    return False
                raise
        return True

    def is_folder(self, key: bytes) -> bool:
        from clusters.etcd.compat import etcdrpc

        with self._open("KVStub") as stub:

            def has_keys(keys: KeyRange) -> bool:
                request = etcdrpc.RangeRequest(
                    key=keys.key, range_end=keys.end, count_only=True
                )
                return bool(stub.Range(request, timeout=_CALL_SECONDS).count)

            under = KeyRange.of_prefix(key + b"/")
            return not has_keys(KeyRange(key)) and has_keys(under)

    @contextmanager
    def _open(self, service: str = "AuthStub") -> Iterator[Any]:
        from clusters.etcd.auth import open_member
        from clusters.etcd.compat import etcdrpc, grpc

        client = open_member(
            self._host, self._port, _CALL_SECONDS, self._login, self._trust
        )
        try:
            yield getattr(etcdrpc, service)(client.auth_channel)
        except grpc.RpcError as error:
            message = str(error.details() or error.code().name)
            if auth_error := translate_auth_error(message, self._login):
                raise auth_error from error
            text = say("etcd refused: {why}", why=quote(message))
            if error.code().name in _RETRYABLE_CODES:
                raise Unavailable(text, code="auth_unavailable") from error
            raise BackendError(text, code="auth_refused") from error
        finally:
            client.close()


def is_auth_enabled(stub: Any, seconds: float) -> bool:
    """Ask the Auth service, which needs a quorum; raise RpcError if it fails."""
    from clusters.etcd.compat import etcdrpc, grpc

    try:
        request = etcdrpc.AuthStatusRequest()
        return bool(stub.AuthStatus(request, timeout=seconds).enabled)
    except grpc.RpcError as error:
        if error.code() is not grpc.StatusCode.UNIMPLEMENTED:
            raise
    try:  # 3.4 has no AuthStatus, but its answer to a login tells the same
        stub.Authenticate(etcdrpc.AuthenticateRequest(), timeout=seconds)
    except grpc.RpcError as error:
        if AUTH_DISABLED_MESSAGE in (message := str(error.details())):
            return False
        if not is_auth_failed(message):
            raise
    return True


def _get_each(get: Callable[[str], Any], names: Iterable[str]) -> dict[str, Any]:
    """Return the result for each name that was not deleted since it was listed."""
    from clusters.etcd.compat import grpc

    def get_if_present(name: str) -> Any:
        try:
            return get(name)
        except grpc.RpcError as error:
            if "name not found" in str(error.details()):
                return None
            raise

    ordered = sorted(names)
    with ThreadPoolExecutor(_READ_THREADS) as threads:
        found = zip(ordered, threads.map(get_if_present, ordered), strict=True)
        return {name: value for name, value in found if value is not None}


def _parse_permission(message: Any) -> Permission:
    access = Access[message.Type.Name(message.permType)]
    return Permission(KeyRange(message.key, message.range_end), access)


def _build_request(call: AuthCall) -> Any:
    from clusters.etcd.compat import etcdrpc

    user, role, keys = call.user, call.role, call.permission.keys
    if call.method == Method.CHANGE_PASSWORD and not call.password:
        raise ValueError("an empty password would admit anyone")
    key_range = {"key": keys.key, "range_end": keys.end}
    fields: dict[Method, dict[str, Any]] = {
        Method.ADD_USER: {
            "name": user,
            "password": call.password,
            "options": {"no_password": not call.password},
        },
        Method.DELETE_USER: {"name": user},
        Method.CHANGE_PASSWORD: {"name": user, "password": call.password},
        Method.GRANT_ROLE: {"user": user, "role": role},
        Method.REVOKE_ROLE: {"name": user, "role": role},
        Method.ADD_ROLE: {"name": role},
        Method.DELETE_ROLE: {"role": role},
        Method.GRANT_PERMISSION: {
            "name": role,
            "perm": {"permType": call.permission.access.name, **key_range},
        },
        Method.REVOKE_PERMISSION: {"role": role, **key_range},
    }
    message = getattr(etcdrpc, f"Auth{call.method.removeprefix('Auth')}Request")
    return message(**fields.get(call.method, {}))

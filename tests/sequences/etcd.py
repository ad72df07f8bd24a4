"""A gRPC client of etcd that shares no logic with the panel."""

from base64 import b64encode
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any

from clusters.etcd.compat import etcdrpc, grpc
from tests.sequences.key_model import Keys
from tests.support.tls.tls_clients import ClientFiles
from tests.up.panels import until

# None stands for a delete.
Values = dict[str, bytes | None]

USER, PASSWORD = "root", "sequence-test"
# PASSWORD at bcrypt's lowest cost. At etcd's default, logins that time out on a loaded
# machine are repeated faster than the members can check them.
_HASH = b64encode(b"$2a$04$sequencetestsequencetecP/B8.kbrHEApFMKQRX20loM/ayUxFy")
# The keys of the writer, the bulk data and a migration's source are all compared.
ALL, WRITES, BULK, SOURCE = "k/", "k/w/", "k/bulk/", "k/source/"
_OPTIONS = (
    ("grpc.use_local_subchannel_pool", 1),
    ("grpc.enable_http_proxy", 0),
    ("grpc.max_receive_message_length", -1),
)


@dataclass(frozen=True)
class Endpoint:
    """A member's HOST:PORT, and the client's certificate if it connects with TLS."""

    address: str
    files: ClientFiles | None = None

    def __str__(self) -> str:
        return self.address

    def open_channel(self) -> Any:
        if self.files is None:
            return grpc.insecure_channel(self.address, _OPTIONS)
        pem = (self.files.ca, self.files.key, self.files.certificate)
        credentials = grpc.ssl_channel_credentials(*(p.read_bytes() for p in pem))
        return grpc.secure_channel(self.address, credentials, _OPTIONS)


@dataclass(frozen=True)
class Contents:
    """The result of a linearizable read."""

    keys: Keys
    revision: int
    cluster_id: int
    has_authentication: bool


def prefix_range(prefix: str) -> dict[str, bytes]:
    """Return the key range of a prefix that ends with a slash, or of all keys."""
    if not prefix:
        return {"key": b"\0", "range_end": b"\0"}
    return {"key": prefix.encode(), "range_end": f"{prefix[:-1]}0".encode()}


class Connection:
    """Connection to one member, authenticated if needed. Discard it after an error."""

    def __init__(self, endpoint: Endpoint, seconds: float) -> None:
        self.channel = endpoint.open_channel()
        self.kv = etcdrpc.KVStub(self.channel)
        self.auth = etcdrpc.AuthStub(self.channel)
        self.cluster = etcdrpc.ClusterStub(self.channel)
        self.maintenance = etcdrpc.MaintenanceStub(self.channel)
        self.options: dict[str, Any] = {"timeout": seconds}
        login = etcdrpc.AuthenticateRequest(name=USER, password=PASSWORD)
        try:
            token = self.auth.Authenticate(login, **self.options).token
            self.options["metadata"] = [("token", token)]
        except grpc.RpcError as error:
            if "authentication is not enabled" not in error.details():
                self.close()
                raise

    def close(self) -> None:
        self.channel.close()

    def put(self, key: str, value: bytes) -> Any:
        request = etcdrpc.PutRequest(key=key.encode(), value=value)
        return self.kv.Put(request, **self.options).header

    def read(self, prefix: str = ALL) -> Contents:
        request = etcdrpc.RangeRequest(**prefix_range(prefix), keys_only=True)
        answer = self.kv.Range(request, **self.options)
        return Contents(
            {pair.key.decode(): pair.mod_revision for pair in answer.kvs},
            answer.header.revision,
            answer.header.cluster_id,
            "metadata" in self.options,
        )

    def read_values(self, prefix: str) -> Values:
        request = etcdrpc.RangeRequest(**prefix_range(prefix))
        pairs = self.kv.Range(request, **self.options).kvs
        return {pair.key.decode(): pair.value for pair in pairs}

    def is_watch_refused(self, revision: int) -> bool:
        """Return whether a watch from that revision ends as compacted."""
        create = etcdrpc.WatchCreateRequest(**prefix_range(""), start_revision=revision)
        requests = iter([etcdrpc.WatchRequest(create_request=create)])
        answers = etcdrpc.WatchStub(self.channel).Watch(requests, **self.options)
        first = next(one for one in answers if one.canceled or not one.created)
        return bool(first.compact_revision)

    def add_root(self) -> None:
        user, role = {"name": USER}, "root"
        calls = (
            (self.auth.UserAdd, etcdrpc.AuthUserAddRequest(**user, password=PASSWORD)),
            (
                self.auth.UserChangePassword,
                etcdrpc.AuthUserChangePasswordRequest(**user, hashedPassword=_HASH),
            ),
            (self.auth.RoleAdd, etcdrpc.AuthRoleAddRequest(name=role)),
            (
                self.auth.UserGrantRole,
                etcdrpc.AuthUserGrantRoleRequest(user=USER, role=role),
            ),
        )
        for method, request in calls:
            try:
                method(request, **self.options)
            except grpc.RpcError as error:
                if "already exists" not in error.details():
                    raise

    def enable_authentication(self) -> None:
        self.auth.AuthEnable(etcdrpc.AuthEnableRequest(), **self.options)

    def disable_authentication(self) -> None:
        self.auth.AuthDisable(etcdrpc.AuthDisableRequest(), **self.options)

    def status(self) -> Any:
        return self.maintenance.Status(etcdrpc.StatusRequest(), **self.options)

    def members(self) -> list[Any]:
        request = etcdrpc.MemberListRequest()
        return list(self.cluster.MemberList(request, **self.options).members)


def is_refused(endpoint: Endpoint, files: ClientFiles) -> bool:
    """Return whether a member that serves refuses connections with this certificate."""
    try:
        Connection(replace(endpoint, files=files), 30.0).close()
    except grpc.RpcError as error:
        return error.code() == grpc.StatusCode.UNAVAILABLE
    return False


def call[Result](endpoint: Endpoint, work: Callable[[Connection], Result]) -> Result:
    """Retry `work` until the member responds; it may be starting or electing."""
    errors = []

    def attempt() -> tuple[Result] | None:
        connection = None
        try:
            # A request forwarded to a dead leader hangs, so start with a short timeout.
            connection = Connection(endpoint, min(2.0 + len(errors), 15.0))
            connection.options["timeout"] = 30.0
            return (work(connection),)
        except grpc.RpcError as error:
            errors.append(error.details())
            return None
        finally:
            if connection is not None:
                connection.close()

    return until(attempt, explain=lambda: f"{endpoint} does not serve: {errors[-1]}")[0]

"""The only import of the `etcd3` package, patched for current libraries.

etcd3 0.12.0 ships stubs from 2017: protobuf 4 and later refuse to load them, and they
lack learners and the newer fields of Status. aetcd ships current stubs of the same
protocol, which are substituted before etcd3 is first imported.

Importing this module costs about 20 MB and 0.3 s, so import it where a call is made. No
channel may be opened before a fork; each task creates and closes its own client. Only
the health monitor, which never forks, keeps channels open (`channels`).
"""

import os
import sys
from types import SimpleNamespace
from typing import Any
from urllib.parse import quote

# Silence gRPC's logging to stderr; everything relevant is raised as an error.
os.environ.setdefault("GRPC_VERBOSITY", "NONE")

import aetcd.rpc as etcdrpc
import grpc

sys.modules.setdefault("etcd3.etcdrpc", etcdrpc)

import etcd3  # noqa: E402

from clusters.core.etcd.access import Trust  # noqa: E402
from clusters.etcd.dialing import (  # noqa: E402
    FORBIDDEN_SOCKET,
    display_address,
    is_tunnel,
)
from clusters.etcd.host_names import resolved_address_problem  # noqa: E402

__all__ = ["etcd3", "etcdrpc", "grpc", "open_client"]

if etcd3.etcdrpc is not etcdrpc:
    raise ImportError("etcd3 was imported before clusters.etcd.compat")


# Each client has its own connection. Shared connections would share their backoff too,
# so a member that has just started would appear unreachable for a second.
_CHANNEL_OPTIONS = (
    ("grpc.use_local_subchannel_pool", 1),
    ("grpc.enable_http_proxy", 0),
    ("grpc.max_receive_message_length", 64 * 1024**2),
    # Read a stream in the calling thread. A helper thread makes a snapshot 25 % slower.
    ("SingleThreadedUnaryStream", 1),
)


class _Client(etcd3.Etcd3Client):  # type: ignore[misc]  # the package has no types
    """An etcd3 client that takes PEM texts instead of certificate file names."""

    def _get_secure_creds(
        self, ca_cert: str, cert_key: str | None = None, cert_cert: str | None = None
    ) -> Any:
        texts = (ca_cert, cert_key, cert_cert)
        return grpc.ssl_channel_credentials(*(t.encode() if t else None for t in texts))


def open_client(
    host: str, port: int, timeout: float, trust: Trust | None = None
) -> Any:
    """Return a client for one member, with `timeout` seconds for every call.

    Without `tls_config` it uses plain HTTP/2.
    """
    options = _build_options(f"{host}:{port}", trust)
    host = _grpc_target(f"{host}:{port}").rpartition(":")[0]
    if trust is None:
        return _Client(host=host, port=port, timeout=timeout, grpc_options=options)
    return _Client(
        host=host,
        port=port,
        timeout=timeout,
        grpc_options=options,
        ca_cert=trust.roots,
        cert_cert=trust.cert or None,
        cert_key=trust.key or None,
    )


def open_channel(
    address: str, tls_config: Trust | None, *extra: tuple[str, int]
) -> Any:
    """Return a channel to HOST:PORT with the options of `open_client`, and `extra`."""
    target, options = _grpc_target(address), _build_options(address, tls_config)
    options += extra
    if tls_config is None:
        return grpc.insecure_channel(target, options)
    texts = (tls_config.roots, tls_config.key, tls_config.cert)
    credentials = grpc.ssl_channel_credentials(*(t.encode() or None for t in texts))
    return grpc.secure_channel(target, credentials, options)


def _grpc_target(address: str) -> str:
    if is_tunnel(address):
        return f"unix:{quote(address, safe='/:')}"
    host, _, port = address.rpartition(":")
    is_forbidden = resolved_address_problem(host) is not None
    return f"unix:{FORBIDDEN_SOCKET}:{port}" if is_forbidden else address


def _build_options(address: str, trust: Trust | None) -> list[tuple[str, Any]]:
    options: list[tuple[str, Any]] = list(_CHANNEL_OPTIONS)
    if trust is not None and trust.name:
        options.append(("grpc.ssl_target_name_override", trust.name))
    elif is_tunnel(address):
        options.append(("grpc.default_authority", display_address(address)))
    return options


def is_connected(channel: Any) -> bool:
    """Return whether the channel's connection is open, without reconnecting.

    The public way, `subscribe`, would run a thread for each channel.
    """
    state = channel._channel.check_connectivity_state(False)  # noqa: FBT003, SLF001
    return bool(state == grpc.ChannelConnectivity.READY.value[0])


class ProbeClient:
    """The three calls of a probe. The generated stubs register some forty on each
    channel, which thousands of open channels cannot afford."""

    def __init__(self, channel: Any, auth_interceptor: Any = None) -> None:
        self.channel = channel
        self.auth_interceptor = auth_interceptor
        self.maintenancestub = self._stub("Maintenance", "Status")
        self.kvstub = self._stub("KV", "Range")
        self.clusterstub = self._stub("Cluster", "MemberList")

    def _stub(self, service: str, method: str) -> SimpleNamespace:
        call = self.channel.unary_unary(
            f"/etcdserverpb.{service}/{method}",
            request_serializer=getattr(etcdrpc, f"{method}Request").SerializeToString,
            response_deserializer=getattr(etcdrpc, f"{method}Response").FromString,
        )
        return SimpleNamespace(**{method: call})

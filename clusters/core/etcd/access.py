"""Endpoints and credentials for connecting to etcd members."""

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Literal, Self

from clusters.core.etcd.credentials import EtcdLogin


@dataclass(frozen=True, slots=True)
class Tunnel:
    """A local Unix socket, named HOST:PORT, that leads to that port of another machine.

    The socket accepts every client. `check(seconds)` raises BackendError unless the
    port does too.
    """

    socket: str
    check: Callable[[float], None] = field(compare=False, repr=False)


@dataclass(frozen=True, kw_only=True, slots=True)
class Endpoint:
    """The client, peer or metrics port of a member."""

    scheme: Literal["http", "https"] = "http"
    host: str
    port: int
    tunnel: Tunnel | None = None

    @classmethod
    def from_url(cls, url: str) -> Self:
        """Split a valid SCHEME://HOST:PORT; an IPv6 address keeps its brackets."""
        scheme, _, address = url.partition("://")
        host, _, port = address.rpartition(":")
        return cls(
            scheme="https" if scheme == "https" else "http", host=host, port=int(port)
        )

    @property
    def address(self) -> str:
        """Return HOST:PORT."""
        return f"{self.host}:{self.port}"

    @property
    def dial_address(self) -> str:
        """Return the socket of the tunnel if there is one, otherwise HOST:PORT."""
        return self.tunnel.socket if self.tunnel else self.address

    @property
    def url(self) -> str:
        return f"{self.scheme}://{self.address}"


@dataclass(frozen=True, kw_only=True, slots=True)
class Trust:
    """TLS settings as PEM texts: the trusted CAs and an optional client certificate.

    `name` is the name expected in the server's certificate, if not the dialed host.
    """

    roots: str
    cert: str = ""
    key: str = field(default="", repr=False)
    name: str = ""


@dataclass(frozen=True, kw_only=True, slots=True)
class Credentials:
    """An etcd user and TLS settings; without `trust`, https uses the system's CAs.

    `peer_trust` is for the peer port, if that has other CAs than the client port.
    """

    login: EtcdLogin | None = None
    trust: Trust | None = None
    peer_trust: Trust | None = None


@dataclass(frozen=True, kw_only=True, slots=True)
class MemberAccess:
    """The endpoints of one member as the panel dials them, and its credentials.

    `peer` is None if the panel cannot reach the member's peer port. `is_periodic`
    marks a recurring check, which backs off if its password is rejected. `metrics`
    is set if /metrics is not read from the client port.
    """

    client: Endpoint
    peer: Endpoint | None = None
    credentials: Credentials = Credentials()
    is_periodic: bool = False
    metrics: Endpoint | None = None

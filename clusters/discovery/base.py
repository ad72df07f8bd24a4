"""Protocols for bootstrap modes, discovery stores and name servers."""

from collections.abc import Mapping
from typing import Protocol

from clusters.core.discovery.dns import ObservedZone, Zone
from clusters.core.discovery_config import ObservedStore, ObservedToken
from clusters.core.spec import ClusterSpec, MemberSpec


class Discovery(Protocol):
    """A bootstrap mode: supplies the etcd flags for a member's first start."""

    def flags(self, spec: ClusterSpec, member: MemberSpec) -> tuple[str, ...]: ...


class Registry(Protocol):
    """A store in which members register.

    A key is a token (v3) or the path of the token's URL (v2).
    """

    def probe(self) -> ObservedStore: ...

    def inspect(self, key: str) -> ObservedToken | None:
        """Return the token's current state, or None if it does not exist."""
        ...


class WritableRegistry(Registry, Protocol):
    """A store in which the panel creates tokens itself."""

    def write_size(self, key: str, size: int) -> None:
        """Set the token's cluster size; raise if it already has a different one."""
        ...

    def delete_token(self, key: str) -> None: ...


class TokenIssuer(Protocol):
    """A discovery service that generates its own tokens."""

    def create_token(self, size: int) -> str:
        """Return a new discovery URL."""
        ...


class NameServers(Protocol):
    """The name servers that members will query."""

    def inspect(self, zone: Zone) -> Mapping[str, ObservedZone]: ...

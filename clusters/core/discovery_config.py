"""Data types for discovery: member settings, stores, tokens and DNS records."""

from collections.abc import Mapping
from dataclasses import asdict, dataclass
from enum import StrEnum
from typing import Any, Self

REGISTRY = "/_etcd/registry"
V2_KEYS = "/v2/keys"


class StoreProtocol(StrEnum):
    """The discovery protocol of a store."""

    V2 = "v2"
    V3 = "v3"


class DnsKind(StrEnum):
    """The manager of the DNS zone for SRV discovery: the panel or the user."""

    MANAGED = "managed"
    EXTERNAL = "external"


@dataclass(frozen=True, kw_only=True, slots=True)
class DiscoveryConfig:
    """The members' discovery settings, for one cluster and one attempt.

    The mode determines which fields are set. `url` is the full discovery URL for v2 and
    the public service, identical for every member. `token` and `endpoints` belong to
    v3; with v2, `endpoints` are where members reach the store. `is_own` means a user
    supplied the token, so the panel must not replace it. `attach_on` is the host on
    which the store's container joins the cluster's network during bootstrap.
    """

    store: str = ""
    attach_on: str = ""
    service: str = ""
    url: str = ""
    token: str = ""
    endpoints: tuple[str, ...] = ()
    is_own: bool = False
    domain: str = ""
    service_name: str = ""
    dns: str = ""
    name_servers: tuple[str, ...] = ()
    subnet: str = ""
    dns_address: str = ""

    def as_json(self) -> dict[str, Any]:
        return asdict(self)

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        lists = {
            name: tuple(stored.get(name, ())) for name in ("endpoints", "name_servers")
        }
        return cls(**{**stored, **lists})


NO_DISCOVERY_CONFIG = DiscoveryConfig()


@dataclass(frozen=True, kw_only=True, slots=True)
class Registration:
    """One member that registered under a token. `member_id` is hexadecimal."""

    member_id: str
    name: str
    peer_urls: tuple[str, ...]


@dataclass(frozen=True, kw_only=True, slots=True)
class ObservedToken:
    """A token's state in its store, with registrations in order.

    `size` is the raw text of the size key, which may be "0" or "abc", or None if there
    is no such key.
    """

    size: str | None
    registrations: tuple[Registration, ...] = ()

    @property
    def is_fresh(self) -> bool:
        return not self.registrations


@dataclass(frozen=True, kw_only=True, slots=True)
class ObservedStore:
    """The version and clock of a discovery store. `clock_ahead` is in seconds."""

    version: str = ""
    clock_ahead: float | None = None


@dataclass(frozen=True, kw_only=True, slots=True)
class StoreAccess:
    """Credentials for a store, used by the panel and, for v3, by members.

    Certificates and the key are PEM text. If all fields are empty, plain http is used.
    """

    user: str = ""
    password: str = ""
    ca: str = ""
    cert: str = ""
    key: str = ""
    skip_verify: bool = False

    @property
    def files(self) -> dict[str, str]:
        """Return the PEM files to give to a member, by file name."""
        texts = {"ca": self.ca, "cert": self.cert, "key": self.key}
        return {name: text for name, text in texts.items() if text}


ANONYMOUS_ACCESS = StoreAccess()


@dataclass(frozen=True, kw_only=True, slots=True)
class SrvRecord:
    """One SRV record. Names have no trailing dot."""

    name: str
    target: str
    port: int
    priority: int = 0
    weight: int = 0


@dataclass(frozen=True, kw_only=True, slots=True)
class AddressRecord:
    """One A record."""

    name: str
    address: str

"""A request for a cluster, as it comes through a door, and what it is drafted from."""

from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, field
from typing import Any, Self

from clusters.core.capabilities import DOCKER_HOST, HostCapabilities
from clusters.core.meeting import ANONYMOUS_ACCESS, StoreAccess
from clusters.core.observed import HostFacts
from clusters.core.spec import LOOPBACK, HostKind

# Lists of a request; JSON has them as lists, the request as tuples.
_LISTS = ("hosts", "member_names", "client_ports", "peer_ports", "accept")


@dataclass(frozen=True, kw_only=True, slots=True)
class DiscoveryRequest:
    """How members are to meet, where the mode needs to be told; empty: choose for me.

    `token` or `url` are a person's own. `dns` is "managed" or "external".
    """

    store: str = ""
    url: str = ""
    token: str = ""
    service: str = ""
    domain: str = ""
    service_name: str = ""
    dns: str = ""
    name_servers: tuple[str, ...] = ()
    subnet: str = ""
    addresses: tuple[str, ...] = ()

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        lists = {
            name: tuple(stored.get(name, ())) for name in ("name_servers", "addresses")
        }
        return cls(**{**stored, **lists})


NO_DISCOVERY = DiscoveryRequest()


@dataclass(frozen=True, kw_only=True, slots=True)
class ClusterRequest:
    """What a person or a program asked for; empty means "choose for me", or no limit.

    `extra_members` are asked beyond the size. `member_aliases` are further names on
    the members' network, by member. `serves` makes a managed discovery store of the
    cluster, and `volume` names its volume. `snapshot` is the key of the one whose data
    it begins with. `preferred_ports` has a client and a peer port for each member,
    used where they are free and no ports are named.
    """

    name: str
    size: int = 3
    extra_members: int = 0
    version: str = ""
    bootstrap: str = "static"
    hosts: tuple[str, ...] = ()
    cluster_token: str = ""
    member_names: tuple[str, ...] = ()
    client_ports: tuple[int, ...] = ()
    peer_ports: tuple[int, ...] = ()
    bind_address: str = LOOPBACK
    image: str = ""
    memory: str = ""
    cpus: str = ""
    labels: Mapping[str, str] = field(default_factory=dict)
    network: str = ""
    options: Mapping[str, str | int | bool] = field(default_factory=dict)
    accept: tuple[str, ...] = ()
    keep_on_failure: bool = False
    discovery: DiscoveryRequest = NO_DISCOVERY
    serves: str = ""
    volume: str = ""
    member_aliases: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    snapshot: str = ""
    preferred_ports: tuple[tuple[int, int], ...] = ()
    # Continue above the revisions of the snapshot's deleted cluster.
    raise_revision: bool = False

    def as_json(self) -> dict[str, Any]:
        """Without what came later it is what it was before, and has the same hash."""
        values = asdict(self)
        if not self.preferred_ports:
            del values["preferred_ports"]
        optional = (
            "member_aliases",
            "memory",
            "cpus",
            "labels",
            "snapshot",
            "raise_revision",
        )
        return {k: value for k, value in values.items() if value or k not in optional}

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        read = {name: tuple(stored.get(name, ())) for name in _LISTS}
        read["preferred_ports"] = tuple(map(tuple, stored.get("preferred_ports", ())))
        named = stored.get("member_aliases") or {}
        aliases = {member: tuple(names) for member, names in named.items()}
        discovery = DiscoveryRequest.from_json(stored.get("discovery") or {})
        given = {**stored, **read, "member_aliases": aliases, "discovery": discovery}
        return cls(**given)


@dataclass(frozen=True, kw_only=True, slots=True)
class HostCandidate:
    """A host as the draft sees it. `leased` maps a port to the cluster that has it."""

    name: str
    kind: HostKind
    image_repository: str = ""
    facts: HostFacts | None = None
    leased: Mapping[int, str] = field(default_factory=dict)

    @property
    def capabilities(self) -> HostCapabilities:
        return HostKind(self.kind).capabilities


def capabilities_of(hosts: Iterable[HostCandidate]) -> HostCapabilities:
    """Return the capabilities of the hosts in a request that is not validated yet.

    Among mixed kinds, one without containers counts; with no host, Docker does.
    """
    found = (host.capabilities for host in hosts)
    return min(found, key=lambda each: each.containers, default=DOCKER_HOST)


@dataclass(frozen=True, kw_only=True, slots=True)
class StoreRequest:
    """A discovery store that is asked for.

    Managed: the panel runs one etcd for it on a host. External: it is there already,
    at `member_url` for members and at `panel_url` for the panel (empty: the same).
    """

    name: str
    protocol: str = "v2"
    host: str = ""
    version: str = ""
    client_port: int = 0
    peer_port: int = 0
    network: str = ""
    volume: str = ""
    image: str = ""
    bind_address: str = LOOPBACK
    accept: tuple[str, ...] = ()
    member_url: str = ""
    panel_url: str = ""
    access: StoreAccess = ANONYMOUS_ACCESS
    anonymous: bool = False

    @property
    def is_external(self) -> bool:
        return bool(self.member_url)


@dataclass(frozen=True, kw_only=True, slots=True)
class StoreCandidate:
    """A discovery store as the draft sees it.

    A managed one has a host, a network, an address and a port that are published;
    `member_url` is an external one's. `panel_url` is where the panel reaches it.
    """

    name: str
    protocol: str
    panel_url: str
    member_url: str = ""
    host: str = ""
    host_kind: HostKind | None = None
    network: str = ""
    bind_address: str = LOOPBACK
    client_port: int = 0
    is_ready: bool = True

    @property
    def is_managed(self) -> bool:
        return not self.member_url

    @property
    def is_on_network(self) -> bool:
        """Return whether this is a managed store with a name on a virtual network."""
        return self.host_kind is not None and self.host_kind.capabilities.networks


@dataclass(frozen=True, kw_only=True, slots=True)
class DiscoveryResources:
    """Where members may meet: the stores by name, the public service, and the subnets
    that clusters of this panel have."""

    stores: Mapping[str, StoreCandidate] = field(default_factory=dict)
    public_service: str = "https://discovery.etcd.io"
    subnets: tuple[str, ...] = ()


NO_DISCOVERY_RESOURCES = DiscoveryResources()

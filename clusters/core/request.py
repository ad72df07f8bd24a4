"""Requests for clusters and stores, and the hosts and stores available to them."""

from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, field
from typing import Any, Self

from clusters.core.capabilities import DOCKER_HOST, HostCapabilities
from clusters.core.discovery_config import ANONYMOUS_ACCESS, StoreAccess
from clusters.core.keys import extract_certificates
from clusters.core.observed import HostFacts
from clusters.core.spec import LOOPBACK, HostKind

# Fields that are lists in JSON and tuples in the request.
_LISTS = (
    "hosts",
    "member_names",
    "advertised_hosts",
    "client_ports",
    "peer_ports",
    "accept",
    "server_names",
)


@dataclass(frozen=True, kw_only=True, slots=True)
class DiscoveryRequest:
    """The requested discovery settings; empty fields are chosen automatically.

    `token` and `url` are supplied by the user. `dns` is "managed" or "external".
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
    """A request for a new cluster; empty fields mean a default or no limit.

    Flags and options are final: interfaces first apply `with_create_defaults`.
    `extra_members` are proxies beyond `size`. `member_aliases` maps members to
    additional host names. `serves` makes the cluster a managed discovery store, whose
    volume is `volume`. `snapshot` is the key of the snapshot to restore.
    `preferred_ports` has a client and a peer port for each member, used if they are
    free and no ports are given. `server_names` are extra names for the server
    certificates of a cluster with `tls`. `ca_certificate` and `ca_key` are a CA that
    the user supplies, as entered; the key is never serialized. `wants_auth` means that
    an imported file enables authentication. `root_password` is its password if that is
    known, and is never serialized either.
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
    # The released name of `store_protocol`.
    serves: str = ""
    volume: str = ""
    member_aliases: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    # One per member, or none: see `MemberSpec.advertised_host`.
    advertised_hosts: tuple[str, ...] = ()
    snapshot: str = ""
    # The revision to restore, if it is not the snapshot's; see `Choice.as_request`.
    point: Mapping[str, Any] = field(default_factory=dict)
    # The source of a clone, and what was asked; see `build_clone_request`.
    clone: Mapping[str, Any] = field(default_factory=dict)
    preferred_ports: tuple[tuple[int, int], ...] = ()
    # Continue above the revisions of the snapshot's cluster; see `RestoreSettings`.
    raise_revision: bool = False
    # Use the CAs of the snapshot's cluster, from a backup destination.
    keeps_cas: bool = False
    auto_defragment: bool = False
    tls: bool = False
    server_names: tuple[str, ...] = ()
    ca_certificate: str = field(default="", repr=False)
    ca_key: str = field(default="", repr=False)
    wants_auth: bool = False
    root_password: str = field(default="", repr=False)

    @property
    def store_protocol(self) -> str:
        """Return the discovery protocol that it serves, if it is a store."""
        return self.serves

    @property
    def is_store(self) -> bool:
        return bool(self.serves)

    def as_json(self) -> dict[str, Any]:
        """Serialize, omitting newer fields if empty so that old hashes stay valid."""
        values = asdict(self)
        del values["ca_key"]
        values["has_root_password"] = bool(values.pop("root_password"))
        values["ca_certificate"] = extract_certificates(self.ca_certificate)
        if not self.preferred_ports:
            del values["preferred_ports"]
        optional = (
            "member_aliases",
            "advertised_hosts",
            "memory",
            "cpus",
            "labels",
            "snapshot",
            "point",
            "clone",
            "raise_revision",
            "keeps_cas",
            "auto_defragment",
            "tls",
            "server_names",
            "ca_certificate",
            "wants_auth",
            "has_root_password",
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
        given.pop("has_root_password", None)
        return cls(**given)


@dataclass(frozen=True, kw_only=True, slots=True)
class HostCandidate:
    """A host available for members.

    `leased` maps allocated ports to clusters, and `freed` those of recently deleted
    ones, whose clients may still dial them.

    Hosts with the same `machine` share their ports; it is empty for the panel's own.
    Other machines reach it at `address`, which is empty if unknown. A host that
    `is_drained` gets no new members. `is_loopback_reachable` is false if the panel can
    neither dial ports on the machine's loopback interface nor tunnel to them, as it
    does on a host that `uses_ssh`. `worker` names the worker that has a process host.
    """

    name: str
    kind: HostKind
    image_repository: str = ""
    facts: HostFacts | None = None
    leased: Mapping[int, str] = field(default_factory=dict)
    freed: Mapping[int, str] = field(default_factory=dict)
    machine: str = ""
    address: str = ""
    zone: str = ""
    is_drained: bool = False
    is_loopback_reachable: bool = True
    uses_ssh: bool = False
    worker: str = ""

    @property
    def is_usable(self) -> bool:
        """Return False if the host failed its last check."""
        return self.facts is None or self.facts.usable

    @property
    def capabilities(self) -> HostCapabilities:
        return HostKind(self.kind).capabilities


def capabilities_of(hosts: Iterable[HostCandidate]) -> HostCapabilities:
    """Return the capabilities of the hosts in a request that is not validated yet.

    If the hosts are of different kinds, prefer a kind that does not run containers. If
    there are no hosts, return Docker's capabilities.
    """
    found = (host.capabilities for host in hosts)
    return min(found, key=lambda each: each.containers, default=DOCKER_HOST)


@dataclass(frozen=True, kw_only=True, slots=True)
class StoreRequest:
    """A request for a discovery store.

    For a managed store, the panel runs one etcd on a host. An external store already
    exists, at `member_url` for members and at `panel_url` (default: the same) for the
    panel.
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
    """A discovery store available to a new cluster.

    A managed store has a host, a network and a published address and port; an external
    one has a `member_url`. The panel reaches either at `panel_url`.
    `host_address` and `worker` are those of a managed store's host, if it has them,
    and `is_remote` means that this host is not the panel's machine.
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
    is_remote: bool = False
    host_address: str = ""
    worker: str = ""

    @property
    def is_managed(self) -> bool:
        return not self.member_url

    @property
    def is_on_network(self) -> bool:
        """Return whether this is a managed store with a name on a virtual network."""
        return self.host_kind is not None and self.host_kind.capabilities.networks


@dataclass(frozen=True, kw_only=True, slots=True)
class DiscoveryResources:
    """The stores by name, the public service and the subnets already in use."""

    stores: Mapping[str, StoreCandidate] = field(default_factory=dict)
    public_service: str = "https://discovery.etcd.io"
    subnets: tuple[str, ...] = ()


NO_DISCOVERY_RESOURCES = DiscoveryResources()

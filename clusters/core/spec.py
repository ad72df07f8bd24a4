"""The desired state of a cluster: its definition."""

from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, replace
from enum import StrEnum
from typing import Any, Self

from clusters.core.capabilities import (
    DOCKER_HOST,
    EXTERNAL_HOST,
    MEMORY_HOST,
    PROCESS_HOST,
    SYSTEMD_HOST,
    HostCapabilities,
)
from clusters.core.discovery_config import NO_DISCOVERY_CONFIG, DiscoveryConfig, DnsKind
from clusters.core.errors import NotFoundError
from clusters.core.etcd.access import Endpoint
from clusters.core.etcd.ids import cluster_id, member_id
from clusters.core.labels import spec_hash
from clusters.core.names import (
    dns_instance_name,
    instance_name,
    network_name,
    store_volume_name,
    volume_name,
)
from clusters.core.text import Text, say
from clusters.core.tls_state import NO_TLS, TlsState


class HostKind(StrEnum):
    """The way a host runs members."""

    MEMORY = "memory"
    PROCESS = "process"
    DOCKER = "docker"
    SYSTEMD = "systemd"
    # Only of clusters: the panel knows none of their hosts.
    EXTERNAL = "external"

    @property
    def capabilities(self) -> HostCapabilities:
        """Return this kind's capabilities; mypy rejects a kind that has none."""
        match self:
            case HostKind.MEMORY:
                return MEMORY_HOST
            case HostKind.PROCESS:
                return PROCESS_HOST
            case HostKind.DOCKER:
                return DOCKER_HOST
            case HostKind.SYSTEMD:
                return SYSTEMD_HOST
            case HostKind.EXTERNAL:
                return EXTERNAL_HOST


# Kinds that a host can have; each has a driver.
MANAGED_KINDS = tuple(kind for kind in HostKind if kind.capabilities.managed)
# Kinds whose members run on a worker's own machine.
LOCAL_KINDS = tuple(kind for kind in HostKind if kind.capabilities.local)


class BootstrapMode(StrEnum):
    """The way members find each other on their first start."""

    STATIC = "static"
    DISCOVERY_V2 = "discovery_v2"
    DISCOVERY_PUBLIC = "discovery_public"
    DISCOVERY_V3 = "discovery_v3"
    DNS_SRV = "dns_srv"


# Modes in which the full discovery URL acts as the cluster token.
BY_URL = frozenset({BootstrapMode.DISCOVERY_V2, BootstrapMode.DISCOVERY_PUBLIC})
# Modes in which members register with a service and wait there for each other.
BY_REGISTRY = BY_URL | {BootstrapMode.DISCOVERY_V3}


class Role(StrEnum):
    """The role of a member in its cluster."""

    VOTER = "voter"
    LEARNER = "learner"
    PROXY = "proxy"


LOOPBACK = "127.0.0.1"
ANY_ADDRESS = "0.0.0.0"  # noqa: S104 (inside a container, where the network is its own)
CLIENT_PORT = 2379
PEER_PORT = 2380


@dataclass(frozen=True, kw_only=True, slots=True)
class MemberSpec:
    """The definition of one member. Ports are those published on its host.

    `address` is its fixed IPv4 address on the cluster's network, if it needs one, and
    `aliases` are its additional host names there.

    `published_address` is set in a cluster that spans machines: the IPv4 address of the
    member's machine, on which its ports are published and which it advertises. Without
    it, the member uses the cluster's bind address and network.

    `advertised_host` is the host of the client URL that it advertises without a
    `published_address`: a name of its container, or an address of its machine. If it is
    empty, that is the host of its peer URL.

    `etcd_id`, `volume` and `initial_cluster` are set for members that joined later.
    etcd derives their IDs from the time, so they cannot be predicted. Until it has
    joined, such a member is a learner without an ID.

    `counts`, the stored name of `counts_toward_size`, is false if it does not vote yet,
    or has left permanently. `is_stopped` means a user stopped it, so it stays stopped.

    `tls` is set while a rolling change has given it another state than the cluster's.
    `bind_address` is set likewise, from the member's restart until the change ends.

    A member of an external cluster has no host, and its ports mean nothing. The panel
    reaches it at `external_url`, or not at all if that is empty.
    """

    name: str
    host: str
    client_port: int
    peer_port: int
    role: Role = Role.VOTER
    address: str = ""
    aliases: tuple[str, ...] = ()
    etcd_id: str = ""
    volume: str = ""
    initial_cluster: str = ""
    counts: bool = True
    is_stopped: bool = False
    published_address: str = ""
    tls: TlsState | None = None
    external_url: str = ""
    advertised_host: str = ""
    bind_address: str = ""

    @property
    def counts_toward_size(self) -> bool:
        return self.counts

    @property
    def waits_to_join(self) -> bool:
        return self.role == Role.LEARNER and not self.etcd_id


def member_tls_from_json(stored: Mapping[str, Any] | None) -> TlsState | None:
    """Read a member's own TLS state; None if it has the cluster's."""
    return TlsState.from_json(stored) if stored else None


class SafetySnapshot(StrEnum):
    """The choice to take a snapshot before an irreversible change."""

    NO = ""
    # The change does not start without the snapshot.
    MUST = "must"
    # The same for a delete. Stored requests and their hashes have this value.
    TRY = "try"


# The `days` of a volume that may have writes of its own: it does not expire.
UNCHECKED_VOLUME_DAYS = 36500


@dataclass(frozen=True, kw_only=True, slots=True)
class OldData:
    """The volume of a removed member or from before a restore.

    It is retained, unused, for `days` after the time `since`.
    """

    member: str
    host: str
    volume: str
    since: str = ""
    days: int = 1

    @property
    def expires(self) -> bool:
        return self.days < UNCHECKED_VOLUME_DAYS


@dataclass(frozen=True, kw_only=True, slots=True)
class ClusterSpec:
    """The definition of a cluster. All its hosts are of one kind.

    `size` counts the voters; members beyond it are proxies. `memory`, `cpus` and
    `labels` apply to the members' containers; empty means no limit. `ticket` and
    `serves` are the stored names of `discovery` and `store_protocol`. A managed
    discovery store has one member and names everything after the cluster. `snapshot` is
    the key of the snapshot it was restored from, if any. `server_names` are extra names
    for the members' server certificates, such as that of a load balancer.

    These fields are set only in the plan of an operation:

    - `named`: the targeted members, in processing order
    - `absent`: the members that took no part in raft when a restart was requested
    - `strangers`: IDs of manually added members to remove
    - `rounds`: the option sets that all members get in turn
    - `has_new_image`: the image changes, but not the release
    - `former_version`, `former_image`: the release before an upgrade or downgrade
    - `saves_raft_snapshot`: the members that an upgrade first restarts on that release
    - `checks_member_lists`: an upgrade first reads each member's stored member list
    - `raises_revision`: a restore bumps the revision far above the old one
    - `enables_auth`: a create ends by enabling authentication
    - `copies_first`: a SafetySnapshot value
    - `moves`: each member that moves, with the new member that succeeds it
    - `publishes`: each member that changes its `published_address`, with the new one
    - `next_bind_address`: the bind address at the end of a rolling change
    - `rebinds`: the address fields that this change gives each member, by its name
    - `waits_for_clients`: the operation pauses before an endpoint closes
    - `tls_rounds`: the TLS states that all members get in turn
    """

    name: str
    size: int
    version: str
    host_kind: HostKind
    members: tuple[MemberSpec, ...]
    token: str
    bootstrap: BootstrapMode = BootstrapMode.STATIC
    image: str = ""
    memory: str = ""
    cpus: str = ""
    labels: Mapping[str, str] = field(default_factory=dict)
    bind_address: str = LOOPBACK
    network: str = ""
    options: Mapping[str, str | int | bool] = field(default_factory=dict)
    ticket: DiscoveryConfig = NO_DISCOVERY_CONFIG
    serves: str = ""
    store_volume: str = ""
    snapshot: str = ""
    old_data: tuple[OldData, ...] = ()
    named: tuple[str, ...] = ()
    strangers: tuple[str, ...] = ()
    rounds: tuple[Mapping[str, str | int | bool], ...] = ()
    has_new_image: bool = False
    has_new_quota: bool = False
    former_version: str = ""
    former_image: str = ""
    saves_raft_snapshot: tuple[str, ...] = ()
    checks_member_lists: bool = False
    raises_revision: bool = False
    enables_auth: bool = False
    # A restore first takes a snapshot of the volumes retained by the previous one.
    saves_earlier: bool = False
    # A recovery compares the survivors' data with the change log.
    compares_log: bool = False
    copies_first: str = SafetySnapshot.NO
    moves: tuple[tuple[str, str], ...] = ()
    publishes: tuple[tuple[str, str], ...] = ()
    next_bind_address: str = ""
    rebinds: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    waits_for_clients: bool = False
    tls: TlsState = NO_TLS
    server_names: tuple[str, ...] = ()
    tls_rounds: tuple[TlsState, ...] = ()
    absent: tuple[str, ...] = ()

    @property
    def store_protocol(self) -> str:
        """Return the discovery protocol that it serves, if it is a store."""
        return self.serves

    @property
    def is_store(self) -> bool:
        return bool(self.serves)

    @property
    def discovery(self) -> DiscoveryConfig:
        return self.ticket

    def with_discovery(self, config: DiscoveryConfig) -> Self:
        return replace(self, ticket=config)

    @property
    def voters(self) -> tuple[MemberSpec, ...]:
        return tuple(m for m in self.members if m.role == Role.VOTER)

    @property
    def peers(self) -> tuple[MemberSpec, ...]:
        """Return the members that take part in raft: voters and learners."""
        return tuple(m for m in self.members if m.role != Role.PROXY)

    @property
    def about(self) -> tuple[MemberSpec, ...]:
        """Return the operation's targeted members that are still in the definition."""
        known = {member.name: member for member in self.members}
        return tuple(known[name] for name in self.named if name in known)

    @property
    def is_stopped(self) -> bool:
        """Return whether users have stopped all voters, together or one by one."""
        voters = [
            m for m in self.voters if m.counts_toward_size and not m.waits_to_join
        ]
        return bool(voters) and all(member.is_stopped for member in voters)

    @property
    def proxies(self) -> tuple[MemberSpec, ...]:
        return tuple(m for m in self.members if m.role == Role.PROXY)

    @property
    def capabilities(self) -> HostCapabilities:
        return HostKind(self.host_kind).capabilities

    @property
    def is_managed(self) -> bool:
        return self.capabilities.managed

    @property
    def in_containers(self) -> bool:
        return self.capabilities.containers

    @property
    def instance_noun(self) -> Text:
        """Return the word for what runs a member on its host."""
        if self.capabilities.units:
            return say("systemd unit")
        return say("container") if self.in_containers else say("process")

    @property
    def hosts(self) -> tuple[str, ...]:
        return tuple(dict.fromkeys(m.host for m in self.members if m.host))

    @property
    def network_name(self) -> str:
        """Return the members' network: the external one, or the cluster's own."""
        return self.network or network_name(self.name)

    @property
    def owns_network(self) -> bool:
        return not self.network

    def member(self, name: str) -> MemberSpec:
        for member in self.members:
            if member.name == name:
                return member
        text = say(
            "{cluster} has no member named {name}.", cluster=self.name, name=name
        )
        raise NotFoundError(text, code="no_such_member")

    def has_member(self, name: str) -> bool:
        """Check a name from another query, since a resize may have come between."""
        return any(member.name == name for member in self.members)

    def on(self, host: str) -> tuple[MemberSpec, ...]:
        return tuple(member for member in self.members if member.host == host)

    def instance(self, member: MemberSpec) -> str:
        return self.name if self.is_store else instance_name(self.name, member.name)

    def volume(self, member: MemberSpec) -> str:
        if member.volume:
            return member.volume
        if self.is_store:
            return self.store_volume or store_volume_name(self.name)
        return volume_name(self.name, member.name)

    @property
    def has_own_dns(self) -> bool:
        """Return whether the panel runs a name server on the cluster's network."""
        return self.discovery.dns == DnsKind.MANAGED

    @property
    def dns_instance(self) -> str:
        return dns_instance_name(self.name)

    def host_name(self, member: MemberSpec) -> str:
        """Return the host name by which the other members reach the member."""
        if self.bootstrap == BootstrapMode.DNS_SRV:
            return f"{member.name}.{self.discovery.domain}"
        return member.name if self.peers_by_name(member) else self.address_of(member)

    def peers_by_name(self, member: MemberSpec) -> bool:
        """Return whether peers dial the member's container, not its published ports."""
        return self.capabilities.networks and not member.published_address

    @property
    def is_published(self) -> bool:
        """Return whether any member advertises the address of its machine."""
        return any(member.published_address for member in self.members)

    def as_published(self) -> Self:
        """Return the definition with `publishes` and `rebinds` applied."""
        published = {name: {"published_address": to} for name, to in self.publishes}
        changes = {**published, **self.rebinds}
        members = tuple(replace(m, **changes.get(m.name, {})) for m in self.members)
        return replace(self, members=members)

    def tls_of(self, member: MemberSpec) -> TlsState:
        return member.tls or self.tls

    @property
    def has_certificates(self) -> bool:
        """Return whether any member serves TLS."""
        return any(self.tls_of(member).has_certificates for member in self.members)

    def peer_url(self, member: MemberSpec) -> str:
        """Return the URL at which the other members reach the member."""
        port = PEER_PORT if self.peers_by_name(member) else member.peer_port
        scheme = self.tls_of(member).peer_scheme
        return Endpoint(scheme=scheme, host=self.host_name(member), port=port).url

    def client_url(self, member: MemberSpec) -> str:
        """Return the URL that the member advertises to clients."""
        return self.advertised_client(member).url

    def advertised_client(self, member: MemberSpec) -> Endpoint:
        chosen = "" if member.published_address else member.advertised_host
        by_name = self.advertises_container if chosen else self.peers_by_name
        return Endpoint(
            scheme=self.tls_of(member).client_scheme,
            host=chosen or self.host_name(member),
            port=CLIENT_PORT if by_name(member) else member.client_port,
        )

    def advertises_container(self, member: MemberSpec) -> bool:
        """Return whether its `advertised_host` is a name on the members' network."""
        names = member.name, self.instance(member), *member.aliases
        return self.capabilities.networks and member.advertised_host in names

    def published_client(self, member: MemberSpec) -> Endpoint:
        """Return the member's client port as published on its host."""
        if member.external_url:
            return Endpoint.from_url(member.external_url)
        scheme, host = self.tls_of(member).client_scheme, self.address_of(member)
        return Endpoint(scheme=scheme, host=host, port=member.client_port)

    def published_peer(self, member: MemberSpec) -> Endpoint:
        """Return the member's peer port as published on its host."""
        scheme, host = self.tls_of(member).peer_scheme, self.address_of(member)
        return Endpoint(scheme=scheme, host=host, port=member.peer_port)

    def endpoint(self, member: MemberSpec) -> str:
        """Return the HOST:PORT at which this machine reaches the client port."""
        return self.published_client(member).address

    def peer_endpoint(self, member: MemberSpec) -> str:
        """Return the HOST:PORT at which this machine reaches the peer port."""
        return self.published_peer(member).address

    @property
    def asked_first(self) -> MemberSpec:
        """Return the voter that others contact first at bootstrap, by sorted peer
        URL.
        """
        return min(self.voters, key=self.peer_url)

    def address_of(self, member: MemberSpec) -> str:
        """Return the IP address at which clients reach the member's ports."""
        bound = self.requested_bind_address(member)
        return member.published_address or (LOOPBACK if bound == ANY_ADDRESS else bound)

    def requested_bind_address(self, member: MemberSpec) -> str:
        """Return the cluster's bind address, or the member's own while it changes."""
        return member.bind_address or self.bind_address

    def bind_address_of(self, member: MemberSpec) -> str:
        """Return the IP address to which the member's ports are bound on its host."""
        bound = self.requested_bind_address(member)
        if bound == ANY_ADDRESS:  # also for an address behind NAT
            return ANY_ADDRESS
        return member.published_address or bound

    @property
    def dial_address(self) -> str:
        """Return the bind address in a form that a client can connect to."""
        return LOOPBACK if self.bind_address == ANY_ADDRESS else self.bind_address

    @property
    def identity_token(self) -> str:
        """Return the token from which etcd derives IDs, or "" if not yet known."""
        if self.snapshot:
            return self.token
        if self.bootstrap in BY_URL:
            return self.discovery.url
        if self.bootstrap == BootstrapMode.DISCOVERY_V3:
            return self.discovery.token
        return self.token

    def member_id(self, member: MemberSpec) -> int:
        """Return the member's stored or predicted ID, or 0 if it has none yet."""
        if member.etcd_id:
            return int(member.etcd_id, 16)
        return 0 if member.waits_to_join else self.predicted_member_id(member)

    def predicted_member_id(self, member: MemberSpec) -> int:
        """Return the ID etcd will derive; 0 for a proxy or while the token is
        unknown.
        """
        if not self.identity_token or member.role == Role.PROXY:
            return 0
        return member_id([self.peer_url(member)], self.identity_token)

    def predicted_cluster_id(self) -> int:
        """Return the ID derived from the first members; 0 while the token is
        unknown.
        """
        if not self.identity_token:
            return 0
        return cluster_id(self.predicted_member_id(m) for m in self.peers)

    def fingerprint(self) -> str:
        """Return a short hash of the definition, for detecting changes."""
        return spec_hash(self.as_json())

    def as_json(self) -> dict[str, Any]:
        """Serialize, omitting newer fields if empty, to keep old hashes."""
        values = asdict(self)
        newer = ("moves", "publishes", "waits_for_clients", "server_names")
        rolling = ("tls_rounds", "next_bind_address", "rebinds")
        upgrade = ("former_image", "saves_raft_snapshot", "checks_member_lists")
        others = ("absent", "compares_log", "enables_auth")
        for name in (*newer, *rolling, *upgrade, *others):
            if not values[name]:
                del values[name]
        if self.tls == NO_TLS:
            del values["tls"]
        for member in values["members"]:
            addresses = ("published_address", "advertised_host", "bind_address")
            for name in (*addresses, "tls", "external_url"):
                if not member[name]:
                    del member[name]
        return values

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        members = tuple(
            MemberSpec(
                **{
                    **member,
                    "role": Role(member["role"]),
                    "aliases": tuple(member.get("aliases", ())),
                    "tls": member_tls_from_json(member.get("tls")),
                }
            )
            for member in stored["members"]
        )
        enums = {
            "host_kind": HostKind(stored["host_kind"]),
            "bootstrap": BootstrapMode(stored["bootstrap"]),
            "ticket": DiscoveryConfig.from_json(stored.get("ticket", {})),
            "old_data": tuple(OldData(**row) for row in stored.get("old_data", ())),
            "named": tuple(stored.get("named", ())),
            "absent": tuple(stored.get("absent", ())),
            "saves_raft_snapshot": tuple(stored.get("saves_raft_snapshot", ())),
            "strangers": tuple(stored.get("strangers", ())),
            "rounds": tuple(stored.get("rounds", ())),
            "moves": tuple(map(tuple, stored.get("moves", ()))),
            "publishes": tuple(map(tuple, stored.get("publishes", ()))),
            "tls": TlsState.from_json(stored.get("tls", {})),
            "tls_rounds": tuple(map(TlsState.from_json, stored.get("tls_rounds", ()))),
            "server_names": tuple(stored.get("server_names", ())),
        }
        return cls(**{**stored, **enums, "members": members})


def unnamed_external_spec(size: int, members: tuple[MemberSpec, ...]) -> ClusterSpec:
    """Describe an external cluster that is not connected to a panel."""
    return ClusterSpec(
        name="",
        size=size,
        version="",
        token="",
        host_kind=HostKind.EXTERNAL,
        members=members,
    )

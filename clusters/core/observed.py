"""Snapshots of what was observed: taken before planning, and stored for display."""

from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from enum import StrEnum
from typing import Any, Self

from clusters.core.names import LABEL
from clusters.core.text import NOTHING, Text

# The error of a port that takes connections and never answers.
NO_ANSWER = "deadline exceeded"
# That of a member without a quorum.
NO_LEADER = "no leader"


class RunState(StrEnum):
    """What a host says of an instance (a container or a process)."""

    CREATED = "created"
    RUNNING = "running"
    RESTARTING = "restarting"
    EXITED = "exited"


@dataclass(frozen=True, kw_only=True, slots=True)
class ObservedObject:
    """A network or a volume on a host. `id` is what removal goes by."""

    id: str
    name: str
    labels: Mapping[str, str] = field(default_factory=dict)

    def belongs_to(self, installation: str, cluster: str) -> bool:
        return (
            self.labels.get(f"{LABEL}.installation") == installation
            and self.labels.get(f"{LABEL}.cluster") == cluster
        )


@dataclass(frozen=True, kw_only=True, slots=True)
class ObservedVolume(ObservedObject):
    """The place of a member's data.

    `holds_data`: whether an etcd has written there; None where only the member's
    container can tell. `read_error` says why it cannot be read, and `advice` what to do.
    """

    holds_data: bool | None = None
    read_error: Text = NOTHING
    advice: Text = NOTHING


@dataclass(frozen=True, kw_only=True, slots=True)
class ObservedInstance(ObservedObject):
    """A member's container or process, as its host shows it.

    `moved`: where the folder of its host was when it was made, and where it is now.
    """

    state: RunState
    started_at: str = ""
    ended_at: str = ""
    exit_code: int | None = None
    is_out_of_memory: bool = False
    restarts: int = 0
    networks: tuple[str, ...] = ()
    restart_policy: str = ""
    moved: tuple[str, str] = ("", "")

    @property
    def member(self) -> str:
        return self.labels.get(f"{LABEL}.member", "")

    @property
    def spec_hash(self) -> str:
        return self.labels.get(f"{LABEL}.spec", "")


@dataclass(frozen=True, kw_only=True, slots=True)
class ObservedImage:
    """An image on an engine, or an etcd binary on this machine."""

    id: str
    reference: str
    pinned: str


class OrphanKind(StrEnum):
    """What is left of a cluster that nobody knows."""

    INSTANCE = "instance"
    VOLUME = "volume"
    NETWORK = "network"


@dataclass(frozen=True, kw_only=True, slots=True)
class Orphan:
    """A thing of this panel that no cluster knows, and since when it was seen.

    Only an instance has a state.
    """

    name: str
    cluster: str
    since: str
    id: str
    state: str = ""
    kind: str = OrphanKind.INSTANCE.value


@dataclass(frozen=True, kw_only=True, slots=True)
class HostFacts:
    """Whether a host can be used, what it offers, and otherwise why and the cure.

    `disk_free` and `disk_size` are in bytes; `repository` is where its images are
    pulled from; `clock_ahead` is by how many seconds its clock is ahead of the panel's;
    `engine_id` is what an engine calls itself, wherever it is reached.
    """

    usable: bool
    engine: str = ""
    engine_id: str = ""
    versions: tuple[str, ...] = ()
    pullable: tuple[str, ...] = ()
    disk_free: int | None = None
    disk_size: int | None = None
    repository: str = ""
    clock_ahead: float | None = None
    processors: int | None = None
    orphans: tuple[Orphan, ...] = ()
    code: str = ""
    reason: Text = NOTHING
    cure: Text = NOTHING

    def as_json(self) -> dict[str, Any]:
        plain = asdict(self)
        return plain | {"reason": self.reason.as_json(), "cure": self.cure.as_json()}

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        texts = {name: Text.from_json(stored.get(name)) for name in ("reason", "cure")}
        lists = {name: tuple(stored.get(name, ())) for name in ("versions", "pullable")}
        orphans = tuple(Orphan(**row) for row in stored.get("orphans", ()))
        return cls(**{**stored, **texts, **lists, "orphans": orphans})


@dataclass(frozen=True, kw_only=True, slots=True)
class ObservedHost:
    """All that one cluster has, or might collide with, on one host.

    `old_dns_image` is that of an earlier panel, looked for when today's is not there.
    """

    name: str
    facts: HostFacts
    image: ObservedImage | None = None
    network: ObservedObject | None = None
    volumes: Mapping[str, ObservedVolume] = field(default_factory=dict)
    instances: Mapping[str, ObservedInstance] = field(default_factory=dict)
    busy_ports: Mapping[int, str] = field(default_factory=dict)
    dns_image: ObservedImage | None = None
    old_dns_image: ObservedImage | None = None
    dns: ObservedInstance | None = None
    panel_inside: bool = False
    panel_on_network: bool = False


@dataclass(frozen=True, kw_only=True, slots=True)
class ObservedCluster:
    """One snapshot of the world, as far as one cluster goes."""

    installation: str
    hosts: Mapping[str, ObservedHost] = field(default_factory=dict)


@dataclass(frozen=True, kw_only=True, slots=True)
class ListedMember:
    """One line of etcd's own member list."""

    id: int
    name: str
    peer_urls: tuple[str, ...]
    client_urls: tuple[str, ...]
    is_learner: bool = False


@dataclass(frozen=True, kw_only=True, slots=True)
class MemberVersions:
    """What a member says of releases: its own, that by which all members work together,
    and that whose format its data has. etcd tells the last one from 3.6 on."""

    server: str = ""
    cluster: str = ""
    storage: str = ""


class PortHolder(StrEnum):
    """Who answers at a member's port when it is not the member."""

    ETCD = "etcd"
    TLS = "tls"
    PROGRAM = "program"
    SILENT = "silent"


@dataclass(frozen=True, kw_only=True, slots=True)
class MemberReport:
    """What a member said of itself; `error` says why it said nothing.

    `quota` is 0 where etcd does not tell it (before 3.6). `corrupt` are the IDs of
    members whose data differ, 0 when etcd cannot say whose. One that `wants_login` and
    has not let the panel in was asked what it tells everybody. `port_holder` is who answers
    in its place (Squatter).
    """

    endpoint: str
    reachable: bool
    linearizable: bool = False
    error: str = ""
    member_id: int = 0
    cluster_id: int = 0
    leader_id: int = 0
    is_learner: bool = False
    version: str = ""
    db_size: int = 0
    db_size_in_use: int = 0
    raft_term: int = 0
    raft_index: int = 0
    revision: int = 0
    quota: int = 0
    alarms: tuple[str, ...] = ()
    corrupt: tuple[int, ...] = ()
    members: tuple[ListedMember, ...] = ()
    wants_login: bool = False
    is_authenticated: bool = False
    is_login_refused: bool = False
    port_holder: str = ""

    @property
    def serves(self) -> bool:
        """It answered a linearizable read, so it sees a leader and a quorum."""
        return self.reachable and self.linearizable

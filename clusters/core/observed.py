"""Observed state of hosts and members, used for planning and display."""

import re
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from enum import StrEnum
from typing import Any, Self

from clusters.core.names import LABEL
from clusters.core.text import NOTHING, Text

# The error for a port that accepts connections but never answers.
NO_ANSWER = "deadline exceeded"
# The probe did not get through the SSH connection, so it says nothing about the member.
NO_TUNNEL = "no SSH connection"
NO_FORWARDING = "SSH forwarding is disabled"
# The panel has no endpoint for this member of an external cluster.
_FIRST_CLOSED_ENGINE = 28
NOT_REACHABLE = "not reachable from here"
# The error for a member without a quorum.
NO_LEADER = "no leader"


class RunState(StrEnum):
    """The state of an instance (a container or a process) on its host."""

    CREATED = "created"
    RUNNING = "running"
    RESTARTING = "restarting"
    EXITED = "exited"


@dataclass(frozen=True, kw_only=True, slots=True)
class ObservedObject:
    """A network or volume on a host. Removal uses its `id`."""

    id: str
    name: str
    labels: Mapping[str, str] = field(default_factory=dict)

    @property
    def installation(self) -> str:
        return self.labels.get(f"{LABEL}.installation", "")

    @property
    def cluster(self) -> str:
        return self.labels.get(f"{LABEL}.cluster", "")

    def belongs_to(self, installation: str, cluster: str) -> bool:
        return (
            self.labels.get(f"{LABEL}.installation") == installation
            and self.labels.get(f"{LABEL}.cluster") == cluster
        )


@dataclass(frozen=True, kw_only=True, slots=True)
class ForeignProgram(ObservedObject):
    """A unit or process that uses a volume, but does not prevent its removal."""


@dataclass(frozen=True, kw_only=True, slots=True)
class ObservedVolume(ObservedObject):
    """A member's data volume.

    `holds_data` is whether etcd has written to it, or None if only the member's
    container can tell. `read_error` explains why it cannot be read, and `advice` how to
    fix that.
    """

    holds_data: bool | None = None
    read_error: Text = NOTHING
    advice: Text = NOTHING


@dataclass(frozen=True, kw_only=True, slots=True)
class ObservedInstance(ObservedObject):
    """A member's container or process, as its host reports it.

    `moved` has the path of the host's folder at creation and its current path.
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
    """The kind of an orphaned resource."""

    INSTANCE = "instance"
    VOLUME = "volume"
    NETWORK = "network"


@dataclass(frozen=True, kw_only=True, slots=True)
class Orphan:
    """A resource that this panel created but has no record of, observed `since`.

    Only an instance has a `state`.
    """

    name: str
    cluster: str
    since: str
    id: str
    state: str = ""
    kind: str = OrphanKind.INSTANCE.value


@dataclass(frozen=True, kw_only=True, slots=True, order=True)
class ForeignMember:
    """A member that this panel does not manage. `panel` is the ID in its labels."""

    cluster: str
    panel: str
    name: str
    is_running: bool


@dataclass(frozen=True, kw_only=True, slots=True)
class HostFacts:
    """A host's capabilities, or the `reason` it is unusable and the fix (`cure`).

    `disk_free` and `disk_size` are in bytes. `repository` is the source of its images.
    `clock_ahead` is its clock's lead over the panel's, in seconds. `engine_id`
    identifies the engine or machine regardless of its address. `address` is the
    detected IPv4 address at which other machines reach it. `host_key` and
    `jump_host_key` are the fingerprints that its SSH servers presented.
    `loopback_id` identifies the interface of its ports on 127.0.0.1, as described in
    `clusters.loopback`. It is "" if the check cannot tell, and None if it did not try.
    `in_panel_container` means that its members are processes in the panel's container.
    A process host tries to download any release, so its `pullable` is unchecked;
    `published` has the releases that the server has listed.
    """

    usable: bool
    engine: str = ""
    engine_id: str = ""
    versions: tuple[str, ...] = ()
    pullable: tuple[str, ...] = ()
    published: tuple[str, ...] = ()
    disk_free: int | None = None
    disk_size: int | None = None
    repository: str = ""
    clock_ahead: float | None = None
    processors: int | None = None
    address: str = ""
    loopback_id: str | None = None
    in_panel_container: bool = False
    architecture: str = ""
    host_key: str = ""
    jump_host_key: str = ""
    orphans: tuple[Orphan, ...] = ()
    foreign_members: tuple[ForeignMember, ...] = ()
    code: str = ""
    reason: Text = NOTHING
    cure: Text = NOTHING

    @property
    def leaks_loopback_ports(self) -> bool:
        """Return whether other machines may reach ports published on 127.0.0.1.

        Before Docker Engine 28, those on the same layer-2 network can (moby#45610).
        """
        found = re.match(r"Docker Engine (\d+)\.", self.engine)
        return found is not None and int(found[1]) < _FIRST_CLOSED_ENGINE

    @property
    def lacks_disk(self) -> bool:
        """Return whether the host answers, but its data folder is not there."""
        return self.code in {"data_folder_unmounted", "data_folder_missing"}

    def as_json(self) -> dict[str, Any]:
        plain = asdict(self)
        return plain | {"reason": self.reason.as_json(), "cure": self.cure.as_json()}

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        texts = {name: Text.from_json(stored.get(name)) for name in ("reason", "cure")}
        lists = {
            name: tuple(stored.get(name, ()))
            for name in ("versions", "pullable", "published")
        }
        rows = {
            name: tuple(kind(**row) for row in stored.get(name, ()))
            for name, kind in (("orphans", Orphan), ("foreign_members", ForeignMember))
        }
        return cls(**{**stored, **texts, **lists, **rows})


@dataclass(frozen=True, kw_only=True, slots=True)
class ObservedHost:
    """A cluster's resources on one host, and those it might collide with.

    `old_dns_image` is the image of an earlier panel version, looked up if the current
    one is missing.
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
    """The observed state of all hosts of one cluster.

    `outdated` members have an instance that a rollback could not recreate.
    """

    installation: str
    hosts: Mapping[str, ObservedHost] = field(default_factory=dict)
    outdated: frozenset[str] = frozenset()


@dataclass(frozen=True, kw_only=True, slots=True)
class ListedMember:
    """An entry of etcd's member list."""

    id: int
    name: str
    peer_urls: tuple[str, ...]
    client_urls: tuple[str, ...]
    is_learner: bool = False


@dataclass(frozen=True, kw_only=True, slots=True)
class MemberVersions:
    """The server, cluster and storage versions that a member reports.

    etcd reports the storage version since 3.6.
    """

    server: str = ""
    cluster: str = ""
    storage: str = ""


class PortHolder(StrEnum):
    """The kind of foreign process that holds a member's port."""

    ETCD = "etcd"
    TLS = "tls"
    PROGRAM = "program"
    SILENT = "silent"


@dataclass(frozen=True, kw_only=True, slots=True)
class MemberReport:
    """The status that a member reported, or the `error` if it did not answer.

    `quota` is 0 before etcd 3.6, which does not report it. `corrupt` has the IDs of
    members whose data differ, or 0 if etcd cannot tell which. `wants_login` means that
    authentication is on, and `is_authenticated` that the panel is then admitted, by its
    password or its certificate; if not, the report may come from an unauthenticated
    probe. `port_holder` is the PortHolder that answered instead of the member.

    `raft_index` is the commit index; `applied_index` is 0 before etcd 3.4. The
    `status_revision` was read just before them, and `revision` after them.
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
    applied_index: int = 0
    status_revision: int = 0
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
        """Return whether it answered a linearizable read, which needs a quorum."""
        return self.reachable and self.linearizable

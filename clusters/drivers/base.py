"""Driver protocols: `Driver` for every host, and one for each optional capability.

`find_*` only read, except that they finish a removal whose worker was killed. Every
other method is one call to the host; the engine observes before and after it. Methods
raise BackendError when the host refuses and Unavailable when it does not answer.
"""

from collections.abc import Callable, Iterable, Mapping
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Protocol, runtime_checkable

from clusters.core.errors import BackendError
from clusters.core.instance_config import InstanceConfig
from clusters.core.login import EtcdLogin
from clusters.core.observed import (
    HostFacts,
    ObservedImage,
    ObservedInstance,
    ObservedObject,
    ObservedVolume,
)
from clusters.core.text import say
from clusters.etcd.wal import Position

ProgressCallback = Callable[[Mapping[str, int | str]], None]
StopCheck = Callable[[], bool]

# For a member to end in good order; then it is killed.
STOP_SECONDS = 15

# Below the data folder: what etcd writes first of all, and never starts without.
WAL_DIR = "member/wal"


@dataclass(frozen=True, kw_only=True, slots=True)
class LaunchSpec:
    """Everything needed to create one member on a host.

    `labels` carry whose it is and the hash of all the rest; `flags` follow the
    command; `client_port` and, where `publish_peer`, `peer_port` are published on
    `bind_address`. `address` is a fixed one on a network that has a subnet of its own;
    `hostname` and `aliases`, where empty, are the member's name; `name_servers` are
    asked for names that no container of the network has. `own_labels` are those of a
    user; they and the limits `memory` and `cpus` are there only if somebody set them.
    Processes have the address, the names and the name servers of their machine.
    """

    name: str
    member: str
    version: str
    image: str
    flags: tuple[str, ...]
    labels: Mapping[str, str]
    bind_address: str
    client_port: int
    peer_port: int
    network: str
    volume: str
    address: str = ""
    hostname: str = ""
    aliases: tuple[str, ...] = ()
    name_servers: tuple[str, ...] = ()
    publish_peer: bool = True
    memory: str = ""
    cpus: str = ""
    own_labels: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, kw_only=True, slots=True)
class ServiceSpec:
    """A container that is no member but helps members to meet: a DNS server.

    `command` follows the entry point of the image; `files` (by their absolute paths
    inside) are there whenever it runs, readable by any user; `published_udp` is the
    port inside that is published on 127.0.0.1, at a port that the engine chooses.
    """

    name: str
    image: str
    command: tuple[str, ...]
    labels: Mapping[str, str]
    network: str
    address: str = ""
    aliases: tuple[str, ...] = ()
    files: Mapping[str, str] = field(default_factory=dict)
    published_udp: int = 53


@dataclass(frozen=True, kw_only=True, slots=True)
class VolumeRestoreSpec:
    """The data of one member, to be made from a snapshot.

    `snapshot` is a file of the panel's machine. `flags` tell etcd's own tool who the
    member is and who the others are. `version` is that of the member; `image` has the
    tool, which etcd 3.4 lacks. Processes use the newest tool of their machine.
    `login` is for a test restore of a snapshot that has authentication enabled.
    """

    volume: str
    labels: Mapping[str, str]
    snapshot: Path
    version: str
    flags: tuple[str, ...]
    image: str = ""
    login: EtcdLogin | None = None


@dataclass(frozen=True, kw_only=True, slots=True)
class RestoredState:
    """What a member told that was started on a snapshot, and wrote something too.

    `hash_kv` and `compact_revision` are those at the revision that was asked for.
    `authentication`: it wanted a login.
    """

    revision: int
    keys: int
    hash_kv: int
    compact_revision: int
    authentication: bool = False


@dataclass(frozen=True, kw_only=True, slots=True)
class OfflineSnapshotSpec:
    """The data of one member that is to be read though its cluster has no quorum.

    A copy of `volume` is made with these `labels`, and a member of the same `version`
    or `image` is started on it, alone.
    """

    volume: str
    labels: Mapping[str, str]
    version: str
    image: str = ""


@dataclass(frozen=True, kw_only=True, slots=True)
class OfflineDatabase:
    """The member's database with its whole WAL applied, as a local file.

    `contents` describes the content where the file is not in etcd's format (fake hosts).
    """

    database: Path
    contents: RestoredState | None = None


class HostDriver(Protocol):
    """The state of a host and of its ports."""

    def facts(self) -> HostFacts:
        """Whether the host can be used; never raises."""
        ...

    def busy_ports(self, address: str, ports: Iterable[int]) -> Mapping[int, str]:
        """Those of the ports that cannot be bound, each with who has it if known."""
        ...


class ReleaseDriver(Protocol):
    """etcd releases on a host: container images or installed binaries."""

    def find_image(self, reference: str) -> ObservedImage | None: ...

    def pull_image(
        self, reference: str, progress: ProgressCallback, stop: StopCheck
    ) -> None:
        """Fetch an image. Ends early, without error, when `stop()` is true."""
        ...

    def etcdutl_versions(self) -> tuple[str, ...]:
        """The versions of etcdutl that the host can run without a download."""
        ...


class VolumeDriver(Protocol):
    """Data volumes of members."""

    def find_volume(self, name: str) -> ObservedVolume | None: ...

    def find_volumes(self, installation: str) -> tuple[ObservedObject, ...]:
        """Every volume that it made there."""
        ...

    def create_volume(self, name: str, labels: Mapping[str, str]) -> None: ...

    def remove_volume(self, name: str) -> None: ...

    def free_bytes(self, volume: str) -> int | None:
        """Free space on the disk of a volume; None if the panel cannot see it."""
        ...

    def data_dir(self, volume: str) -> str:
        """The path of the data as the member sees it."""
        ...


class InstanceDriver(Protocol):
    """Containers or processes that run members."""

    def find_instance(self, name: str) -> ObservedInstance | None: ...

    def find_all(self, installation: str) -> tuple[ObservedInstance, ...]:
        """Every instance that this installation of the panel made on the host."""
        ...

    def create_instance(self, launch: LaunchSpec) -> None: ...

    def start_instance(self, instance_id: str) -> None: ...

    def stop_instance(self, instance_id: str) -> None:
        """End a member in good order: a leader hands its office over before. Nothing
        starts it again but `start_instance`."""
        ...

    def remove_instance(self, instance_id: str) -> None: ...

    def instance_config(self, instance_id: str) -> InstanceConfig:
        """The settings that a member was created with; it need not run."""
        ...

    def holds_data(self, instance_id: str) -> bool:
        """Whether a member's etcd has written its data before; it need not run."""
        ...

    def files_dir(self, name: str) -> str:
        """Where an instance finds the files that were put for it."""
        ...

    def put_files(self, instance_id: str, files: Mapping[str, str]) -> None:
        """Give a member files (by bare names) that it alone may read, such as keys."""
        ...

    def log_tail(self, name: str, lines: int) -> tuple[str, ...]:
        """The last lines a member wrote; empty when there are none."""
        ...


class RestoreDriver(Protocol):
    """Snapshot restores and offline access to a member's data."""

    def restore_volume(
        self, request: VolumeRestoreSpec, progress: ProgressCallback, stop: StopCheck
    ) -> None:
        """Make a volume with what a snapshot holds. One that a worker has left half
        made is made anew."""
        ...

    def try_snapshot(
        self, request: VolumeRestoreSpec, revision: int, stop: StopCheck
    ) -> RestoredState:
        """Restore a snapshot into a place that goes again, start a member there whom
        nobody else can reach, and ask it what it holds."""
        ...

    def wal_position(self, request: OfflineSnapshotSpec) -> Position | None:
        """The last WAL entry in an existing volume; None if it has no WAL."""
        ...

    def rescued(
        self, request: OfflineSnapshotSpec, scratch: Path, stop: StopCheck
    ) -> AbstractContextManager[OfflineDatabase]:
        """Apply a stopped member's WAL in a temporary copy of its volume.

        Needs neither a quorum nor credentials. A remote database is downloaded to the
        file `scratch`, which the caller deletes.
        """
        ...


class Driver(
    HostDriver, ReleaseDriver, VolumeDriver, InstanceDriver, RestoreDriver, Protocol
):
    """The methods that every kind of host has."""


@runtime_checkable
class NetworkDriver(Protocol):
    """Virtual networks, on hosts with the `networks` capability."""

    def find_network(self, name: str) -> ObservedObject | None: ...

    def find_networks(self, installation: str) -> tuple[ObservedObject, ...]:
        """Every network that it made there."""
        ...

    def create_network(
        self, name: str, labels: Mapping[str, str], subnet: str = ""
    ) -> None:
        """With a subnet (10.1.2.0/24), members may have fixed addresses on it."""
        ...

    def remove_network(self, network_id: str) -> None: ...

    def subnets(self) -> tuple[str, ...]:
        """The IPv4 subnets of all networks of the host, so that another is chosen."""
        ...

    def network_subnet(self, name: str) -> str:
        """The IPv4 subnet of a network; empty when it is not there or has none."""
        ...

    def names_on_network(self, network: str) -> Mapping[str, str]:
        """Names and aliases taken on a network, each with the container that has it."""
        ...

    def address_of(self, network: str, name: str) -> str:
        """The IPv4 address of whatever runs under a name or alias on the network."""
        ...

    def connect_instance(
        self, network: str, instance_id: str, aliases: tuple[str, ...]
    ) -> None:
        """Let an instance be reached on one more network; done already is done."""
        ...

    def disconnect_instance(self, network: str, instance_id: str) -> None: ...

    def is_inside(self, network: str) -> bool | None:
        """Whether the panel's own container is on the network; None: not in one."""
        ...

    def join_network(self, network: str) -> None: ...

    def leave_network(self, network: str) -> None: ...

    def endpoint(self, name: str, published: str) -> str:
        """HOST:PORT at which the panel reaches a member's client port."""
        ...


@runtime_checkable
class ServiceDriver(Protocol):
    """DNS server containers, on hosts with the `containers` capability."""

    def create_service(self, service: ServiceSpec) -> None:
        """Make the container; its files are put whenever it is started."""
        ...

    def start_service(self, instance_id: str, files: Mapping[str, str]) -> None:
        """Put the files, then start it: so what runs has them, after any crash."""
        ...

    def published_udp(self, name: str, port: int) -> str:
        """HOST:PORT at which the panel reaches a running service; empty when it does
        not run, or is out of reach."""
        ...


@runtime_checkable
class RestartDriver(Protocol):
    """Restart policies, on hosts with the `restarts_members` capability."""

    def set_restart_policy(self, instance_id: str, *, restarts: bool = True) -> None:
        """Let the host restart the member by itself from now on, or no more."""
        ...


def networks_of(driver: Driver) -> NetworkDriver:
    """Return the driver's network methods; raise BackendError if it has none."""
    if not isinstance(driver, NetworkDriver):
        raise _unsupported()
    return driver


def services_of(driver: Driver) -> ServiceDriver:
    """Return the driver's service methods; raise BackendError if it has none."""
    if not isinstance(driver, ServiceDriver):
        raise _unsupported()
    return driver


def restarts_of(driver: Driver) -> RestartDriver:
    """Return the driver's restart policy methods; raise BackendError if it has none."""
    if not isinstance(driver, RestartDriver):
        raise _unsupported()
    return driver


def _unsupported() -> BackendError:
    return BackendError(
        say("A process host has no images and no networks."),
        code="unsupported_on_host",
    )

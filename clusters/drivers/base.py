"""Driver protocols: `Driver` for every host, and one for each optional capability.

`find_*` only read, except that they finish a removal whose worker was killed. Every
other method is one call to the host; the engine observes before and after it. Methods
raise BackendError when the host refuses and Unavailable when it does not answer.

Listings take a panel's ID as `installation`, or ANY_INSTALLATION for all panels.
"""

import re
from collections.abc import Callable, Iterable, Mapping
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple, Protocol, cast, runtime_checkable

from clusters.core.errors import BackendError
from clusters.core.etcd.log_summary import LogSummary
from clusters.core.hosts.instance_config import InstanceConfig
from clusters.core.observed import (
    HostFacts,
    ObservedImage,
    ObservedInstance,
    ObservedObject,
    ObservedVolume,
)
from clusters.core.text import say
from clusters.drivers.logs import LogChunk, LogRequest
from clusters.etcd_files.wal import Position

ProgressCallback = Callable[[Mapping[str, int | str]], None]
StopCheck = Callable[[], bool]
# Contents by file name.
Files = Mapping[str, str | bytes]

# Grace period for a member to shut down before it is killed.
STOP_SECONDS = 15
# The wait for a member that was just killed to release the lock on its database.
UNLOCK_SECONDS = 2

# Relative to the data directory. etcd writes it first and never runs without it.
WAL_DIR = "member/wal"

_CERTIFICATE = re.compile(r"-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----")


@dataclass(frozen=True, kw_only=True, slots=True)
class LaunchSpec:
    """Everything needed to create one member on a host.

    `labels` hold the owner and a hash of the other fields. `flags` follow the command.
    `client_port` and, if `publish_peer` is set, `peer_port` are published on
    `bind_address`. `address` is a fixed address on a network with its own subnet.
    `hostname` and `aliases` default to the member's name. `name_servers` resolve names
    that no container on the network has. `own_labels` are user-defined; they and the
    `memory` and `cpus` limits are empty unless a user set them. Processes use the
    address, names and name servers of their machine.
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
    """A helper container for discovery that is not a member: a DNS server.

    `command` follows the image's entry point. `files`, keyed by absolute path in the
    container, are world-readable and present whenever it runs. `published_udp` is the
    container port to publish on 127.0.0.1, at a port that Docker chooses.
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
    """The settings for restoring one member's volume from a snapshot.

    `snapshot` is a file on the panel's machine. `flags` give etcdutl the identity of
    the member and its peers. `version` is the member's etcd version; `image` provides
    etcdutl, which etcd 3.4 lacks. Processes use the newest etcdutl on their machine.
    """

    volume: str
    labels: Mapping[str, str]
    snapshot: Path
    version: str
    flags: tuple[str, ...]
    image: str = ""


@dataclass(frozen=True, kw_only=True, slots=True)
class RestoredState:
    """The state of a member that was started on a snapshot and accepted a write.

    `hash_kv` and `compact_revision` are taken at the requested revision.
    `authentication` is true if the snapshot has authentication enabled.
    """

    revision: int
    keys: int
    hash_kv: int
    compact_revision: int
    authentication: bool = False


@dataclass(frozen=True, kw_only=True, slots=True)
class OfflineSnapshotSpec:
    """A request to read one member's data while its cluster has no quorum.

    `volume` is copied to a volume with these `labels`, and a standalone member of the
    same `version` or `image` is started on the copy.
    """

    volume: str
    labels: Mapping[str, str]
    version: str
    image: str = ""


@dataclass(frozen=True, kw_only=True, slots=True)
class OfflineDatabase:
    """A member's database with its entire WAL applied, as a local file.

    `state` describes the content if the file is not in etcd's format (fake hosts).
    """

    database: Path
    contents: RestoredState | None = None


class HostDriver(Protocol):
    """The state of a host and of its ports."""

    def facts(self) -> HostFacts:
        """Report whether the host is usable and what it provides; never raises."""
        ...

    def busy_ports(
        self, address: str, ports: Iterable[int], besides: str = ""
    ) -> Mapping[int, str]:
        """Map each of the ports that cannot be bound to its owner, if known.

        For 0.0.0.0, whatever listens only on the address `besides` does not count.
        """
        ...


class ReleaseDriver(Protocol):
    """etcd releases on a host: container images or installed binaries."""

    def find_image(self, reference: str) -> ObservedImage | None: ...

    def pull_image(
        self, reference: str, progress: ProgressCallback, stop: StopCheck
    ) -> None:
        """Pull an image. Return early, without an error, once `stop()` is true."""
        ...

    def etcdutl_versions(self) -> tuple[str, ...]:
        """Return the etcdutl versions that the host can run without a download."""
        ...


class VolumeDriver(Protocol):
    """Data volumes of members."""

    def find_volume(self, name: str) -> ObservedVolume | None: ...

    def find_volumes(self, installation: str) -> tuple[ObservedObject, ...]:
        """Return all volumes that this panel installation created on the host."""
        ...

    def create_volume(self, name: str, labels: Mapping[str, str]) -> None: ...

    def remove_volume(self, name: str) -> None: ...

    def find_volume_users(self, name: str) -> tuple[ObservedObject, ...]:
        """Return the instances and whatever else uses a volume, running or not.

        Those that `remove_volume` removes with it are left out.
        """
        ...

    def free_bytes(self, volume: str) -> int | None:
        """Return the free space on a volume's disk; None if the panel cannot see it."""
        ...

    def data_dir(self, volume: str) -> str:
        """Return the data directory's path as the member sees it."""
        ...


class InstanceDriver(Protocol):
    """Containers or processes that run members."""

    def find_instance(self, name: str) -> ObservedInstance | None: ...

    def find_all(self, installation: str) -> tuple[ObservedInstance, ...]:
        """Return all instances that this panel installation created on the host."""
        ...

    def create_instance(self, launch: LaunchSpec) -> None: ...

    def start_instance(self, instance_id: str) -> None: ...

    def stop_instance(self, instance_id: str) -> None:
        """Stop a member gracefully; a leader first transfers its leadership.

        Only `start_instance` starts it again.
        """
        ...

    def remove_instance(self, instance_id: str) -> None: ...

    def instance_config(self, instance_id: str) -> InstanceConfig:
        """Return the settings that a member was created with; it may be stopped."""
        ...

    def holds_data(self, instance_id: str) -> bool:
        """Return whether etcd has ever written the member's data; it may be stopped."""
        ...

    def files_dir(self, name: str) -> str:
        """Return the folder in which an instance sees the files from `put_files`."""
        ...

    def put_files(self, instance_id: str, files: Files) -> None:
        """Add or replace files that only the member can read, such as keys, in order.

        The member may be running: it never reads a partly written file.
        """
        ...

    def read_certificate(self, instance_id: str, name: str) -> str:
        """Return the first PEM certificate in a file from `put_files`, or "".

        The member may be stopped. A key in the same file is not returned.
        """
        ...

    def read_public_file(self, instance_id: str, name: str) -> bytes:
        """Return a file from `put_files` that has no key; empty if it is missing."""
        ...

    def log_tail(self, name: str, lines: int) -> tuple[str, ...]:
        """Return the last lines of a member's log, if there are any."""
        ...

    def read_log(self, request: LogRequest) -> LogChunk | None:
        """Return lines of a member's log, running or not; None without an instance."""
        ...


class RestoreDriver(Protocol):
    """Snapshot restores and offline access to a member's data."""

    def restore_volume(
        self, request: VolumeRestoreSpec, progress: ProgressCallback, stop: StopCheck
    ) -> None:
        """Create a volume from a snapshot, replacing a partially restored one."""
        ...

    def try_snapshot(
        self, request: VolumeRestoreSpec, revision: int, stop: StopCheck
    ) -> RestoredState:
        """Verify a snapshot by a test restore.

        Restores it to a temporary location, starts an isolated member on it, and
        returns that member's state. Needs no credentials.
        """
        ...

    def remove_temporary_member(self, cluster: str, volume: str) -> None:
        """Remove what `try_snapshot` left when its process was killed."""
        ...

    def wal_position(self, request: OfflineSnapshotSpec) -> Position | None:
        """Return the last WAL entry in an existing volume; None if it has no WAL."""
        ...

    def summarize_log(self, request: OfflineSnapshotSpec) -> LogSummary | None:
        """Summarize the WAL in an existing volume, also while its member runs."""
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
        """Return all networks that this panel installation created on the host."""
        ...

    def create_network(
        self, name: str, labels: Mapping[str, str], subnet: str = ""
    ) -> None:
        """Create a network; a subnet (10.1.2.0/24) allows fixed member addresses."""
        ...

    def remove_network(self, network_id: str) -> None: ...

    def subnets(self) -> tuple[str, ...]:
        """Return the IPv4 subnets of all the host's networks, to avoid overlaps."""
        ...

    def network_subnet(self, name: str) -> str:
        """Return a network's IPv4 subnet, or "" if it is missing or has none."""
        ...

    def names_on_network(self, network: str) -> Mapping[str, str]:
        """Map each name and alias in use on a network to its container."""
        ...

    def find_attached(self, network: str) -> tuple[ObservedInstance, ...]:
        """Return a network's running and stopped containers, except the panel's own."""
        ...

    def address_of(self, network: str, name: str) -> str:
        """Return the IPv4 address that a name or alias has on the network."""
        ...

    def connect_instance(
        self, network: str, instance_id: str, aliases: tuple[str, ...]
    ) -> None:
        """Connect an instance to an additional network; idempotent."""
        ...

    def disconnect_instance(self, network: str, instance_id: str) -> None: ...

    def is_inside(self, network: str) -> bool | None:
        """Return whether the panel's container is on the network.

        Returns None if the panel does not run in a container.
        """
        ...

    def joined_networks(self) -> frozenset[str] | None:
        """Return the networks of the panel's container, or None outside of one."""
        ...

    def join_network(self, network: str) -> None: ...

    def leave_network(self, network: str) -> None: ...

    def endpoint(self, name: str, published: str) -> str:
        """Return the HOST:PORT at which the panel reaches a member's client port."""
        ...


@runtime_checkable
class ServiceDriver(Protocol):
    """DNS server containers, on hosts with the `containers` capability."""

    def create_service(self, service: ServiceSpec) -> None:
        """Create the container; its files are written each time it is started."""
        ...

    def start_service(self, instance_id: str, files: Mapping[str, str]) -> None:
        """Write the files, then start the container.

        In this order a running service always has its files, even after a crash.
        """
        ...

    def published_udp(self, name: str, port: int) -> str:
        """Return the HOST:PORT at which the panel reaches a running service.

        Returns "" if the service is not running or is unreachable.
        """
        ...


@runtime_checkable
class RestartDriver(Protocol):
    """Restart policies, on hosts with the `restarts_members` capability."""

    def set_restart_policy(self, instance_id: str, *, restarts: bool = True) -> None:
        """Enable or disable automatic restarts of the member by the host."""
        ...


class NamedObjects(NamedTuple):
    """The instances and volumes that were found, by name, and the members' image."""

    instances: dict[str, ObservedInstance]
    volumes: dict[str, ObservedVolume]
    image: ObservedImage | None


@runtime_checkable
class ListingDriver(Protocol):
    """Combined queries, on hosts where each call is a costly round trip."""

    def find_objects(
        self, installation: str
    ) -> tuple[tuple[ObservedInstance, ...], tuple[ObservedObject, ...]]:
        """Return the results of `find_all` and `find_volumes`."""
        ...

    def find_named(
        self, instances: Iterable[str], volumes: Iterable[str], reference: str
    ) -> NamedObjects:
        """Return the results of `find_instance`, `find_volume` and `find_image`."""
        ...


class MemberProcess(NamedTuple):
    """A running etcd, and the volume in `folder` that it was started with."""

    pid: int
    folder: str
    volume: ObservedVolume
    is_in_other_home: bool


@runtime_checkable
class ProcessSearchDriver(Protocol):
    """A search of all the machine's processes, on hosts whose members are processes."""

    def find_process(self, volume: str, client_port: int) -> MemberProcess | None:
        """Return a member's process, also if it has no instance on this host."""
        ...


class DiskMeasurement(NamedTuple):
    """The free bytes on the members' disk, and the mean time of a synchronous write."""

    free: int
    fsync_seconds: float | None


@runtime_checkable
class MachineDriver(Protocol):
    """Tests of a machine, on hosts with the `units` capability."""

    def run_trial(self, stop: StopCheck) -> str:
        """Run etcd as a restore would, and return its version.

        Without an etcd, or if `stop()` ends its upload, test the rest and return "".
        """
        ...

    def measure_disk(self) -> DiskMeasurement:
        """Write to the disk for less than half a second."""
        ...


def encode_files(files: Files) -> dict[str, bytes]:
    return {
        name: content.encode() if isinstance(content, str) else content
        for name, content in files.items()
    }


def first_certificate(content: str) -> str:
    """Return the first PEM certificate in a file's content, or ""."""
    found = _CERTIFICATE.search(content)
    return f"{found[0]}\n" if found else ""


def volume_locked_error(folder: str) -> BackendError:
    return BackendError(
        say(
            "{path} was not deleted, because an etcd outside the panel runs on it.",
            path=folder,
        ),
        code="volume_in_use",
        advice=say("Save its data if you need it, stop that etcd, and try again."),
    )


def networks_of(driver: Driver) -> NetworkDriver:
    """Return the driver's network methods; raise BackendError if it has none."""
    # Each probe calls this, and only `issubclass` caches its answer for a protocol.
    if not issubclass(type(driver), NetworkDriver):
        raise _unsupported()
    return cast("NetworkDriver", driver)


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
        say("This kind of host has no images and no networks."),
        code="unsupported_on_host",
    )

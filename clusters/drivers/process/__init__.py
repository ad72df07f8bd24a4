"""Members as processes of this machine.

All state is on disk: a folder for each instance and one for each volume, with the
labels in a file beside the data. Members outlive the panel, and any worker finds them
again.
"""

import os
import secrets
import shutil
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any

from clusters import disk
from clusters.core.errors import BackendError
from clusters.core.etcd.images import image_version
from clusters.core.etcd.log_summary import LogSummary
from clusters.core.etcd.releases import Version, has_data_loss_bugs
from clusters.core.health.diagnosis import LINES_TO_READ
from clusters.core.health.lost_data import REPLACE_ADVICE
from clusters.core.hosts.instance_config import InstanceConfig
from clusters.core.hosts.secret_flags import (
    config_variables,
    public_flags,
    secret_files,
)
from clusters.core.names import LABEL
from clusters.core.observed import (
    HostFacts,
    ObservedImage,
    ObservedInstance,
    ObservedObject,
    ObservedVolume,
    RunState,
)
from clusters.core.text import say
from clusters.disk import free_disk_space, translate_os_errors
from clusters.drivers.addresses import local_address
from clusters.drivers.base import (
    STOP_SECONDS,
    UNLOCK_SECONDS,
    Files,
    LaunchSpec,
    MemberProcess,
    OfflineDatabase,
    OfflineSnapshotSpec,
    ProgressCallback,
    RestoredState,
    StopCheck,
    VolumeRestoreSpec,
    encode_files,
    first_certificate,
    volume_locked_error,
)
from clusters.drivers.launch_record import parse_instance_config
from clusters.drivers.logs import LogChunk, LogRequest
from clusters.drivers.ports import taken_ports
from clusters.drivers.process import control, data_directory, log_reader, restore
from clusters.drivers.process.folders import FolderStore
from clusters.drivers.process.lock import wait_until
from clusters.drivers.process.logs import last_lines, log_flags, rotate_output
from clusters.drivers.process.relocation import (
    DATA_FOLDER,
    VOLUMES_FOLDER,
    check_original_stopped,
    detect_move,
    relocate_flags,
)
from clusters.drivers.process.search import search_process
from clusters.drivers.process.volumes import inspect_volume, is_locked
from clusters.drivers.releases.availability import published_versions
from clusters.drivers.releases.binaries import (
    Binary,
    find_binaries,
    find_binary,
    format_search_path,
)
from clusters.drivers.releases.cache import ReleaseCache
from clusters.drivers.restore_support import (
    DATABASE_PATH,
    FORCE_NEW_CLUSTER,
    copy_start_error,
    verification_failed_error,
)
from clusters.etcd_files.wal import Position, last_position
from clusters.etcd_files.wal_summary import summarize_log
from clusters.loopback import get_loopback_id

# No ETCD_ settings or LISTEN_ variables: etcd rejects a variable that a flag shadows.
_INHERITED_VARIABLES = (
    "PATH",
    "HOME",
    "TMPDIR",
    "LANG",
    "TZ",
    "SSL_CERT_FILE",
    "SSL_CERT_DIR",
    "GOMAXPROCS",
    "GOMEMLIMIT",
    "ETCD_UNSUPPORTED_ARCH",
)
_FILES_FOLDER = "discovery"


class ProcessDriver:
    """A host whose members are local processes, with their state in one folder."""

    def __init__(
        self,
        root: Path,
        extra_dirs: Sequence[Path] = (),
        releases: ReleaseCache | None = None,
    ) -> None:
        self._root = root.absolute()
        self._releases = releases or ReleaseCache(self._root, "")
        self._extra_dirs = tuple(extra_dirs)
        self._instances = FolderStore(self._root / "instances", "launch.json")
        self._volumes = FolderStore(self._root / VOLUMES_FOLDER, "volume.json")

    def facts(self) -> HostFacts:
        binaries, to_fetch = self._binaries(), self._releases.downloadable_versions()
        if not binaries and not to_fetch:
            return HostFacts(
                usable=False,
                code="no_etcd_binary",
                reason=say(
                    "No working etcd was found in {places}.",
                    places=format_search_path(self._extra_dirs),
                ),
                cure=say(
                    "Install etcd, or set ETCDPANEL_ETCD_DIRS to its folder and "
                    "restart the panel."
                ),
            )
        home = _nearest_existing(self._root)
        if not (home.is_dir() and os.access(home, os.W_OK | os.X_OK)):
            return HostFacts(
                usable=False,
                code="root_not_writable",
                reason=say("The panel cannot write to {path}.", path=str(home)),
                cure=say("Give the panel's user write permission for this folder."),
            )
        engines = [f"etcd {binary.version} ({binary.path})" for binary in binaries]
        disk = shutil.disk_usage(home)
        return HostFacts(
            usable=True,
            engine=next(iter(engines), ""),
            versions=tuple(str(binary.version) for binary in binaries),
            pullable=to_fetch,
            published=self._published(binaries),
            disk_free=disk.free,
            disk_size=disk.total,
            clock_ahead=0.0,
            address=local_address(),
            loopback_id=get_loopback_id(),
        )

    # Read-only methods

    def find_image(self, reference: str) -> ObservedImage | None:
        """Find the binary for a version, given as `3.6.17` or as an image tag.

        The caller is about to use it, so a downloaded release is marked as recently
        used.
        """
        version = Version.parse(reference) or image_version(reference)
        if version is not None:
            self._releases.mark_used(version)
        binary = self._binary(version)
        if binary is None:
            return None
        return ObservedImage(
            id=str(binary.path), reference=str(binary.version), pinned=str(binary.path)
        )

    def find_volume(self, name: str) -> ObservedVolume | None:
        with translate_os_errors(self._root):
            if not self._volumes.exists(name):
                self._volumes.finish_removal(name)
                return None
            labels = self._volumes.read_metadata(name).get("labels", {})
            return inspect_volume(self._volumes.path(name), labels)

    def find_instance(self, name: str) -> ObservedInstance | None:
        with translate_os_errors(self._root):
            if not self._instances.exists(name):
                self._instances.finish_removal(name)
                return None
            return self._observe_instance(name, self._instances.read_metadata(name))

    def find_all(self, installation: str) -> tuple[ObservedInstance, ...]:
        with translate_os_errors(self._root):
            owned = self._instances.created_by(installation)
            return tuple(
                self._observe_instance(name, metadata) for name, metadata in owned
            )

    def find_volumes(self, installation: str) -> tuple[ObservedObject, ...]:
        with translate_os_errors(self._root):
            owned = self._volumes.created_by(installation)
            return tuple(
                ObservedObject(id=n, name=n, labels=metadata["labels"])
                for n, metadata in owned
            )

    def find_process(self, volume: str, client_port: int) -> MemberProcess | None:
        with translate_os_errors(self._root):
            return search_process(self._volumes, volume, client_port)

    def busy_ports(
        self, address: str, ports: Iterable[int], besides: str = ""
    ) -> Mapping[int, str]:
        return taken_ports(address, ports, besides)

    def free_bytes(self, volume: str) -> int | None:
        return free_disk_space(self.data_dir(volume))

    def data_dir(self, volume: str) -> str:
        return str(self._volumes.path(volume) / DATA_FOLDER)

    def files_dir(self, name: str) -> str:
        return str(self._instances.path(name) / _FILES_FOLDER)

    def log_tail(self, name: str, lines: int) -> tuple[str, ...]:
        with translate_os_errors(self._root):
            return last_lines(self._instances.path(name), lines)

    def read_log(self, request: LogRequest) -> LogChunk | None:
        with translate_os_errors(self._root):
            instance_id = self._instances.read_metadata(request.name).get("id")
            if not instance_id:
                return None
            folder = self._instances.path(request.name)
            return log_reader.read_log(folder, instance_id, request)

    # Methods that change the host

    def pull_image(
        self, reference: str, progress: ProgressCallback, stop: StopCheck
    ) -> None:
        """Download this version's release, which all process hosts share."""
        version = Version.parse(reference) or image_version(reference)
        if version is None:
            raise self._missing_etcd_error(reference)
        self._releases.fetch(version, progress, stop)

    def create_volume(self, name: str, labels: Mapping[str, str]) -> None:
        with translate_os_errors(self._root):
            self._volumes.create(name, {"labels": dict(labels)}, DATA_FOLDER)

    def restore_volume(
        self, request: VolumeRestoreSpec, progress: ProgressCallback, stop: StopCheck
    ) -> None:
        """Create the volume atomically, so an existing one is always complete."""
        etcdutl = restore.find_etcdutl(self._binaries())

        def fill(staging: Path) -> None:
            restore.run_restore(etcdutl, request, staging / DATA_FOLDER, progress, stop)

        with translate_os_errors(self._root):
            metadata = {"labels": dict(request.labels)}
            self._volumes.create(request.volume, metadata, DATA_FOLDER, fill=fill)

    def try_snapshot(
        self, request: VolumeRestoreSpec, revision: int, stop: StopCheck
    ) -> RestoredState:
        binaries = self._binaries()
        etcdutl, binary = (
            restore.find_etcdutl(binaries),
            self._require_binary(request.version),
        )

        def fill(data: Path) -> None:
            restore.run_restore(etcdutl, request, data, lambda _: None, stop)

        folder = self._temporary_member_folder(request.labels)
        member = restore.temporary_member(folder, binary.path, fill, _environment())
        with translate_os_errors(self._root), member as access:
            if not restore.wait_until_ready(access, folder, stop):
                raise verification_failed_error()
            return restore.read_member_state(access, revision)

    def etcdutl_versions(self) -> tuple[str, ...]:
        return tuple(
            str(b.version) for b in restore.filter_with_etcdutl(self._binaries())
        )

    def remove_temporary_member(self, cluster: str, volume: str) -> None:  # noqa: ARG002
        folder = self._temporary_member_folder({f"{LABEL}.cluster": cluster})
        with translate_os_errors(self._root):
            restore.remove_temporary_member(folder)

    def wal_position(self, request: OfflineSnapshotSpec) -> Position | None:
        data = self._volumes.path(request.volume) / DATA_FOLDER
        with translate_os_errors(self._root):
            return data_directory.read_wal(data, last_position)

    def summarize_log(self, request: OfflineSnapshotSpec) -> LogSummary | None:
        data = self._volumes.path(request.volume) / DATA_FOLDER
        with translate_os_errors(self._root):
            return data_directory.read_wal(data, summarize_log)

    @contextmanager
    def rescued(
        self,
        request: OfflineSnapshotSpec,
        scratch: Path,  # noqa: ARG002 (the copy is local)
        stop: StopCheck,
    ) -> Iterator[OfflineDatabase]:
        data = self._volumes.path(request.volume) / DATA_FOLDER
        etcd = self._require_binary(request.version).path
        folder = self._temporary_member_folder(request.labels)
        fill = partial(data_directory.copy_committed, data)
        member = restore.temporary_member(
            folder, etcd, fill, _environment(), FORCE_NEW_CLUSTER
        )
        with translate_os_errors(self._root), member as access:
            if not restore.wait_until_ready(access, folder, stop):
                raise copy_start_error(last_lines(folder, LINES_TO_READ))
            with control.stopped(folder, STOP_SECONDS):
                """A graceful shutdown flushes the database."""
            yield OfflineDatabase(database=folder / DATA_FOLDER / DATABASE_PATH)

    def _temporary_member_folder(self, labels: Mapping[str, str]) -> Path:
        """Return one folder per cluster; a cluster runs one operation at a time."""
        return self._root / f"trial-{labels.get(f'{LABEL}.cluster', '')}"

    def find_volume_users(self, name: str) -> tuple[ObservedObject, ...]:
        with translate_os_errors(self._root):
            return tuple(
                ObservedObject(id=n, name=n, labels=metadata.get("labels", {}))
                for n, metadata in self._instances.iter_metadata()
                if metadata.get("volume") == name
            )

    def remove_volume(self, name: str) -> None:
        if users := [user.name for user in self.find_volume_users(name)]:
            raise BackendError(
                say(
                    "The data of {name} is in use by {user}.", name=name, user=users[0]
                ),
                code="volume_in_use",
                advice=say("Remove the member first."),
            )
        folder = self._volumes.path(name)
        with translate_os_errors(self._root):
            if not wait_until(lambda: not is_locked(folder), UNLOCK_SECONDS):
                raise volume_locked_error(str(folder))
            self._volumes.remove(name)

    def create_instance(self, launch: LaunchSpec) -> None:
        binary = self._require_binary(launch.version)
        self._check_volume(launch.volume)
        if launch.name_servers:
            raise _no_name_servers()
        metadata = {
            "id": secrets.token_hex(16),
            "member": launch.member,
            "labels": dict(launch.labels),
            "version": str(binary.version),
            "flags": launch.flags,
            "volume": launch.volume,
        }
        with translate_os_errors(self._root):
            # Left by an interrupted restore that is now being rolled back.
            restore.remove_temporary_member(
                self._temporary_member_folder(launch.labels)
            )
            self._instances.create(launch.name, metadata)

    def put_files(self, instance_id: str, files: Files) -> None:
        name, _ = self._get_instance(instance_id)
        with translate_os_errors(self._root):
            self._instances.put(name, _FILES_FOLDER, encode_files(files))

    def read_certificate(self, instance_id: str, name: str) -> str:
        content = self.read_public_file(instance_id, name)
        return first_certificate(content.decode(errors="replace"))

    def read_public_file(self, instance_id: str, name: str) -> bytes:
        instance, _ = self._get_instance(instance_id)
        path = self._instances.path(instance) / _FILES_FOLDER / name
        with translate_os_errors(self._root), suppress(FileNotFoundError):
            return path.read_bytes()
        return b""

    def start_instance(self, instance_id: str) -> None:
        """Start the member unless it is running; concurrent calls start it once."""
        name, metadata = self._get_instance(instance_id)
        binary = self._require_binary(metadata["version"])
        self._check_volume(metadata["volume"])
        folder = self._instances.path(name)
        check_original_stopped(self._instances, name, self._root)
        flags = relocate_flags(metadata["flags"], self._root)
        flags = (*flags, *log_flags(binary.version, folder))
        if files := secret_files(flags):  # with the current paths and the log's flags
            self.put_files(instance_id, files)
        argv = [str(binary.path), *public_flags(flags)]
        variables = config_variables(flags, self.files_dir(name))
        with translate_os_errors(self._root):
            rotate_output(folder)
            control.start(folder, argv, _environment() | variables)

    def instance_config(self, instance_id: str) -> InstanceConfig:
        return parse_instance_config(self._get_instance(instance_id)[1])

    def holds_data(self, instance_id: str) -> bool:
        _, metadata = self._get_instance(instance_id)
        return bool(
            inspect_volume(self._volumes.path(metadata["volume"]), {}).holds_data
        )

    def remove_instance(self, instance_id: str) -> None:
        """Kill the process and remove its instance folder; the data is kept."""
        found = [
            n for n, c in self._instances.iter_metadata() if c.get("id") == instance_id
        ]
        for name in found:
            folder = self._instances.path(name)
            # A folder that has disappeared in the meantime counts as removed.
            ignore_missing = suppress(FileNotFoundError)
            with (
                translate_os_errors(self._root),
                ignore_missing,
                control.stopped(folder),
            ):
                self._instances.remove(name)

    def stop_instance(self, instance_id: str) -> None:
        name, _ = self._get_instance(instance_id)
        with (
            translate_os_errors(self._root),
            control.stopped(self._instances.path(name), STOP_SECONDS),
        ):
            """It is gone, and its folder stays."""

    def _binaries(self) -> tuple[Binary, ...]:
        return find_binaries([*self._extra_dirs, *self._releases.folders()])

    def _published(self, binaries: Sequence[Binary]) -> tuple[str, ...]:
        """Ask the release server only if a default version may need a replacement."""
        if not any(has_data_loss_bugs(binary.version) for binary in binaries):
            return ()
        return published_versions(self._releases, wait=False) or ()

    def _binary(self, version: Version | None) -> Binary | None:
        return find_binary([*self._extra_dirs, *self._releases.folders()], version)

    def _require_binary(self, version: str) -> Binary:
        binary = self._binary(Version.parse(version))
        if binary is None:
            raise self._missing_etcd_error(version)
        return binary

    def _get_instance(self, instance_id: str) -> tuple[str, dict[str, Any]]:
        for name, metadata in self._instances.iter_metadata():
            if metadata.get("id") == instance_id:
                return name, metadata
        raise BackendError(
            say("There is no instance {id} on this machine.", id=instance_id[:64]),
            code="instance_missing",
        )

    def _check_volume(self, name: str) -> None:
        """Raise if the data is missing; an empty start would break Raft's
        guarantees.
        """
        if not disk.is_dir(self._volumes.path(name) / DATA_FOLDER):
            raise BackendError(
                say("The data folder of {name} does not exist.", name=name),
                code="volume_missing",
                advice=REPLACE_ADVICE,
            )

    def _missing_etcd_error(self, version: str) -> BackendError:
        return BackendError(
            say(
                "etcd {version} was not found in {places}.",
                version=version,
                places=format_search_path(self._extra_dirs),
            ),
            code="no_etcd_binary",
            advice=say(
                "Install it, or set ETCDPANEL_ETCD_DIRS to its folder and restart the "
                "panel."
            ),
        )

    def _observe_instance(
        self, name: str, metadata: Mapping[str, Any]
    ) -> ObservedInstance:
        status = control.get_status(self._instances.path(name))
        if status.process is not None:
            state = RunState.RUNNING
        else:
            state = RunState.EXITED if status.was_started else RunState.CREATED
        return ObservedInstance(
            id=metadata.get("id", ""),
            name=name,
            labels=metadata.get("labels", {}),
            state=state,
            started_at=status.started_at,
            ended_at=status.ended_at,
            exit_code=status.exit_code,
            moved=detect_move(metadata.get("flags", ()), self._root),
        )


def _no_name_servers() -> BackendError:
    return BackendError(
        say(
            "Processes use the name servers of their machine. Other ones cannot be set."
        ),
        code="unsupported_on_host",
    )


def _environment() -> dict[str, str]:
    return {key: os.environ[key] for key in _INHERITED_VARIABLES if key in os.environ}


def _nearest_existing(path: Path) -> Path:
    """Return the path or its nearest ancestor that exists and is accessible."""
    return next(p for p in (path, *path.parents) if p.exists())

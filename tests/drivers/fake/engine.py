"""Fake Docker engine: instances, volumes and Docker's error codes."""

import secrets
from datetime import UTC, datetime
from time import monotonic
from typing import Any
from urllib.parse import urlsplit

from clusters.core.etcd.images import image_version
from clusters.core.labels import is_created_by
from clusters.core.spec import ANY_ADDRESS
from tests.drivers.fake import tls
from tests.drivers.fake.discovery import uses_discovery
from tests.drivers.fake.members import (
    already_bootstrapped,
    bootstrap,
    dump_snapshot,
    fatal,
    mark_formed,
    parse_flags,
    report,
    restore_snapshot,
)
from tests.drivers.fake.membership import REMOVED
from tests.drivers.fake.networks import name_taken_error
from tests.drivers.fake.objects import Data, FakeEngineError, Instance, Volume
from tests.drivers.fake.versions import VersionLayer

CLIENT, PEER = 2379, 2380


class Engine(VersionLayer):
    """Complete fake engine. Not thread-safe: the server holds a lock."""

    # Queries

    def facts(self) -> dict[str, Any]:
        etcd = [image for image in self.images if "etcd" in image]
        versions = {str(v) for i in etcd if (v := image_version(i))}
        return {
            "usable": True,
            "engine": "pretended engine",
            "versions": sorted(versions),
            "pullable": self.pullable,
            "disk_free": self.disk_free,
            "clock_ahead": self.clock_ahead,
            "code": "",
        }

    def find_volume(self, name: str) -> dict[str, Any] | None:
        volume = self.volumes.get(name)
        if volume is None:
            return None
        known = {"holds_data": True} if volume.is_restored else {}
        return {"id": name, "name": name, "labels": volume.labels, **known}

    def find_instance(self, name: str) -> dict[str, Any] | None:
        instance = self.instances.get(name)
        return instance and _describe_instance(instance)

    def find_all(self, installation: str) -> list[dict[str, Any]]:
        found = self.instances.values()
        return [
            _describe_instance(i)
            for i in found
            if is_created_by(i.labels, installation)
        ]

    def find_volume_users(self, name: str) -> list[dict[str, Any]]:
        found = self.instances.values()
        return [_describe_instance(i) for i in found if i.volume == name]

    def find_attached(self, network: str) -> list[dict[str, Any]]:
        found = self.instances.values()
        return [_describe_instance(i) for i in found if network in i.networks]

    def find_volumes(self, installation: str) -> list[dict[str, Any]]:
        return [
            {"id": name, "name": name, "labels": volume.labels}
            for name, volume in self.volumes.items()
            if is_created_by(volume.labels, installation)
        ]

    def find_networks(self, installation: str) -> list[dict[str, Any]]:
        return [
            {"id": network.id, "name": network.name, "labels": network.labels}
            for network in self.networks.values()
            if is_created_by(network.labels, installation)
        ]

    def instance_config(self, instance_id: str) -> dict[str, Any]:
        instance = self.wanted(instance_id)
        same = ("volume", "flags", "version", "network", "address")
        same += ("aliases", "name_servers")
        return {name: getattr(instance, name) for name in same} | {
            "bind_address": instance.ports[CLIENT][0],
            "client_port": instance.ports[CLIENT][1],
            "peer_port": instance.ports[PEER][1],
        }

    def holds_data(self, instance_id: str) -> bool:
        volume = self.volumes.get(self.wanted(instance_id).volume)
        return volume is not None and volume.data is not None

    def busy_ports(
        self, address: str, ports: list[int], besides: str = ""
    ) -> dict[int, str]:
        if address in self.paths.unassigned:
            message = f"{address} is not an address of the machine"
            raise FakeEngineError("address_not_here", message)
        held = self.ports | self._published(address, besides)
        return {port: held[port] for port in ports if port in held}

    def log_tail(self, name: str, lines: int) -> list[str]:
        instance = self.instances.get(name)
        return instance.lines[-lines:] if instance and lines > 0 else []

    def endpoint(self, name: str, published: str) -> str:
        instance = self.instances.get(name)
        inside = instance and self.is_inside(instance.network)
        return f"{name}:{CLIENT}" if inside else published

    def probe(
        self, endpoint: str, timeout: float, trust: list[str] | None = None
    ) -> dict[str, Any]:
        instance = self.at(endpoint)
        if instance and (failure := tls.handshake_failure(instance, trust)):
            return {"endpoint": endpoint, "reachable": False, "error": failure}
        return self._status(endpoint)

    def peer_answers(self, endpoint: str) -> bool:
        instance = self._listening(endpoint)
        return instance is None or not instance.is_frozen

    def join_state(self, endpoint: str) -> str:
        instance = self._listening(endpoint)
        return (instance.join_state if instance else "PENDING") or "ANSWERS"

    def served_certificate(self, endpoint: str, port: str) -> str:
        instance = self._listening(endpoint)
        return tls.served_certificate(instance, port) if instance else ""

    def _status(self, endpoint: str) -> dict[str, Any]:
        instance = self.at(endpoint)
        if instance is None:
            is_bound = self._listening(endpoint) is not None
            cause = "deadline exceeded" if is_bound else "connection refused"
            status = {"reachable": False, "error": cause}
        else:
            running = self.running()
            mark_formed(running, self.form_seconds, monotonic())
            data = self.volumes[instance.volume].data
            self.agree(data)
            status = report(instance, data, running, self.volumes)
        return {"endpoint": endpoint, **status}

    def probe_proxy(self, endpoint: str, timeout: float) -> bool | None:
        instance = self._listening(endpoint)
        if instance is None or instance.is_proxy:
            return instance and True
        return False if self._status(endpoint)["reachable"] else None

    def open_probe(self, name: str, host: str, ports: list[int]) -> None:
        self.paths.open(name, host, ports, self.ports)

    def dial(self, source: str, targets: list[str]) -> dict[str, str]:
        return self.paths.dial(source, targets)

    def close_probe(self, name: str, host: str) -> None:
        self.paths.probes.pop((name, host), None)

    # Changes

    def pull_image(self, reference: str) -> None:
        """Do nothing: `Dispatcher.pull` simulates the pull."""

    def create_volume(self, name: str, labels: dict[str, str]) -> None:
        if name in self.volumes:
            raise name_taken_error(name)
        self.volumes[name] = Volume(name, labels)

    def restore_volume(
        self, name: str, labels: dict[str, str], flags: list[str], copy: str
    ) -> None:
        """Create a restored volume atomically, as on a process host."""
        if name in self.volumes:
            raise name_taken_error(name)
        self.volumes[name] = Volume(
            name, labels, restore_snapshot(flags, copy), is_restored=True
        )

    def try_snapshot(
        self, name: str, revision: int, flags: list[str], copy: str
    ) -> dict[str, int]:
        return _data_state(restore_snapshot(flags, copy), revision)

    def wal_position(self, name: str) -> tuple[int, int] | None:
        data = self.volumes[name].data
        is_readable = data and not self.volumes[name].is_damaged
        return (2 if data.formed else 1, data.revision) if is_readable else None

    def summarize_log(self, name: str) -> dict[str, Any] | None:
        volume = self.volumes[name]
        if volume.is_damaged:
            raise FakeEngineError("data_damaged", "walpb: crc mismatch")
        return (data := volume.data) and {
            "member_id": data.member_id,
            "cluster_id": data.cluster_id,
            "last_write": data.revision,
            "removed": [data.member_id] if data.is_removed else data.removed,
            "forced_out": data.forced_out,
        }

    def rescue(self, name: str) -> dict[str, Any]:
        """Return an offline snapshot of a stopped member's volume."""
        volume = self.volumes.get(name)
        if volume is None or volume.data is None:
            raise FakeEngineError("volume_missing", "no such volume")
        return {**_data_state(volume.data), "copy": dump_snapshot(volume.data)}

    def remove_volume(self, name: str) -> None:
        users = [i.name for i in self.instances.values() if i.volume == name]
        if users:
            raise FakeEngineError("volume_in_use", f"volume is in use by {users[0]}")
        self.volumes.pop(name, None)

    def create_instance(self, launch: dict[str, Any]) -> None:
        if launch["name"] in self.instances:
            raise name_taken_error(launch["name"])
        self.check_image_and_network(launch)
        labels = {**launch["own_labels"], **launch["labels"]}
        self.volumes.setdefault(launch["volume"], Volume(launch["volume"], labels))
        address, is_peer = launch["bind_address"], launch["publish_peer"]
        self.instances[launch["name"]] = Instance(
            id=secrets.token_hex(32),
            name=launch["name"],
            member=launch["member"],
            labels=labels,
            network=launch["network"],
            version=launch["version"],
            volume=launch["volume"],
            flags=launch["flags"],
            ports={
                CLIENT: (address, launch["client_port"]),
                **({PEER: (address, launch["peer_port"])} if is_peer else {}),
            },
            address=launch["address"],
            hostname=launch["hostname"] or launch["member"],
            aliases=launch["aliases"] or [launch["member"]],
            name_servers=launch["name_servers"],
            host=launch.get("host", ""),  # older recordings have none
        )

    def start_instance(self, instance_id: str) -> None:
        instance = self.wanted(instance_id)
        if instance.state == "running":
            return
        for address, port in instance.ports.values():
            if port in self.ports | self._published(address):
                message = f"{address}:{port}: port is already allocated"
                raise FakeEngineError("port_in_use", message)
        self.check_address(instance)
        self.run(instance)

    def remove_instance(self, instance_id: str) -> None:
        instance = self.by_id(instance_id)
        if instance is not None:
            del self.instances[instance.name]

    def set_restart_policy(self, instance_id: str) -> None:
        instance = self.wanted(instance_id)
        instance.restart_policy = "unless-stopped"

    def unset_restart_policy(self, instance_id: str) -> None:
        self.wanted(instance_id).restart_policy = "no"

    def stop_instance(self, instance_id: str) -> None:
        instance = self.wanted(instance_id)
        if instance.state == "running":
            self.end(instance, [], 0)

    # Member behavior

    def run(self, instance: Instance) -> None:
        """Start the instance's etcd, which may exit immediately."""
        instance.state, instance.exit_code = "running", None
        instance.started = monotonic()
        instance.started_at = datetime.now(UTC).isoformat()
        instance.has_registered = instance.is_proxy = instance.is_frozen = False
        instance.join_state = ""
        if instance.udp is not None:
            return
        cause = self._cause_of_death(instance)
        if cause is not None:
            self.end(instance, cause["lines"], cause["exit_code"])
            return
        instance.lines.append('{"level":"info","msg":"starting an etcd server"}')
        flags, data = parse_flags(instance.flags), self.volumes[instance.volume].data
        instance.trusted_cas = tls.read_file(instance, "trusted-ca-file")
        instance.is_proxy = flags.get("proxy") == "on"
        if data is not None:  # announced at every start, unlike the peer URL
            data.client_urls = flags.get("advertise-client-urls", "").split(",")
        self.run_discovery()

    def power_off(self, address: str) -> None:
        """Stop the machine's members, and hide them from the other hosts."""
        here = [i for i in self.instances.values() if _advertised(i) == address]
        for instance in here:
            del self.instances[instance.name]
        self.powered_off.setdefault(address, []).extend(here)

    def power_on(self, address: str) -> None:
        """Start the members that have a restart policy and were not stopped.

        One whose name was taken meanwhile is dropped: the hosts share one engine.
        """
        for instance in self.powered_off.pop(address, ()):
            is_back = self.instances.setdefault(instance.name, instance) is instance
            if is_back and instance.state == "running":
                self.end(instance, [], 255)
                if instance.restart_policy != "no":
                    self.run(instance)

    def write(self, endpoint: str) -> int:
        instance = self.at(endpoint)
        if instance is None:
            raise FakeEngineError("unavailable", "connection refused")
        data = self.volumes[instance.volume].data
        data.revision += 1
        return data.revision

    def _cause_of_death(self, instance: Instance) -> dict[str, Any] | None:
        death = self.deaths.get(instance.name)
        if death is not None and death["times"] > 0:
            death["times"] -= 1
            return death
        volume = self.volumes[instance.volume]
        if volume.data is not None and volume.data.is_removed:
            return {"lines": [fatal(REMOVED)], "exit_code": 0}
        too_old = volume.data and self.too_old(instance, volume.data)
        unusable = "walpb: crc mismatch" if volume.is_damaged else too_old
        if cause := self._bind_error(instance) or tls.start_error(instance) or unusable:
            return {"lines": [fatal(cause)], "exit_code": 1}
        if volume.data is not None or uses_discovery(instance.flags):
            return None
        error = self._begin(instance, volume)
        return error and {"lines": [fatal(error)], "exit_code": 1}

    def _bind_error(self, instance: Instance) -> str | None:
        address, port = instance.ports.get(CLIENT, ("", 0))
        error = f"listen tcp {address}:{port}: bind: cannot assign requested address"
        return error if address in self.paths.unassigned else None

    def _begin(self, instance: Instance, volume: Volume) -> str | None:
        """Initialize a member's data, or return etcd's error message."""
        if parse_flags(instance.flags).get("initial-cluster-state") == "existing":
            instance.join_state = self.join_state_at_first
            return self.join(instance)
        others = [data for _, data in self.running() if data is not None]
        data = bootstrap(instance.flags)
        error = data if isinstance(data, str) else already_bootstrapped(data, others)
        if error is None:
            volume.data = data
        return error

    def running(self) -> list[tuple[Instance, Data]]:
        return [
            (instance, data)
            for instance in self.instances.values()
            if instance.state == "running"
            and not instance.is_frozen
            and _advertised(instance) not in self.paths.unassigned
            and instance.volume in self.volumes
            and (data := self.volumes[instance.volume].data) is not None
        ]

    def _published(self, address: str, besides: str = "") -> dict[int, str]:
        """Return the holder of each port that cannot be bound on the address."""
        return {
            port: f"container {instance.name}"
            for instance in self.instances.values()
            if instance.state == "running"
            for bound, port in instance.ports.values()
            if _overlap(bound, address) and bound != besides
        }

    def at(self, endpoint: str) -> Instance | None:
        """Return the running member with data that listens at the endpoint."""
        found = self._listening(endpoint)
        return found if found and any(i is found for i, _ in self.running()) else None

    def _listening(self, endpoint: str) -> Instance | None:
        host, _, port = endpoint.rpartition(":")
        if host in self.paths.unassigned:
            return None
        for instance in self.instances.values():
            bound, published = instance.ports.get(CLIENT, ("", 0))
            by_port = int(port) == published and _overlap(bound, host)
            by_name = host == instance.name and self.is_inside(instance.network)
            if instance.state == "running" and (by_name or by_port):
                return instance
        return None


def _advertised(instance: Instance) -> str:
    """Return the address or name at which its peers dial the member."""
    url = parse_flags(instance.flags).get("initial-advertise-peer-urls", "")
    return urlsplit(url.partition(",")[0]).hostname or ""


def _overlap(one: str, other: str) -> bool:
    """Return whether two addresses share their ports; each is a machine of its own."""
    return one == other or ANY_ADDRESS in {one, other}


def _data_state(data: Data, revision: int = 0) -> dict[str, int]:
    return {
        "revision": data.revision,
        "keys": data.revision - 1,
        "hash_kv": data.other_hash or revision or data.revision,
        "compact_revision": data.compacted,
        "authentication": bool(data.users),
    }


def _describe_instance(instance: Instance) -> dict[str, Any]:
    return {
        "id": instance.id,
        "name": instance.name,
        "labels": instance.labels,
        "state": instance.state,
        "started_at": instance.started_at,
        "exit_code": instance.exit_code,
        "restarts": instance.restarts,
        "networks": instance.networks,
        "restart_policy": instance.restart_policy,
    }

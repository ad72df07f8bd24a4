"""A panel whose hosts are test machines, and the steps that scenarios share."""

import os
import threading
from collections.abc import Callable, Container, Iterable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from clusters.core.etcd.access import Trust
from tests.machines.bed import in_parallel
from tests.machines.machine import Machine
from tests.machines.machine_set import MachineSet
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.panels import PASSWORD, PanelClient, home_of, unique
from tests.support import dependencies
from tests.support.etcd.continuous_writer import ContinuousWriter
from tests.support.plain import PLAIN
from tests.support.ports import free_port
from tests.up.panels import Panel, until

LINES = ("3.5", "3.6", "3.7")
DEFAULT_LINE = "3.6"
CLEANUP_SECONDS = 90.0
# The fields of a host that a test may change.
HOST_SETTINGS = (
    *("address", "advertise_address", "zone", "is_drained", "jump_host"),
    *("authentication", "host_key", "image_repository", "data_folder"),
)


class Site:
    """A panel with one host per machine. Engines not named in `by_ssh` use TLS."""

    panel: Panel
    client: PanelClient

    def __init__(
        self,
        machines: MachineSet,
        new_folder: Callable[[], Path],
        by_ssh: Container[str] = ("m2", "m4"),
    ) -> None:
        self.machines = machines
        self.kind = machines[0].kind
        self.version = dependencies.etcd_dir(DEFAULT_LINE).name
        self._new_folder, self._by_ssh = new_folder, by_ssh
        self._initial: dict[str, tuple[str, dict[str, Any]]] = {}  # key and settings

    def start(self, **environment: str) -> None:
        folder = self._new_folder()
        etcd_dirs = (str(dependencies.etcd_dir(line)) for line in LINES)
        settings = {
            "ETCDPANEL_ETCD_DIRS": os.pathsep.join(etcd_dirs),
            "ETCDPANEL_ADMIN_PASSWORD": PASSWORD,
            "DOCKER_HOST": f"unix://{folder}/no-engine",
        }
        self.panel = Panel(home_of(folder), free_port(), **settings | environment)
        self.client = PanelClient(self.panel.start())
        in_parallel(self._add_initial_host, self.machines)

    def stop(self) -> None:
        if hasattr(self, "panel"):
            self.panel.end()

    # Hosts

    def add_host(self, machine: Machine, **overrides: Any) -> Any:
        """Add the machine as a host, and return the host once it is usable."""
        status, host = self.client.ask(
            "POST", "/hosts/", machine.host_body(**overrides)
        )
        assert status == 201, host
        self.wait_usable(host["name"])
        return self.wait_for_trial(host["name"])

    def wait_for_trial(self, host: str) -> Any:
        """Return the host once its trial run, which has a unit of its own, is over."""
        path = f"/hosts/{host}/"
        until(lambda: not self.client.get(path)["is_trial_pending"])
        return self.client.get(path)

    def wait_usable(self, host: str) -> Any:
        path = f"/hosts/{host}/"
        until(
            lambda: self.client.get(path)["usable"],
            explain=lambda: self.client.get(path),
        )
        return self.client.get(path)

    # Clusters

    def cluster_names(self) -> set[str]:
        return {row["name"] for row in self.client.get("/clusters/")["results"]}

    def cluster_body(
        self, name: str, hosts: Iterable[Machine | str] | None = None, **fields: Any
    ) -> dict[str, Any]:
        """Return the body for POST /clusters/, by default for the first three hosts."""
        chosen = self.machines[:3] if hosts is None else hosts
        return {
            **PLAIN,
            "name": name,
            "size": 3,
            "bootstrap": "static",
            "version": self.version,
            "hosts": [host if isinstance(host, str) else host.name for host in chosen],
            "accept": ["no_tls"],
            **fields,
        }

    def create_cluster(
        self, hosts: Iterable[Machine | str] | None = None, **fields: Any
    ) -> str:
        """Create a cluster and return its name once it is healthy."""
        name = fields.pop("name", "") or unique("span")
        self.submit("POST", "/clusters/", self.cluster_body(name, hosts, **fields))
        self.wait_healthy(name)
        return name

    def delete_cluster(self, name: str) -> Any:
        return self.client.succeeded(self.client.delete(name))

    def submit(self, method: str, path: str, body: Any = None) -> Any:
        """Request a change and return its operation once it has succeeded."""
        return submit_and_wait(self.client, method, path, body)

    def endpoints(self, name: str) -> list[str]:
        return endpoints(self.client, name)

    def machine_of(self, name: str, member: str) -> Machine:
        hosts = {row["name"]: row["host"] for row in self.client.members(name)}
        return self.machines.named(hosts[member])

    def leader_machine(self, name: str) -> Machine:
        """Return the machine of the leader, as of the last health check."""

        def hosts() -> list[str]:
            return [
                row["host"] for row in self.client.members(name) if row["is_leader"]
            ]

        return self.machines.named(until(hosts)[0])

    def wait_healthy(self, name: str) -> Any:
        """Return the cluster once it is healthy and has no running operation."""
        cluster: dict[str, Any] = {}

        def is_healthy() -> bool:
            cluster.update(self.client.get(f"/clusters/{name}/"))
            return cluster["verdict"]["state"] == "healthy" and not cluster["operation"]

        until(is_healthy, explain=lambda: cluster["verdict"], max_interval=0.6)
        return cluster

    @contextmanager
    def writing(
        self, name: str, trust: Trust | None = None
    ) -> Iterator[ContinuousWriter]:
        """Write throughout the block, then assert that no acknowledged key is lost."""
        with self.running_writer(name, trust) as writer:
            yield writer
        assert not find_missing_keys(writer)

    @contextmanager
    def running_writer(
        self, name: str, trust: Trust | None = None
    ) -> Iterator[ContinuousWriter]:
        """Write from before the block until a write has succeeded after it."""
        writer = ContinuousWriter(self.endpoints(name), trust)
        with self._following_members(name, writer), writer.going_on():
            until(lambda: writer.kept)
            yield writer
            before = len(writer.kept)
            until(lambda: len(writer.kept) > before, explain=lambda: "writes fail")

    def assert_nothing_left(self, name: str = "") -> None:
        """Assert that no machine that is on has anything of this or any cluster."""
        left = {m.name: m.leftovers(name) for m in self.machines if m.is_on}
        assert not any(left.values()), left

    # Cleanup

    def restore(self, kept_clusters: set[str]) -> None:
        """Undo a test's changes; start from scratch if the panel cannot undo them."""
        self.machines.restore()
        try:
            for name in self.cluster_names() - kept_clusters:
                self._remove_cluster(name)
            self._restore_hosts(is_empty=not kept_clusters)
        except AssertionError, OSError:
            self.stop()
            in_parallel(Machine.destroy, self.machines)
            self.machines.restore()
            self.start()

    def _remove_cluster(self, name: str) -> None:
        for host in self.client.get(f"/clusters/{name}/")["hosts"]:
            assert host not in self._initial or self._has_same_disk(host)
        path = f"/clusters/{name}/?confirm={name}&snapshot=false"
        status, answer = self.client.ask("DELETE", path)
        if status == 409:  # a repair or a scheduled snapshot is running
            self.wait_healthy(name)
            status, answer = self.client.ask("DELETE", path)
        assert status == 202, answer
        self.client.succeeded(answer["operation"], CLEANUP_SECONDS)

    def _restore_hosts(self, *, is_empty: bool) -> None:
        hosts = {row["name"]: row for row in self.client.get("/hosts/")["results"]}
        for name in hosts.keys() - {*self._initial, "local", "docker"}:
            self._remove_host(name)
        for machine in self.machines:
            host = hosts.get(machine.name)
            if host and host["is_drained"]:
                path = f"/hosts/{machine.name}/"
                host = self.client.ask("PATCH", path, {"is_drained": False})[1]
            is_dirty = is_empty and bool(machine.leftovers())
            if is_dirty:
                machine.destroy()
                machine.power_on()
            if host and not is_dirty and self._is_unchanged(machine, host):
                self.client.ask("POST", f"/hosts/{machine.name}/check/")
                self.wait_usable(machine.name)
                continue
            if host:
                self._remove_host(machine.name)
            self._add_initial_host(machine)
        for machine in self.machines:
            self.wait_for_trial(machine.name)

    def _remove_host(self, name: str) -> None:
        path = f"/hosts/{name}/?accept=host_has_data"
        status, answer = self.client.ask("DELETE", path)
        assert status < 300, answer

    def _add_initial_host(self, machine: Machine) -> None:
        by_ssh = machine.name in self._by_ssh
        host = self.add_host(machine, transport="ssh" if by_ssh else "")
        self._initial[machine.name] = (machine.host_key, _settings(host))

    def _has_same_disk(self, host: str) -> bool:
        return self._initial[host][0] == self.machines.named(host).host_key

    def _is_unchanged(self, machine: Machine, host: Any) -> bool:
        return self._initial[machine.name] == (machine.host_key, _settings(host))

    @contextmanager
    def _following_members(self, name: str, writer: ContinuousWriter) -> Iterator[None]:
        """Keep the writer's endpoints current, as a client that syncs them does."""
        over = threading.Event()

        def follow() -> None:
            while not over.wait(1.0):
                with suppress(OSError, AssertionError):  # the panel may be down
                    writer.endpoints = self.endpoints(name) or writer.endpoints

        thread = threading.Thread(target=follow)
        thread.start()
        try:
            yield
        finally:
            over.set()
            thread.join()


def _settings(host: Any) -> dict[str, Any]:
    return {field: host[field] for field in HOST_SETTINGS}


def find_missing_keys(writer: ContinuousWriter) -> set[str]:
    """Return the keys that the first member to answer a linearizable read lacks."""

    def read() -> tuple[set[str]] | None:
        for endpoint in writer.endpoints:
            with suppress(Exception):  # the member is down, or still a learner
                return (writer.missing(endpoint),)
        return None

    return until(read, explain=lambda: f"none of {writer.endpoints} serves reads")[0]

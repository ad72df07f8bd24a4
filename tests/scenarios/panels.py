"""REST client for a real panel with a real worker, and cleanup helpers."""

import json
import subprocess
import sys
import time
import urllib.error
import urllib.request
import uuid
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

import docker
import docker.errors
import psutil

from clusters.core.etcd.topology import PEER_OFFSET
from clusters.drivers.process import restore
from etcdpanel.home import ROOT
from tests.faults.panel.rows import Rows
from tests.support import dependencies
from tests.support.environment.prepared import (
    PASSWORD,  # noqa: F401 (for whoever logs in)
    prepared,
    token_of,
)
from tests.support.plain import PLAIN
from tests.support.ports import free_ports
from tests.up.panels import Panel, until

# Timeouts for whatever the panel does not limit itself.
RESPONSE_SECONDS = 120
NEW_TOKEN = ("create_token", "--user", "admin", "--name", "tests")
OPERATION_SECONDS = 300.0
# A request for progress costs the panel as much as a step; a query costs nothing.
PROGRESS_SECONDS = 10.0
SPARE_PORTS = 4
CLUSTER_FACTS = (
    "SELECT facts FROM clusters_observation JOIN clusters_cluster"
    " ON clusters_cluster.id = clusters_observation.cluster_id WHERE name = %s"
)


class PanelClient:
    """REST and command-line client of a running panel."""

    def __init__(self, panel: Panel) -> None:
        self.panel = panel
        self.token = self.existing_token() or self.manage(*NEW_TOKEN)
        until(self.has_checked_hosts)

    @property
    def rows(self) -> Rows:
        url = self.panel.environment.get("ETCDPANEL_DATABASE_URL")
        return Rows(url or f"sqlite:///{self.panel.home.database}")

    def existing_token(self) -> str:
        is_elsewhere = "ETCDPANEL_DATABASE_URL" in self.panel.environment
        return "" if is_elsewhere else token_of(self.panel.home.path)

    def manage(self, *arguments: str) -> str:
        done = subprocess.run(
            [sys.executable, "manage.py", *arguments],
            env=self.panel.environment,
            cwd=ROOT,
            capture_output=True,
            text=True,
            timeout=180,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout.strip()

    def ask(self, method: str, path: str, body: Any = None) -> tuple[int, Any]:
        """Send a request, and repeat it while the rate limit refuses it.

        The tests that share a panel also share one user's limit.
        """

        def admitted() -> tuple[int, Any] | None:
            status, answer = self._send(method, path, body)
            return None if status == 429 else (status, answer)

        return until(admitted, RESPONSE_SECONDS, lambda: "throttled", max_interval=1.0)

    def _send(self, method: str, path: str, body: Any) -> tuple[int, Any]:
        request = urllib.request.Request(
            f"http://127.0.0.1:{self.panel.port}/api/v1{path}",
            method=method,
            data=None if body is None else json.dumps(body).encode(),
            headers={
                "Authorization": f"Bearer {self.token}",
                "Content-Type": "application/json",
                "Accept": "application/json",
            },
        )
        try:
            with urllib.request.urlopen(request, timeout=RESPONSE_SECONDS) as reply:
                return reply.status, json.loads(reply.read() or b"null")
        except urllib.error.HTTPError as error:
            return error.code, json.load(error)

    def has_checked_hosts(self) -> bool:
        hosts = self.get("/hosts/")["results"]
        return all(host["usable"] is not None for host in hosts)

    def get(self, path: str) -> Any:
        status, answer = self.ask("GET", path)
        assert status == 200, answer
        return answer

    def create(self, name: str, host: str, **wanted: Any) -> str:
        body = {
            **PLAIN,
            "name": name,
            "size": 3,
            "bootstrap": "static",
            "hosts": [host],
        }
        status, answer = self.ask("POST", "/clusters/", body | ports() | wanted)
        assert status == 202, answer
        return answer["operation"]

    def delete(self, name: str) -> str:
        """Delete or disconnect it, whatever data only it has."""
        accept = "late_writes_uncopied,late_users_uncopied"
        status, answer = self.ask(
            "DELETE", f"/clusters/{name}/?confirm={name}&snapshot=false&accept={accept}"
        )
        assert status == 202, answer
        return answer["operation"]

    def operation(self, pk: str) -> Any:
        return self.get(f"/operations/{pk}/")

    def await_end(self, pk: str, seconds: float) -> None:
        """Wait up to `seconds` for an operation, if the database can be read."""
        if isinstance(getattr(self, "panel", None), Panel):
            self.rows.await_end(pk, seconds)

    def ended(self, pk: str, seconds: float = OPERATION_SECONDS) -> Any:
        def over():
            self.await_end(pk, min(seconds, PROGRESS_SECONDS))
            progress = self.operation(pk)
            return progress if progress["finished_at"] else None

        return until(
            over, seconds, explain=lambda: self.operation(pk), max_interval=0.6
        )

    def succeeded(self, pk: str, seconds: float = OPERATION_SECONDS) -> Any:
        progress = self.ended(pk, seconds)
        assert progress["state"] == "succeeded", progress
        return progress

    def members(self, name: str) -> list[Any]:
        return self.get(f"/clusters/{name}/members/")["results"]

    def started(self, name: str, *others: str) -> list[Any]:
        """Wait until all members are started, and return them.

        `others` are the statuses expected of the last members instead. Waiting is
        needed because health checks run every five seconds with a one-second timeout.
        """

        def all_are():
            members = self.members(name)
            wanted = ["started"] * (len(members) - len(others)) + [*others]
            return members if [m["status"] for m in members] == wanted else None

        return until(all_are, max_interval=0.6)

    def await_check(self, name: str, holds: Callable[[Any], object] = bool) -> Any:
        """Return the cluster as seen by a health check that began after this call.

        Call it after a change that is no operation, such as a kill. A check that was
        stored after the change may have begun before it, so `seen_at` cannot tell. With
        `holds`, wait for a check that meets this condition too.
        """
        since, path = time.time(), f"/clusters/{name}/"

        def poll() -> Any:
            if self.last_check_began(name) <= since:
                return None
            cluster = self.get(path)
            # A slow full check can replace the result of a later quick one.
            is_fresh = self.last_check_began(name) > since
            return cluster if is_fresh and holds(cluster) else None

        return until(poll, explain=lambda: self.get(path), max_interval=0.6)

    def last_check_began(self, name: str) -> float:
        """Return the Unix time at which the stored health check began, or 0."""
        rows = self.rows.ask(CLUSTER_FACTS, name)
        facts = rows[0]["facts"] if rows else {}
        facts = json.loads(facts) if isinstance(facts, str) else facts
        return facts.get("probed_at", 0)

    def events(self, pk: str) -> list[Any]:
        return self.get(f"/operations/{pk}/events/")["results"]


def is_healthy(cluster: Any) -> bool:
    return cluster["verdict"]["state"] == "healthy"


def ports(count: int = 3) -> dict[str, list[int]]:
    """Return free ports for a cluster, with spare ones after them for new members."""
    # A new member's peer port is PEER_OFFSET above its client port.
    half = max(count + SPARE_PORTS, PEER_OFFSET)
    both = sorted(free_ports(2 * half))
    return {"client_ports": both[:count], "peer_ports": both[half : half + count]}


def etcdctl(line: str, endpoint: str) -> dict[str, str]:
    """Return member names by ID from the real etcdctl, retrying until it succeeds."""
    members = until(lambda: _listed(line, endpoint))
    return {format(member["ID"], "x"): member["name"] for member in members}


def _listed(line: str, endpoint: str) -> list[Any]:
    binary = dependencies.etcd_dir(line) / "etcdctl"
    listed = subprocess.run(
        [binary, f"--endpoints={endpoint}", "member", "list", "-w", "json"],
        env={"ETCDCTL_API": "3"},
        capture_output=True,
        text=True,
        timeout=RESPONSE_SECONDS,
        check=False,
    )
    return [] if listed.returncode else json.loads(listed.stdout)["members"]


def find_member_processes(
    panel: Panel, name: str = "", *, with_temporary: bool = False
) -> list[psutil.Process]:
    """Return the etcd processes in this panel's home, optionally of one cluster.

    The temporary member of a test restore is left out by default, because the panel
    starts one at any time after a snapshot.
    """
    home, own = str(panel.home.path), f"/{name}-" if name else ""
    found = []
    for process in psutil.process_iter(["name", "cmdline"]):
        words = process.info["cmdline"] or []
        if f"--name={restore._NAME}" in words and not with_temporary:
            continue
        line = " ".join(words)
        if process.info["name"] == "etcd" and home in line and own in line:
            found.append(process)
    return found


def find_containers(client: docker.DockerClient, name: str = "") -> list[Any]:
    """Return all containers whose name contains `name`, including stopped ones.

    Containers that other tests remove during the listing are skipped.
    """
    chosen = {"filters": {"name": name}} if name else {}
    return client.containers.list(all=True, ignore_removed=True, **chosen)


def engine_client(which: str = "old") -> docker.DockerClient:
    engine = dependencies.engine(which)
    return docker.DockerClient(engine, version="auto", timeout=RESPONSE_SECONDS)


def unique(prefix: str) -> str:
    return f"{prefix}-{uuid.uuid4().hex[:6]}"


def remove_members(panel: Panel) -> None:
    """Kill any member processes that a failed test left behind."""
    for process in find_member_processes(panel, with_temporary=True):
        with suppress(psutil.NoSuchProcess):
            process.kill()


def remove_containers(prefix: str, which: str = "old") -> None:
    """Remove containers, networks and volumes by name prefix.

    The panel may be removing some of them at the same time.
    """
    client = engine_client(which)
    for container in client.containers.list(all=True, sparse=True):
        names = container.attrs.get("Names") or []
        if any(name.startswith(f"/{prefix}") for name in names):
            with suppress(docker.errors.NotFound):
                container.remove(force=True, v=True)
    for network in client.networks.list():
        if network.name.startswith(prefix):
            with suppress(docker.errors.NotFound):
                network.remove()
    for volume in client.volumes.list():
        if volume.name.startswith(prefix):
            with suppress(docker.errors.NotFound):
                volume.remove(force=True)
    client.close()


def home_of(folder: Path) -> Path:
    return prepared(folder / "var")

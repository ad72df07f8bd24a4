"""Benchmark: creating a Docker cluster versus `docker compose up -d`.

Both are timed until the cluster is healthy. The Compose file has the panel's image,
command lines, aliases and published ports, but not its hardening. The reference polls
with the panel's client every 100 ms, which is finer than a loop around etcdctl.
"""

import contextlib
import time
from collections.abc import Iterator
from typing import Any

import docker

from tests.bench import pairs
from tests.bench.compose import Compose, project
from tests.bench.outcome import Outcome, of_ratios
from tests.bench.panel import running, scratch
from tests.bench.readiness import await_all
from tests.bench.rest import PanelApi
from tests.support import dependencies
from tests.support.environment.offline import REPOSITORY
from tests.support.plain import PLAIN
from tests.support.ports import free_ports

TARGET = 1.0
SIZE = 3
NAMES = [f"etcd{number}" for number in range(1, SIZE + 1)]
HEALTH_SECONDS = 0.1
VERSION = "3.7.4"
IMAGE = f"{REPOSITORY}:v{VERSION}"
TEMPLATE = "template"


def measure(count: int) -> list[Outcome]:
    url = dependencies.engine("old")
    binary = dependencies.compose_binary()
    with (
        engine(url) as client,
        running(DOCKER_HOST=url) as (_, api),
        scratch("compose") as folder,
    ):
        api.usable_host("docker")
        create = Create(api, client)
        compose = Compose(binary, url, folder)
        script = Script(compose, create.template())
        script.run(-1)
        found = pairs.ratios_of(pairs.measure_pairs(count, create.run, script.run))
        versions = f"Engine {client.version()['Version']}, Compose {compose.version()}"
    notes = [
        f"{SIZE} members of etcd {VERSION} on {versions}",
        *(f"{name}: {value * 1000:.0f} ms" for name, value in found["parts"].items()),
    ]
    return [of_ratios("docker", TARGET, found, notes)]


@contextlib.contextmanager
def engine(url: str) -> Iterator[docker.APIClient]:
    client = docker.APIClient(base_url=url)
    try:
        yield client
    finally:
        client.close()


class Create:
    """The panel's side: one REST call, then its event stream to the end."""

    def __init__(self, api: PanelApi, client: docker.APIClient) -> None:
        self.api = api
        self.client = client

    def template(self) -> dict[str, list[str]]:
        """Return command lines to copy; this also warms up workers and engine."""
        for _ in range(2):
            self.api.create(self.body(TEMPLATE))
            found = {
                member: self.seen(TEMPLATE, member)["Config"]["Cmd"] for member in NAMES
            }
            self.api.delete(TEMPLATE)
        return found

    def run(self, number: int) -> pairs.Timed:
        name = f"pair{number}"
        took = self.api.create(self.body(name))
        self.api.delete(name)
        return took, {}

    def seen(self, cluster: str, member: str) -> dict[str, Any]:
        return dict(self.client.inspect_container(f"{cluster}-{member}"))

    def body(self, name: str) -> dict[str, Any]:
        ports = free_ports(2 * SIZE)
        return {
            **PLAIN,
            "name": name,
            "size": SIZE,
            "version": VERSION,
            "hosts": ["docker"],
            "client_ports": ports[:SIZE],
            "peer_ports": ports[SIZE:],
        }


class Script:
    """The reference: Compose, then polling until all members serve."""

    def __init__(self, compose: Compose, commands: dict[str, list[str]]) -> None:
        self.compose = compose
        self.commands = commands

    def run(self, number: int) -> pairs.Timed:
        name, ports = f"compose{number + 1}", free_ports(2 * SIZE)
        self.compose.write(name, project(name, IMAGE, self.commands, ports))
        began = time.monotonic()
        try:
            self.compose.up(name)
            up = time.monotonic() - began
            endpoints = [f"127.0.0.1:{port}" for port in ports[:SIZE]]
            await_all(endpoints, HEALTH_SECONDS)
            took = time.monotonic() - began
        finally:
            self.compose.down(name)
        return took, {"compose up -d": up}

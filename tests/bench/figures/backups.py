"""Benchmark: snapshot and restore of a large database versus etcd's own tools.

One cluster of three processes holds the data. A panel snapshot fetches every member's
hash, streams one member to disk, verifies the checksum and writes a manifest; the
reference is `etcdctl snapshot save` of the same member. A restore in place creates
three data folders with a bumped revision, stops the members, saves a safety snapshot,
starts the members and verifies a write; the reference is `restore_script.py`.
"""

import os
import shutil
import subprocess
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

import psutil

from clusters.etcd.compat import open_client
from tests.bench import members, pairs
from tests.bench.live_cluster import SIZE
from tests.bench.outcome import Outcome, of_ratios
from tests.bench.panel import running
from tests.bench.rest import PanelApi
from tests.bench.restore_script import ScriptedCluster
from tests.support import dependencies
from tests.support.plain import PLAIN
from tests.support.ports import free_ports
from tests.up.panels import Panel

NAME = "data"
PUTS, PUT_BYTES = 300, 1_000_000
# 1.25 is 80% of the tool's speed.
SNAPSHOT_TARGET, RESTORE_TARGET = 1.25, 1.3


def measure(count: int) -> list[Outcome]:
    etcd = dependencies.etcd_dir("3")
    with running(ETCDPANEL_ETCD_DIRS=str(etcd)) as (panel, api):
        api.usable_host("local")
        with filled_cluster(api, etcd.name) as endpoints:
            sides = Sides(panel, api, etcd, endpoints)
            sides.await_verification()
            saved = pairs.measure_pairs(count, sides.saves, sides.saves_by_tool)
            snapshot = sides.newest()  # each restore adds a newer safety snapshot
            restored = pairs.measure_pairs(
                count,
                partial(sides.restores, snapshot),
                partial(sides.restores_by_tool, snapshot),
            )
    what = f"{PUTS * PUT_BYTES // 10**6} MB in {SIZE} members of etcd {etcd.name}"
    return [
        of_ratios("snapshot", SNAPSHOT_TARGET, pairs.ratios_of(saved), [what]),
        of_ratios("restore", RESTORE_TARGET, pairs.ratios_of(restored), [what]),
    ]


@contextmanager
def filled_cluster(api: PanelApi, version: str) -> Iterator[list[str]]:
    """Create a cluster with the test data and yield its endpoints."""
    ports = free_ports(2 * SIZE)
    api.create(
        {
            **PLAIN,
            "name": NAME,
            "size": SIZE,
            "version": version,
            "hosts": ["local"],
            "client_ports": ports[:SIZE],
            "peer_ports": ports[SIZE:],
        }
    )
    client = open_client("127.0.0.1", ports[0], 30.0)
    for number in range(PUTS):
        client.put(f"large-{number}", b"x" * PUT_BYTES)
    client.close()
    yield [f"127.0.0.1:{port}" for port in ports[:SIZE]]
    api.delete(NAME)


class Sides:
    """The two sides to compare: the panel and etcd's tools."""

    def __init__(
        self, panel: Panel, api: PanelApi, etcd: Path, endpoints: list[str]
    ) -> None:
        self.host = panel.home.path / "hosts/local"
        self.aside = panel.home.path / "aside"
        self.aside.mkdir()
        self.api, self.etcd, self.endpoints = api, etcd, endpoints

    def await_verification(self) -> None:
        """Wait for the test restore after the first snapshot, which would skew
        timings.
        """
        self.saves(0)
        ends = time.monotonic() + 60
        while not self.newest()["proven_at"]:
            assert time.monotonic() < ends
            time.sleep(0.2)

    def newest(self) -> dict[str, Any]:
        found: dict[str, Any] = self.api.rest.results(f"/clusters/{NAME}/snapshots/")[0]
        return found

    def saves(self, _number: int) -> pairs.Timed:
        return self.api.timed(f"/clusters/{NAME}/snapshots/", {})[0], {}

    def saves_by_tool(self, number: int) -> pairs.Timed:
        file = self.aside / f"{number}.db"
        address = f"--endpoints={self.endpoints[0]}"
        began = time.monotonic()
        self.run("etcdctl", address, "snapshot", "save", str(file))
        took = time.monotonic() - began
        file.unlink()
        return took, {}

    def restores(self, snapshot: dict[str, Any], _number: int) -> pairs.Timed:
        body = {"in_place": True, "confirm": NAME}
        os.sync()  # as before the script
        return self.api.timed(f"/snapshots/{snapshot['id']}/restore/", body)[0], {}

    def restores_by_tool(self, snapshot: dict[str, Any], number: int) -> pairs.Timed:
        """Restore the same file into a separate cluster with the same data."""
        file = self.host.parent.parent / snapshot["path"]
        folder = self.aside / f"restored-{number}"
        with closing(ScriptedCluster(self.etcd, folder, SIZE)) as cluster:
            cluster.prepare(file)
            began = time.monotonic()
            cluster.restore(file, snapshot["revision"])
            return time.monotonic() - began, {}

    def run(self, program: str, *words: str) -> None:
        subprocess.run(
            [self.etcd / program, *words], check=True, capture_output=True, text=True
        )


def measure_recovery(count: int) -> list[Outcome]:
    """Time from the request to the first write after losing two of three members."""
    etcd = dependencies.etcd_dir("3")
    with running(ETCDPANEL_ETCD_DIRS=str(etcd)) as (panel, api):
        api.usable_host("local")
        took = [
            _time_recovery(panel, api, f"gone{number}", etcd.name)
            for number in range(count)
        ]
    return [
        Outcome(
            figure="recovery of a majority",
            target=15_000.0,
            unit="ms",
            median=pairs.quantile(took, 0.5),
            least=min(took),
            most=max(took),
            count=count,
            notes=["from the request to the first write"],
        )
    ]


def _time_recovery(panel: Panel, api: PanelApi, name: str, version: str) -> float:
    ports = free_ports(2 * SIZE)
    body = {**PLAIN, "name": name, "size": SIZE, "version": version, "hosts": ["local"]}
    own = {"client_ports": ports[:SIZE], "peer_ports": ports[SIZE:]}
    api.create(body | own)
    host = panel.home.path / "hosts/local"
    for member in ("etcd1", "etcd2"):
        argv = members.command_line(host / f"instances/{name}-{member}")
        shutil.rmtree(host / f"volumes/{name}-{member}-data")
        for process in psutil.process_iter(["cmdline"]):
            if process.info["cmdline"] == argv:
                process.kill()
    ends = time.monotonic() + 60
    while (api.rest.get(f"/clusters/{name}/")["next_act"] or {}).get(
        "offer"
    ) != "recover":
        assert time.monotonic() < ends
    request = {"confirm": name, "accept": ["empties_cluster"]}  # it never had keys
    began = time.monotonic()
    api.timed(f"/clusters/{name}/recover/", request)
    client = open_client("127.0.0.1", ports[0], 10.0)
    client.put("again", "there")
    took = time.monotonic() - began
    client.close()
    api.delete(name)
    return took * 1000

"""Benchmark: the CPU time of the whole panel with 50 real clusters under writes.

Each has one member, and gets a write of 3 kB about once a second. The members' own time
does not count. The reference, `bare_checks`, runs meanwhile. CLUSTERS sets the number.
"""

import os
import sqlite3
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager

import psutil

from etcdpanel.home import ROOT
from tests.bench.figures.idle import cpu_seconds, growing
from tests.bench.outcome import Outcome
from tests.bench.panel import running
from tests.bench.rest import PanelApi
from tests.scenarios.panels import remove_members
from tests.support import dependencies
from tests.support.plain import PLAIN
from tests.support.ports import free_ports
from tests.up.panels import Panel

CLUSTERS, VALUE_BYTES = 50, 3000
TARGET_PERCENT = 15.0  # of one core
WARM_UP_SECONDS = WINDOW_SECONDS = 60.0


def measure(_count: int) -> list[Outcome]:
    size, etcd = int(os.environ.get("CLUSTERS") or CLUSTERS), dependencies.etcd_dir("3")
    with running(ETCDPANEL_ETCD_DIRS=str(etcd)) as (panel, api):
        try:
            ports = create_clusters(api, size, etcd.name)
            with growing(ports, VALUE_BYTES), run_reference(ports) as reference:
                time.sleep(WARM_UP_SECONDS)
                outcome = time_window(panel, reference, size)
            states = [row["verdict"]["state"] for row in api.rest.results("/clusters/")]
            assert states == ["healthy"] * size, states
        finally:
            remove_members(panel)
    return [outcome]


def create_clusters(api: PanelApi, size: int, version: str) -> list[int]:
    """Return the client ports."""

    def create(number: int) -> int:
        port, peer_port = free_ports(2)
        body = {
            **PLAIN,
            "name": f"c{number}",
            "size": 1,
            "version": version,
            "hosts": ["local"],
        }
        api.create(body | {"client_ports": [port], "peer_ports": [peer_port]})
        return port

    api.usable_host("local")
    with ThreadPoolExecutor(2) as threads:
        return list(threads.map(create, range(size)))


@contextmanager
def run_reference(ports: list[int]) -> Iterator[psutil.Process]:
    command = [sys.executable, "-m", "tests.bench.bare_checks", *map(str, ports)]
    with subprocess.Popen(command, cwd=ROOT) as process:
        try:
            yield psutil.Process(process.pid)
            assert process.poll() is None, "the reference has failed"
        finally:
            process.kill()


def _count_checks(panel: Panel) -> int:
    """Under writes, each stored check adds the time of a revision."""
    with closing(sqlite3.connect(panel.home.database, timeout=60)) as database:
        return database.execute("SELECT max(id) FROM clusters_revisiontime").fetchone()[
            0
        ]


def time_window(panel: Panel, reference: psutil.Process, size: int) -> Outcome:
    def read() -> dict[str, float]:
        return dict(cpu_seconds(panel), reference=sum(reference.cpu_times()[:2]))

    checks, before, began = _count_checks(panel), read(), time.monotonic()
    time.sleep(WINDOW_SECONDS)
    used = {name: spent - before[name] for name, spent in read().items()}
    seconds = time.monotonic() - began
    interval = size * seconds / (_count_checks(panel) - checks)
    percents = {name: 100 * spent / seconds for name, spent in used.items()}
    theirs = used.pop("reference")
    ours = sum(used.values())
    total = 100 * ours / seconds
    return Outcome(
        figure=f"CPU of the panel, {size} clusters under writes",
        target=TARGET_PERCENT,
        unit="%",
        median=total,
        least=total,
        most=total,
        ours=ours,
        theirs=theirs,
        count=1,
        notes=[
            ", ".join(f"{name} {share:.1f} %" for name, share in percents.items()),
            f"{ours / theirs:.1f} × the reference; a check every {interval:.1f} s",
        ],
        raw=percents,
    )

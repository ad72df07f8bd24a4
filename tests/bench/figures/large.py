"""Benchmark: snapshot, copy, drill and restore of 4 GiB, each beside a script.

The snapshot and the restore have the references of `backups.py`. The copy's reference
encrypts the file with the same library and syncs it. The drill's decrypts that copy,
restores it, starts a member and counts its keys. The panel and the script never hold
their data at the same time, so the run needs about 12 times the size on disk.
The drill and the restore run once. BENCH_LARGE_MB sets the size.
"""

import os
import shutil
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from datetime import datetime
from functools import partial
from pathlib import Path
from typing import Any

import psutil
import pyrage

from clusters.etcd.compat import etcdrpc, open_client
from tests.bench import pairs
from tests.bench.figures.backups import NAME, SNAPSHOT_TARGET, Sides
from tests.bench.figures.connect import restore_and_count
from tests.bench.live_cluster import SIZE
from tests.bench.outcome import Outcome, of_ratios
from tests.bench.panel import running
from tests.bench.rest import PanelApi
from tests.scenarios.panels import ports
from tests.support import dependencies
from tests.support.plain import PLAIN
from tests.up.panels import Panel, until

MB = int(os.environ.get("BENCH_LARGE_MB") or 4295)
COPY_TARGET, DRILL_TARGET, RESTORE_TARGET = 1.2, 2.2, 1.1
# With its key and headers, such a value fills four pages.
_VALUE_BYTES, _KEYS_PER_MB = 16_200, 61
# A member keeps its last 5,000 or more writes in memory, so they must be small.
_KEYS_PER_WRITE, _WRITERS = 6, 8
TIMEOUT = 600.0
_OPTIONS = {"quota_backend_bytes": "8GiB", "snapshot_count": "1000"}
_MAX_PAIRS = 3


def measure(count: int) -> list[Outcome]:
    etcd, count = dependencies.etcd_dir("3"), min(count, _MAX_PAIRS)
    settings = {"ETCDPANEL_ETCD_DIRS": str(etcd), "ETCDPANEL_SNAPSHOTS_GB": "1000"}
    with running(**settings) as (panel, api):
        api.timeout = TIMEOUT
        api.usable_host("local")
        sides = _LargeSides(panel, api, etcd)
        compared = {
            "snapshot": (SNAPSHOT_TARGET, count, sides.saves, sides.saves_by_tool),
            "copy": (COPY_TARGET, count, sides.copies, sides.copies_by_tool),
            "drill": (DRILL_TARGET, 1, sides.drills, sides.drills_by_tool),
            "restore": (
                RESTORE_TARGET,
                1,
                partial(sides.restores, sides.snapshot),
                partial(sides.restores_by_tool, sides.snapshot),
            ),
        }
        outcomes = []
        for figure, (target, *measured) in compared.items():
            ratios = pairs.ratios_of(pairs.measure_pairs(*measured))
            parts = (f"{name} {took:.0f} s" for name, took in ratios["parts"].items())
            notes = [", ".join(parts)] if ratios["parts"] else []
            title = f"{figure} of {sides.snapshot['size'] / 1024**3:.1f} GiB"
            outcomes.append(of_ratios(title, target, ratios, notes))
    return outcomes


class _LargeSides(Sides):
    """Keeps one snapshot, and removes whatever else a measurement has stored."""

    def __init__(self, panel: Panel, api: PanelApi, etcd: Path) -> None:
        placed = ports(SIZE)
        body = {
            **PLAIN,
            "name": NAME,
            "size": SIZE,
            "version": etcd.name,
            "hosts": ["local"],
        }
        api.create(body | placed | {"options": _OPTIONS})
        api.rest.call(
            "PATCH",
            f"/clusters/{NAME}/snapshots/schedule/",
            {"hours": None, "accept": ["less_protection"]},
        )
        endpoints = [f"127.0.0.1:{port}" for port in placed["client_ports"]]
        super().__init__(panel, api, etcd, endpoints)
        _fill(placed["client_ports"][0])
        super().saves(0)
        self.snapshot = self.newest()
        self.file = panel.home.path / self.snapshot["path"]
        self.destination, self.encrypted = self.aside / "nas", self.aside / "copy.age"
        self._root = psutil.Process(panel.process.pid)
        self.identity = pyrage.x25519.Identity.generate()

    def saves(self, number: int) -> pairs.Timed:
        timed = super().saves(number)
        self._remove_other_snapshots()
        return timed

    def copies(self, _number: int) -> pairs.Timed:
        """Time a new destination, with the creation of its key."""
        self._remove_destination()
        self.destination.mkdir()
        body = {"name": "nas", "address": str(self.destination)}
        began = time.monotonic()
        self.api.rest.call("POST", "/destinations/", body | {"passphrase": "p" * 20})
        added = time.monotonic() - began
        self._await_file("*/*.db.age*")
        opened = time.monotonic() - began
        self._await_file("*/*.json.age")
        took = time.monotonic() - began
        # The read-back that follows would slow down the next measurement.
        until(lambda: not self._is_syncing(), TIMEOUT)
        return took, {"test": added, "key": opened - added, "transfer": took - opened}

    def _await_file(self, pattern: str) -> None:
        until(lambda: any(self.destination.glob(pattern)), TIMEOUT, max_interval=0.05)

    def _is_syncing(self) -> bool:
        for process in self._root.children(recursive=True):
            with suppress(psutil.Error):
                if "clusters.engine.backups.sync_process" in process.cmdline():
                    return True
        return False

    def copies_by_tool(self, _number: int) -> pairs.Timed:
        self.encrypted.unlink(missing_ok=True)
        began = time.monotonic()
        with self.file.open("rb") as source, self.encrypted.open("wb") as sink:
            pyrage.encrypt_io(source, sink, [self.identity.to_public()])
            sink.flush()
            os.fsync(sink.fileno())
        return time.monotonic() - began, {}

    def drills(self, _number: int) -> pairs.Timed:
        return self._time_steps(f"/clusters/{NAME}/drill/", {})

    def drills_by_tool(self, _number: int) -> pairs.Timed:
        (folder := self.aside / "drill").mkdir()
        began = time.monotonic()
        with self.encrypted.open("rb") as source, (folder / "db").open("wb") as sink:
            pyrage.decrypt_io(source, sink, [self.identity])
        keys, counted_at = restore_and_count(self.etcd, folder / "db")
        assert keys == self.snapshot["keys"]
        shutil.rmtree(folder)
        return counted_at - began, {}

    def restores(self, snapshot: dict[str, Any], _number: int) -> pairs.Timed:
        self._remove_destination()
        self.encrypted.unlink(missing_ok=True)
        os.sync()
        path = f"/snapshots/{snapshot['id']}/restore/"
        timed = self._time_steps(path, {"in_place": True, "confirm": NAME})
        self._remove_other_snapshots()
        self.api.delete(NAME)  # the script needs the disk space
        return timed

    def _time_steps(self, path: str, body: dict[str, Any]) -> pairs.Timed:
        took, operation = self.api.timed(path, body)
        steps = self.api.rest.get(f"/operations/{operation}/")["steps"]
        parts = {
            step["kind"]: _parse(step["finished_at"]) - _parse(step["started_at"])
            for step in steps
        }
        return took, {kind: seconds for kind, seconds in parts.items() if seconds >= 1}

    def _remove_destination(self) -> None:
        if self.destination.exists():
            self.api.rest.call("DELETE", "/destinations/nas/?confirm=nas")
            shutil.rmtree(self.destination)

    def _remove_other_snapshots(self) -> None:
        """Wait for the snapshot that follows a restore, too."""

        def is_done() -> bool:
            if any(row["operation"] for row in self.api.rest.results("/clusters/")):
                return False
            for row in self.api.rest.results("/snapshots/"):
                if row["id"] != self.snapshot["id"]:
                    self.api.rest.call("DELETE", f"/snapshots/{row['id']}/")
            return list(self.file.parents[1].glob("*/*.db*")) == [self.file]

        until(is_done, TIMEOUT)


def _parse(moment: str) -> float:
    return datetime.fromisoformat(moment).timestamp()


def _fill(port: int) -> None:
    value = os.urandom(_VALUE_BYTES)

    def write(number: int) -> None:
        keys = (b"large/%d/%d" % (number, n) for n in range(_KEYS_PER_WRITE))
        puts = [{"request_put": {"key": key, "value": value}} for key in keys]
        client.kvstub.Txn(etcdrpc.TxnRequest(success=puts))

    with (
        open_client("127.0.0.1", port, TIMEOUT) as client,
        ThreadPoolExecutor(_WRITERS) as threads,
    ):
        list(threads.map(write, range(MB * _KEYS_PER_MB // _KEYS_PER_WRITE)))

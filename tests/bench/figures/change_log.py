"""Benchmarks of continuous backup: writing a snapshot, recording, and a disaster.

BENCH_BASE_MB and BENCH_REVISIONS set the size of the first.
"""

import hashlib
import multiprocessing
import os
import random
import shutil
import statistics
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any

import psutil

from clusters.backups.change_log import CHANGES, ChangeLogFolder, pack_records
from clusters.backups.point_in_time import write_database_at
from clusters.core.backups.change_log import GapReason, Segment, name_log
from clusters.core.backups.restore_window import RestoreWindow
from clusters.etcd.compat import etcdrpc, open_client
from clusters.etcd.snapshots import EtcdSnapshots
from clusters.etcd_files.bbolt import map_file
from tests.bench.outcome import Outcome, of_ratios
from tests.bench.pairs import Pair, quantile, ratios_of
from tests.bench.panel import running, scratch
from tests.bench.rest import TIMEOUT, PanelApi
from tests.scenarios.backups.test_continuous_backup import find_recorders
from tests.support import dependencies
from tests.support.external.external_etcd import ExternalEtcd, running_etcd
from tests.up.panels import Panel, until

BASE_MB = int(os.environ.get("BENCH_BASE_MB") or 500)
REVISIONS = int(os.environ.get("BENCH_REVISIONS") or 200_000)
_VALUE_BYTES, _BATCH, _WRITERS, _WRITE_SECONDS = 700, 1000, 4, 16
_FLAGS = (f"--max-txn-ops={_BATCH}", "--unsafe-no-fsync")


def measure_writing(_count: int) -> list[Outcome]:
    """Replay the revisions into the etcd that has the base, and write the same file."""
    with scratch("change-log") as folder, started_etcd(folder) as (etcd, client):
        keys, snapshots = BASE_MB * 970, EtcdSnapshots(etcd.urls[0][7:])
        for first in range(0, keys, _BATCH):
            puts = [{"request_put": build_put(n)} for n in range(first, first + _BATCH)]
            last = client.kvstub.Txn(etcdrpc.TxnRequest(success=puts)).header.revision
        with (folder / "base.db").open("wb") as file:
            file.writelines(snapshots.copy(lambda: False))
        log, segments, replayed = ChangeLogFolder(folder, "c"), [], 0.0
        for first in range(0, REVISIONS, _BATCH):
            requests = [
                etcdrpc.PutRequest(**build_put(keys + first + n)) for n in range(_BATCH)
            ]
            began = time.monotonic()
            for request in requests:
                client.kvstub.Put(request)
            replayed += time.monotonic() - began
            segments.append(_store_segment(log, requests, last + 1))
            last += _BATCH
        client.compact(last - 1, physical=True)
        with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as process:
            seconds, peak, hash_kv = process.submit(_write, folder, segments).result()
        assert hash_kv == snapshots.hashed(last).hash_kv
        size = (folder / "base.db").stat().st_size / 1e6
    notes = [f"a base of {size:.0f} MB and {REVISIONS:,} revisions"]
    ratio = ratios_of([Pair(ours=seconds, theirs=replayed)])
    return [
        of_ratios("write a snapshot from the change log", 0.2, ratio, notes),
        summarize("memory meanwhile", 300, "MB", [peak]),
    ]


def measure_recording(count: int) -> list[Outcome]:
    cpu, latency, rates = [], [], []
    with (
        scratch("recording") as folder,
        started_etcd(folder) as (etcd, client),
        connected_panel(etcd) as (panel, api),
    ):
        for number in range(count):
            sides = (partial(recording, panel, api), partial(_etcdctl, etcd))
            found = {}
            for side in sides[:: -1 if number % 2 else 1]:
                with side() as process:
                    before = sum(process.cpu_times()[:2])
                    took = _write_at_full_rate(etcd)
                    used = sum(process.cpu_times()[:2]) - before
                found[side] = (used / len(took) * 10_000, quantile(took, 0.99))
                rates.append(len(took) / _WRITE_SECONDS)
                client.compact(client.put("marker", "").header.revision, physical=True)
            ours, theirs = (found[side] for side in sides)
            cpu.append(Pair(ours=ours[0], theirs=theirs[0]))
            latency.append(Pair(ours=ours[1], theirs=theirs[1]))
    notes = [f"{statistics.median(rates):.0f} writes/s; seconds per 10,000 writes"]
    return [
        of_ratios("CPU time of recording", 3, ratios_of(cpu), notes),
        of_ratios("the writer's p99 meanwhile", 1.2, ratios_of(latency), []),
    ]


def measure_disaster(count: int) -> list[Outcome]:
    lost = [_destroy_under_writer() for _ in range(count)]
    return [summarize("writes lost with all members and the panel", 15, "s", lost)]


def _destroy_under_writer() -> float:
    with (
        scratch("disaster") as folder,
        started_etcd(folder, 3) as (etcd, client),
        connected_panel(etcd) as (panel, api),
    ):
        (copies := folder / "copies").mkdir()
        body = {
            "name": "nas",
            "address": str(copies),
            "passphrase": "a long passphrase",
        }
        api.rest.call("POST", "/destinations/", body)
        until(lambda: api.rest.get("/destinations/nas/")["usable"])
        with recording(panel, api, stays=True):
            until(lambda: not api.rest.get("/destinations/nas/")["waiting"])
            acknowledged, end = {}, time.monotonic() + random.uniform(15, 25)
            while time.monotonic() < end:
                revision = client.put("key", "value").header.revision
                acknowledged[revision] = time.monotonic()
                time.sleep(0.01)
            panel.end()
            for member in etcd.members:
                member.kill()
        names = (file.name.removesuffix(".age") for file in copies.glob("*/changes/*"))
        run = RestoreWindow(filter(None, map(Segment.parse, names)), ()).runs[0]
    return acknowledged[revision] - acknowledged[run.last]


@contextmanager
def started_etcd(folder: Path, size: int = 1) -> Iterator[tuple[ExternalEtcd, Any]]:
    line = dependencies.etcd_dir("3").name
    with (
        running_etcd(folder / "etcd", size, line, flags=_FLAGS) as etcd,
        _connect(etcd) as client,
    ):
        yield etcd, client


def _connect(etcd: ExternalEtcd) -> Any:
    return open_client("127.0.0.1", int(etcd.urls[0].split(":")[2]), TIMEOUT)


@contextmanager
def connected_panel(etcd: ExternalEtcd) -> Iterator[tuple[Panel, PanelApi]]:
    with running(ETCDPANEL_ETCD_DIRS=str(dependencies.etcd_dir("3"))) as (panel, api):
        api.usable_host("local")
        api.timed("/external-clusters/", {"name": "busy", **etcd.body})
        snapshots = "/clusters/busy/snapshots/"
        until(lambda: any(row["proven_at"] for row in api.rest.results(snapshots)))
        yield panel, api


@contextmanager
def recording(
    panel: Panel, api: PanelApi, *, stays: bool = False
) -> Iterator[psutil.Process]:
    schedule, window = (
        "/clusters/busy/snapshots/schedule/",
        "/clusters/busy/restore-window/",
    )
    count = len(api.rest.get(window)["ranges"])
    api.rest.call("PATCH", schedule, {"continuous": True})
    until(lambda: len(api.rest.get(window)["ranges"]) > count)
    yield find_recorders(panel)[0]
    if not stays:
        assert len(api.rest.get(window)["ranges"]) == count + 1, "it did not keep up"
        api.rest.call(
            "PATCH", schedule, {"continuous": False, "accept": ["less_protection"]}
        )
        until(lambda: not find_recorders(panel))


@contextmanager
def _etcdctl(etcd: ExternalEtcd) -> Iterator[psutil.Process]:
    program = dependencies.etcd_dir("3") / "etcdctl"
    command = [
        program,
        f"--endpoints={etcd.urls[0]}",
        "watch",
        "--prefix",
        "",
        "-w",
        "json",
    ]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as watch:
        until(lambda: psutil.Process(watch.pid).net_connections())
        yield psutil.Process(watch.pid)
        watch.kill()


def _write_at_full_rate(etcd: ExternalEtcd) -> list[float]:
    """Return the seconds of each put."""

    def write(_number: int) -> list[float]:
        took, end = [], time.monotonic() + _WRITE_SECONDS
        with _connect(etcd) as client:
            while (began := time.monotonic()) < end:
                client.kvstub.Put(etcdrpc.PutRequest(**build_put(len(took) % 1000)))
                took.append(time.monotonic() - began)
        return took

    with ThreadPoolExecutor(_WRITERS) as threads:
        return [one for took in threads.map(write, range(_WRITERS)) for one in took]


def build_put(number: int) -> dict[str, bytes]:
    value = os.urandom(_VALUE_BYTES // 2).hex().encode()
    return {"key": b"/app/" + (b"%08d" % number)[::-1], "value": value}


def _store_segment(log: ChangeLogFolder, requests: list[Any], first: int) -> Segment:
    """Store the messages that a watch would have delivered for these new keys."""
    records = []
    for revision, put in enumerate(requests, first):
        kv = {"key": put.key, "value": put.value, "version": 1}
        kv |= {"create_revision": revision, "mod_revision": revision}
        message = etcdrpc.WatchResponse(events=[{"kv": kv}]).SerializeToString()
        records.append((CHANGES, 0.0, message))
    segment = Segment(name_log(0, "1", GapReason.ENABLED), first, 0, revision, 0, 0)
    with log.staging([pack_records(records)]) as staged:
        log.publish(staged, segment)
    return segment


def _write(folder: Path, segments: list[Segment]) -> tuple[float, float, int]:
    """Do what the step does: check the base, write the file, and copy it."""
    began, changes = (
        time.monotonic(),
        partial(ChangeLogFolder(folder, "c").read_events, segments),
    )
    with (
        (folder / "base.db").open("rb") as base,
        (folder / "new.db").open("w+b") as new,
    ):
        hashlib.file_digest(base, "sha256")
        with map_file(base) as data:
            found = write_database_at(
                data, new, segments[-1].last, lambda: None, changes
            )
        for _ in range(2):  # the stream's checksum, and the folder's
            new.seek(0)
            hashlib.file_digest(new, "sha256")
    with shutil.copyfile(folder / "new.db", folder / "copy.db").open("rb") as copy:
        os.fsync(copy.fileno())
    status = Path("/proc/self/status").read_text()
    peak = int(status.partition("VmHWM:")[2].split()[0]) * 1024 / 1e6
    return time.monotonic() - began, peak, found.hash_kv


def summarize(figure: str, target: float, unit: str, values: list[float]) -> Outcome:
    numbers = {
        "median": statistics.median(values),
        "least": min(values),
        "most": max(values),
    }
    return Outcome(
        figure=figure, target=target, unit=unit, count=len(values), **numbers
    )

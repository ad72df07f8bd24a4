"""Health checks of 1,000 simulated, growing clusters by a real panel on one core.

The panel, its database (SQLite) and its workers are real; members and engines are
those of `simulator`. A tenth of the clusters hang in the second half of the run. The
creates are of real etcd processes. The members' metrics are scraped throughout.
CLUSTERS sets another size. Linux only.
"""

import os
import random
import sqlite3
import statistics
import threading
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from functools import partial
from itertools import pairwise
from pathlib import Path
from typing import Any

import psutil

from clusters.etcd.compat import grpc
from clusters.etcd.http import http_get
from etcdpanel.up.console import print_error
from tests.bench import pairs
from tests.bench.bare_checks import open_channel, prepare_check
from tests.bench.fleet import SIZE, Fleet
from tests.bench.outcome import Outcome, of_ratios
from tests.bench.panel import running, scratch
from tests.bench.rest import PanelApi
from tests.bench.simulator import METRICS_PAGE, Simulator, simulated
from tests.support import dependencies
from tests.support.alerts.webhook_receiver import WebhookReceiver
from tests.support.external.external_etcd import running_etcd
from tests.support.plain import PLAIN
from tests.support.ports import free_ports
from tests.up.panels import Panel, is_monitor, until

CLUSTERS, HOSTS = 1000, 10
TARGET_CPU, TARGET_AGE, TARGET_GROWTH = 2.0, 15.0, 1.2
TARGET_START, TARGET_ALERT = 60.0, 30.0
WINDOW_SECONDS, WINDOWS = 20.0, 3
REFERENCE_CHECKS = 1000

# By cluster name
_Times = dict[str, set[float]]

# Julian days to Unix time
_SEEN = """
    SELECT name, status, (julianday(seen_at) - 2440587.5) * 86400
    FROM clusters_cluster JOIN clusters_observation ON cluster_id = clusters_cluster.id
    WHERE name LIKE 'fleet-%'
"""
_SCRAPED = """
    SELECT name, json_extract(recent, '$.etcd1.sampled_at')
    FROM clusters_cluster JOIN clusters_metricscrape ON cluster_id = clusters_cluster.id
    WHERE name LIKE 'fleet-%' AND json_extract(recent, '$.etcd1.memory') > 0
"""


@dataclass(frozen=True, kw_only=True)
class Phase:
    """The measurements with a fixed number of hung clusters, in seconds."""

    cpu: list[pairs.Pair]
    intervals: list[float]
    oldest: float
    scrape_intervals: list[float]
    creates: list[float]


def measure(count: int) -> list[Outcome]:
    size = int(os.environ.get("CLUSTERS") or CLUSTERS)
    hung = size // 10
    with _bench(size) as bench:
        start = bench.time_start()
        healthy = bench.phase(0, count)
        alerts = bench.time_alerts(count)
        memory = bench.monitor().memory_full_info().pss / 1e6
        troubled = bench.phase(hung, count)
    return [
        _cpu(healthy, f"the monitor takes {memory:.0f} MB PSS with {size} clusters"),
        _slowest(f"health: start until {size} are checked", TARGET_START, [start]),
        _slowest("health: quorum lost to webhook", TARGET_ALERT, alerts),
        _age(f"health: oldest check of {size}", healthy),
        _age(f"health: the same, {hung} hung", troubled),
        _scrapes(f"health: scrape interval of {size}", healthy),
        _scrapes(f"health: the same, {hung} hung", troubled),
        _growth(
            f"health: interval, {hung} hung", troubled.intervals, healthy.intervals
        ),
        _growth(f"health: create, {hung} hung", troubled.creates, healthy.creates),
    ]


def measure_age(count: int) -> list[Outcome]:
    """Run only the first half, without the long waits for alerts and for scrapes."""
    size = int(os.environ.get("CLUSTERS") or CLUSTERS)
    with _bench(size) as bench:
        start = bench.time_start()
        healthy = bench.phase(0, count, awaits_scrapes=False)
    return [
        _cpu(healthy),
        _slowest(f"health: start until {size} are checked", TARGET_START, [start]),
        _age(f"health: oldest check of {size}", healthy),
    ]


def _cpu(phase: Phase, *more_notes: str) -> Outcome:
    cpu = pairs.ratios_of(phase.cpu)
    notes = [
        f"the whole worker: {cpu['ours'] * 1000:.2f} ms for each member check",
        f"the three calls on an open channel: {cpu['theirs'] * 1000:.2f} ms",
    ]
    return of_ratios("health: CPU", TARGET_CPU, cpu, [*notes, *more_notes])


def _slowest(figure: str, target: float, seconds: list[float]) -> Outcome:
    return Outcome(
        figure=figure,
        target=target,
        unit="s",
        median=max(seconds),
        least=min(seconds),
        most=max(seconds),
        count=len(seconds),
    )


def _age(figure: str, phase: Phase) -> Outcome:
    return Outcome(
        figure=figure,
        target=TARGET_AGE,
        unit="s",
        median=phase.oldest,
        least=phase.oldest,
        most=phase.oldest,
        count=len(phase.intervals),
    )


def _scrapes(figure: str, phase: Phase) -> Outcome:
    return Outcome(
        figure=figure,
        target=None,
        unit="s",
        median=statistics.median(phase.scrape_intervals),
        least=min(phase.scrape_intervals),
        most=max(phase.scrape_intervals),
        count=len(phase.scrape_intervals),
    )


def _growth(figure: str, after: list[float], before: list[float]) -> Outcome:
    ours, theirs = statistics.median(after), statistics.median(before)
    return Outcome(
        figure=figure,
        target=TARGET_GROWTH,
        unit="×",
        median=ours / theirs,
        least=min(after) / theirs,
        most=max(after) / theirs,
        low=pairs.interval(after[:200])[0] / pairs.interval(before[:200])[1],
        ours=ours,
        theirs=theirs,
        count=len(after),
    )


def _gaps(times: _Times, names: list[str]) -> list[float]:
    return [b - a for name in names for a, b in pairwise(sorted(times.get(name, ())))]


class Bench:
    """A panel with its simulated fleet."""

    def __init__(
        self, panel: Panel, door: PanelApi, fleet: Fleet, simulator: Simulator
    ) -> None:
        self._panel, self._door = panel, door
        self._fleet, self._simulator = fleet, simulator

    def monitor(self) -> psutil.Process:
        return next(p for p in self._worker() if is_monitor(p))

    def time_start(self) -> float:
        """Return the seconds from the panel's start until every cluster is healthy."""
        self._await_states(0)
        return time.time() - psutil.Process(self._panel.process.pid).create_time()

    def time_alerts(self, count: int) -> list[float]:
        """Return the seconds from each of `count` losses of a quorum to its webhook."""
        seconds = []
        with WebhookReceiver() as receiver:
            channel = {"name": "bench", "url": receiver.url}
            self._door.rest.call("POST", "/channels/", channel)
            for number in random.sample(range(self._fleet.clusters), count):
                name, began = self._fleet.spec(number).name, time.monotonic()
                self._simulator.remove_leader(number)
                until(partial(receiver.alerts, rule="no_quorum", subject=name))
                seconds.append(time.monotonic() - began)
            self._simulator.remove_leader(-1)
            self._door.rest.call("DELETE", "/channels/bench/")
        return seconds

    def _await_states(self, hung: int) -> None:
        expected = self._fleet.clusters
        states = ["healthy"] * (expected - hung) + ["unreachable"] * hung
        until(
            lambda: sorted(row[1] for row in self._observations()) == states,
            600,
            lambda: str({row[1] for row in self._observations()}),
        )

    def phase(self, hung: int, creates: int, *, awaits_scrapes: bool = True) -> Phase:
        self._simulator.hang(hung)
        self._await_states(hung)
        time.sleep(WINDOW_SECONDS)  # the channels open
        others = [self._fleet.spec(n).name for n in range(hung, self._fleet.clusters)]
        with self._sampling() as (seen, scraped):
            cpu = [self._cpu_window() for _ in range(WINDOWS)]
            times = [self._create(f"real-{hung}-{n}") for n in range(creates)]
            if awaits_scrapes:  # until a tenth of the clusters have been scraped again
                until(lambda: len(_gaps(scraped, others)) >= len(others) / 10, 900)
        ended = time.time()
        gaps = {name: _gaps(seen, [name]) for name in seen}
        return Phase(
            cpu=cpu,
            intervals=[gap for name in others for gap in gaps[name]],
            oldest=max(max([*gaps[n], ended - max(seen[n])]) for n in seen),
            scrape_intervals=_gaps(scraped, others),
            creates=times,
        )

    def _observations(self) -> list[tuple[str, str, float]]:
        return self._query(_SEEN)

    def _query(self, statement: str) -> list[Any]:
        with closing(
            sqlite3.connect(self._panel.home.database, timeout=60)
        ) as database:
            return database.execute(statement).fetchall()

    @contextmanager
    def _sampling(self) -> Iterator[tuple[_Times, _Times]]:
        """Collect the times of all checks, and those of all scrapes."""
        seen: _Times = {}
        scraped: _Times = {}
        stop = threading.Event()

        def sample() -> None:
            for name, _, at in self._observations():
                seen.setdefault(name, set()).add(at)
            for name, at in self._query(_SCRAPED):
                scraped[name] = scraped.get(name, set()) | {at}

        def keep_sampling() -> None:
            while not stop.wait(2):
                sample()

        thread = threading.Thread(target=keep_sampling)
        thread.start()
        try:
            yield seen, scraped
        finally:
            stop.set()
            thread.join()
        sample()

    def _worker(self) -> list[psutil.Process]:
        worker = psutil.Process(self._panel.pids()["worker"])
        return [worker, *worker.children()]

    def _cpu_window(self) -> pairs.Pair:
        def read() -> tuple[float, int]:
            used = sum(sum(process.cpu_times()[:4]) for process in self._worker())
            return used, self._simulator.member_checks()

        used, checks = read()
        time.sleep(WINDOW_SECONDS)
        used_after, checks_after = read()
        ours = (used_after - used) / (checks_after - checks)
        pair = pairs.Pair(ours=ours, theirs=self._reference())
        print_error(f"  CPU: {ours * 1000:.2f} ms / {pair.theirs * 1000:.2f} ms")
        return pair

    def _reference(self) -> float:
        """Return the CPU time of Status, Range and MemberList on an open channel."""
        spec = self._fleet.spec(self._fleet.clusters - 1)
        address = f"{spec.bind_address}:{spec.members[0].client_port}"
        with open_channel(address) as channel:
            check = prepare_check(channel)
            grpc.channel_ready_future(channel).result(30)
            began = time.process_time()
            for _ in range(REFERENCE_CHECKS):
                check()
            return (time.process_time() - began) / REFERENCE_CHECKS

    def _create(self, name: str) -> float:
        ports = free_ports(6)
        seconds = self._door.create(
            {
                **PLAIN,
                "name": name,
                "version": dependencies.etcd_dir("3").name,
                "hosts": ["local"],
                "client_ports": ports[:3],
                "peer_ports": ports[3:],
            }
        )
        self._door.delete(name)
        print_error(f"  create: {seconds:.2f} s")
        return seconds


def _record_metrics_page(folder: Path) -> None:
    """Save a real member's page once it has the round trips to both peers."""
    with running_etcd(folder / "etcd", SIZE, dependencies.etcd_dir("3").name) as etcd:

        def read() -> str:
            return http_get(etcd.urls[0].removeprefix("http://"), "/metrics", 30).text

        until(lambda: read().count("round_trip_time_seconds_count") == SIZE - 1)
        (folder / METRICS_PAGE).write_text(read())


@contextmanager
def _bench(size: int) -> Iterator[Bench]:
    with scratch("fleet") as folder:
        _record_metrics_page(folder)
        ports = tuple(free_ports(6))
        fleet = Fleet(clusters=size, hosts=HOSTS, folder=str(folder), ports=ports)
        core, *others = sorted(os.sched_getaffinity(0))

        def prepare(panel: Panel) -> None:
            fleet.seed(panel.environment)
            panel.prefix = ("taskset", "--cpu-list", str(core))

        etcd = str(dependencies.etcd_dir("3"))
        with (
            simulated(fleet, cores=others or [core]) as simulator,
            running(prepare, ETCDPANEL_ETCD_DIRS=etcd) as (panel, door),
        ):
            door.usable_host("local")
            yield Bench(panel, door, fleet, simulator)

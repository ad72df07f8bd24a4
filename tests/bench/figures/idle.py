"""Benchmark: memory and CPU of an idle panel after one create and delete.

Memory is PSS, which divides shared pages among processes, so the sum is the panel's
total. `measure_checks` is what real clusters add to the worker's CPU time while their
databases grow.
"""

import re
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager

import psutil

from clusters.etcd.compat import etcdrpc
from clusters.etcd.http import http_get
from tests.bench.bare_checks import open_channel
from tests.bench.outcome import Outcome
from tests.bench.panel import running
from tests.scenarios.panels import ports as new_ports
from tests.scenarios.panels import remove_members
from tests.support import dependencies
from tests.support.plain import PLAIN
from tests.support.ports import free_ports
from tests.up.panels import Panel, descendants

TARGET_MB = 350.0
# These two are measured figures, which no change may exceed.
TARGET_CHECK_MS, CLUSTERS = 14.0, 8
TARGET_PERCENT = 2.9  # of one core
REST_SECONDS = 60.0
_MB = 1000**2
_READS = re.compile(r'grpc_server_started_total{grpc_method="Range".*} (\d+)')


def measure(_count: int) -> list[Outcome]:
    etcd = dependencies.etcd_dir("3")
    with running(ETCDPANEL_ETCD_DIRS=str(etcd)) as (panel, api):
        api.usable_host("local")
        ports = free_ports(6)
        body = {
            **PLAIN,
            "name": "once",
            "version": etcd.name,
            "hosts": ["local"],
            "client_ports": ports[:3],
            "peer_ports": ports[3:],
        }
        api.create(body)
        api.delete("once")
        before = dict(cpu_seconds(panel))
        time.sleep(REST_SECONDS)
        used = {name: spent - before[name] for name, spent in cpu_seconds(panel)}
        found = dict(_memory(panel))
    total = sum(found.values())
    outcome = Outcome(
        figure="idle",
        target=TARGET_MB,
        unit="MB",
        median=total,
        least=total,
        most=total,
        count=1,
        notes=[f"{name}: {size:.1f} MB" for name, size in found.items()],
        raw=found,
    )
    return [outcome, _outcome_of(used)]


def measure_checks(_count: int) -> list[Outcome]:
    etcd, client_ports = dependencies.etcd_dir("3"), []

    def count_checks() -> int:
        pages = (http_get(f"127.0.0.1:{p}", "/metrics", 30).text for p in client_ports)
        return sum(int(_READS.findall(page)[0]) for page in pages)

    def time_worker() -> tuple[float, int]:
        time.sleep(REST_SECONDS / 3)  # for the first check-up and scrape
        used, checks = dict(cpu_seconds(panel))["worker"], count_checks()
        time.sleep(REST_SECONDS)
        return dict(cpu_seconds(panel))["worker"] - used, count_checks() - checks

    with running(ETCDPANEL_ETCD_DIRS=str(etcd)) as (panel, api):
        try:
            api.usable_host("local")
            idle, _ = time_worker()
            for number in range(CLUSTERS):
                body = {"name": f"c{number}", "version": etcd.name, **new_ports(3)}
                api.create(body | {"hosts": ["local"]})
                client_ports += body["client_ports"]
            with growing(client_ports[::3], 20_000):
                used, checks = time_worker()
        finally:
            remove_members(panel)
    each = 1000 * (used - idle) / checks
    figure = f"CPU above idle per member check, {CLUSTERS} clusters"
    values = {"median": each, "least": each, "most": each, "count": checks}
    return [Outcome(figure=figure, target=TARGET_CHECK_MS, unit="ms", **values)]


@contextmanager
def growing(ports: list[int], size: int) -> Iterator[None]:
    """Write `size` bytes to each cluster every second, so that its database grows."""
    stop, request = threading.Event(), etcdrpc.PutRequest(key=b"k", value=bytes(size))

    def write() -> None:
        with ExitStack() as stack:
            channels = [open_channel(f"127.0.0.1:{port}") for port in ports]
            stubs = [etcdrpc.KVStub(stack.enter_context(one)) for one in channels]
            while not stop.wait(1):
                for stub in stubs:
                    stub.Put(request, timeout=30)

    with ThreadPoolExecutor(1) as thread:
        writer = thread.submit(write)
        try:
            yield
        finally:
            stop.set()
            writer.result()


def _outcome_of(used: dict[str, float]) -> Outcome:
    percents = {name: 100 * spent / REST_SECONDS for name, spent in used.items()}
    total = sum(percents.values())
    return Outcome(
        figure="idle: processor",
        target=TARGET_PERCENT,
        unit="%",
        median=total,
        least=total,
        most=total,
        count=1,
        notes=[f"{name}: {share:.1f} %" for name, share in percents.items()],
        raw=percents,
    )


def cpu_seconds(panel: Panel) -> Iterator[tuple[str, float]]:
    """Yield each process's CPU seconds so far, including its children but not etcd.

    Children that have exited count too: an idle worker replaces its pool process.
    """
    yield "launcher", sum(psutil.Process(panel.process.pid).cpu_times()[:2])
    for name, pid in panel.pids().items():
        process = psutil.Process(pid)
        family = [process, *descendants(pid)]
        yield name, sum(sum(p.cpu_times()[:4]) for p in family if p.name() != "etcd")


def _memory(panel: Panel) -> Iterator[tuple[str, float]]:
    """Yield the PSS in MB of the launcher, its processes and their children."""
    assert panel.process is not None
    parents = {"parent": panel.process.pid, **panel.pids()}
    for name, pid in parents.items():
        process = psutil.Process(pid)
        yield name, process.memory_full_info().pss / _MB
        children = [] if name == "parent" else descendants(pid)
        for number, child in enumerate(children, 1):
            yield f"{name}, child {number}", child.memory_full_info().pss / _MB

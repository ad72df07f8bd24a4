"""Page times with 10,000 clusters against 100, each from a real web process.

Both databases have the same 100 hosts. No worker runs. CLUSTERS sets another size.
"""

import os
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from http.client import HTTPConnection

from etcdpanel.home import ROOT
from tests.bench import pairs
from tests.bench.fleet import Fleet
from tests.bench.outcome import Outcome, of_ratios
from tests.bench.panel import scratch
from tests.ports import free_port
from tests.up.panels import Panel, until

TARGET = 1.2
FEW, MANY, HOSTS = 100, 10_000, 100
PAGES = {"list": "/", "cluster": "/clusters/fleet-50/", "create": "/clusters/new/"}
REQUESTS = 7  # for each side of a pair

Get = Callable[[str], float]


def measure(count: int) -> list[Outcome]:
    many = int(os.environ.get("CLUSTERS") or MANY)
    with _web(many) as large, _web(FEW) as small:
        return [
            of_ratios(
                f"pages: {name}",
                TARGET,
                pairs.ratios_of(_compare(count, path, large, small)),
                [f"{many} clusters against {FEW}"],
            )
            for name, path in PAGES.items()
        ]


def _compare(count: int, path: str, large: Get, small: Get) -> list[pairs.Pair]:
    def timed(get: Get) -> pairs.Timed:
        return statistics.median(get(path) for _ in range(REQUESTS)), {}

    timed(large), timed(small)  # compiles the templates
    return pairs.measure_pairs(count, lambda _: timed(large), lambda _: timed(small))


@contextmanager
def _web(clusters: int) -> Iterator[Get]:
    with scratch("pages") as folder:
        panel = Panel(folder / "var", free_port())
        fleet = Fleet(clusters=clusters, hosts=HOSTS, folder=str(folder))
        cookie = {"Cookie": f"sessionid={fleet.seed(panel.environment)}"}

        def get(path: str) -> float:
            with closing(HTTPConnection("127.0.0.1", panel.port, timeout=120)) as wire:
                began = time.perf_counter()
                wire.request("GET", path, headers=cookie)
                response = wire.getresponse()
                response.read()
                assert response.status == 200, (path, response.status)
                return time.perf_counter() - began

        def is_up() -> bool:
            with suppress(ConnectionError):
                return bool(get("/healthz"))
            return False

        command = [sys.executable, "-m", "uvicorn", "etcdpanel.asgi:application"]
        command += ["--port", str(panel.port), "--lifespan", "off", "--ws", "none"]
        command += ["--log-level", "warning"]
        with subprocess.Popen(command, cwd=ROOT, env=panel.environment) as web:
            try:
                until(is_up)
                yield get
            finally:
                web.terminate()

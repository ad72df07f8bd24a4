"""Benchmark: `etcdpanel repair` of a cluster that has lost two of its three machines.

The time is that of the whole command, which the cluster's ID confirms.
"""

import statistics
import time
from collections.abc import Sequence

from tests.bench.outcome import Outcome
from tests.bench.panel import scratch
from tests.clients.installed_etcd import InstalledEtcd
from tests.engine.repair.repair_runs import Operator
from tests.machines.private import start_machines

SECONDS, LINES, _MAX_RUNS = 30, 40, 3


def measure(count: int) -> list[Outcome]:
    seconds, lines = [], []
    with scratch("repair") as folder, start_machines("systemd", 3) as machines:
        etcd = InstalledEtcd(machines, "debian", "3.6", folder)
        operator = Operator(etcd, machines, folder)
        for run in range(min(count, _MAX_RUNS)):
            operator.write(f"/{run}/", 20)
            operator.reinstall(*etcd.members[1:])
            confirm, plan = operator.ask(etcd.members)
            began = time.monotonic()
            operator.run(etcd.members, confirm)
            seconds.append(time.monotonic() - began)
            lines.append(len(plan.splitlines()))
            operator.assert_nothing_lost()
    return [
        _outcome("repair, two of three lost", SECONDS, "s", seconds),
        _outcome("lines before the question", LINES, "lines", lines),
    ]


def _outcome(figure: str, target: int, unit: str, values: Sequence[float]) -> Outcome:
    return Outcome(
        figure=figure,
        target=target,
        unit=unit,
        median=statistics.median(values),
        least=min(values),
        most=max(values),
        count=len(values),
    )

"""Benchmark: `etcdpanel repair` of a cluster that has lost two of its three machines.

The time is that of the whole command, which the cluster's ID confirms.
"""

import statistics
import time
from itertools import count as count_up
from pathlib import Path

from tests.bench import baseline, pairs
from tests.bench.outcome import Outcome
from tests.bench.panel import scratch
from tests.clients.installed_etcd import InstalledEtcd
from tests.engine.repair.repair_runs import Operator
from tests.machines.private import start_machines

TARGET, LINES = 0.8, 40


def measure(count: int) -> list[Outcome]:
    runs = count_up()
    with scratch("repair") as folder, start_machines("systemd", 3) as machines:
        etcd = InstalledEtcd(machines, "debian", "3.6", folder)
        operator = Operator(etcd, machines, folder)

        def repair(checkout: Path) -> pairs.Timed:
            operator.checkout = checkout
            operator.write(f"/{next(runs)}/", 20)
            operator.reinstall(*etcd.members[1:])
            confirm, plan = operator.ask(etcd.members)
            began = time.monotonic()
            operator.run(etcd.members, confirm)
            took = time.monotonic() - began
            operator.assert_nothing_lost()
            return took, {"lines": len(plan.splitlines())}

        found = baseline.measure_pairs(count, repair)
    lines = [pair.parts["lines"] for pair in found]
    return [
        baseline.judge("repair, two of three lost", TARGET, found),
        Outcome(
            figure="lines before the question",
            target=LINES,
            unit="lines",
            median=statistics.median(lines),
            least=min(lines),
            most=max(lines),
            count=len(lines),
        ),
    ]

"""The CPU time and the storage that one member's metrics take.

The panel has a single cluster of three real members, so they alone share the cost of
the queries that claim and load it. The reference is a full parse of a member's page by
prometheus_client.
"""

import json
import subprocess
import sys
from typing import Any

from etcdpanel.home import ROOT
from tests import dependencies
from tests.bench import pairs
from tests.bench.creates import TimedCreates
from tests.bench.outcome import Outcome
from tests.bench.panel import running
from tests.scenarios.panels import remove_members

TARGET_MILLISECONDS = 5.0


def measure(count: int) -> list[Outcome]:
    plain, secure = _run(count, has_tls=False), _run(count, has_tls=True)
    kilobytes = (plain["history"] + plain["state"]) / 1000
    storage = Outcome(
        figure="metrics: storage per member",
        target=None,
        unit="kB",
        median=kilobytes,
        least=kilobytes,
        most=kilobytes,
        count=1,
        notes=[f"{plain['history']} B of history, {plain['state']} B of scrape state"],
    )
    return [
        _cpu("metrics: CPU per member", TARGET_MILLISECONDS, plain),
        _cpu("metrics: the same with TLS", None, secure),
        storage,
    ]


def _run(count: int, *, has_tls: bool) -> dict[str, Any]:
    """Create the cluster, stop the panel, and time its code."""
    etcd = dependencies.etcd_dir("3")
    with running(ETCDPANEL_ETCD_DIRS=str(etcd)) as (panel, api):
        api.usable_host("local")
        try:
            api.create(
                TimedCreates(api, "local", etcd.name).body("a") | {"tls": has_tls}
            )
            panel.process.terminate()
            panel.process.wait()
            output = subprocess.check_output(
                [sys.executable, "-m", "tests.bench.scrape_timing", str(count)],
                cwd=ROOT,
                env=panel.environment
                | {"DJANGO_SETTINGS_MODULE": "etcdpanel.settings"},
            )
        finally:
            remove_members(panel)
    return json.loads(output)


def _cpu(figure: str, target: float | None, found: dict[str, Any]) -> Outcome:
    cpu = found["cpu"]
    times = [1000 * pair["ours"] for pair in cpu["pairs"]]
    return Outcome(
        figure=figure,
        target=target,
        unit="ms",
        median=1000 * cpu["ours"],
        least=min(times),
        most=max(times),
        low=pairs.interval(times)[0],
        count=len(times),
        notes=[
            f"a full parse by prometheus_client: {1000 * cpu['theirs']:.1f} ms",
            f"the page has {found['page'] // 1000} kB",
        ],
        raw=found,
    )

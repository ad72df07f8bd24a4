"""Benchmark: from the loss of a quorum to the webhook, with the default rules.

The panel runs ten clusters of three processes. Two members of one cluster are killed or
frozen at a random time between two health checks. Automatic repair is paused, since it
would restart killed members before the alert fires. BENCH_ALERT_CLUSTERS sets the
number of clusters.
"""

import os
import random
import signal
import statistics
import time
from contextlib import suppress

import psutil

from tests.bench.live_cluster import SIZE
from tests.bench.outcome import Outcome
from tests.bench.panel import running
from tests.bench.rest import PanelApi
from tests.scenarios.panels import find_member_processes, ports, remove_members
from tests.support import dependencies
from tests.support.alerts.webhook_receiver import WebhookReceiver
from tests.support.plain import PLAIN
from tests.up.panels import Panel, until

CLUSTERS = int(os.environ.get("BENCH_ALERT_CLUSTERS") or 10)
TARGET_SECONDS = 20
FAULTS = {"killed": signal.SIGKILL, "frozen": signal.SIGSTOP}
_CHECK_SECONDS = 5


def measure(count: int) -> list[Outcome]:
    binaries = dependencies.etcd_dir("3")
    found: dict[str, list[float]] = {fault: [] for fault in FAULTS}
    with (
        WebhookReceiver() as receiver,
        running(ETCDPANEL_ETCD_DIRS=str(binaries)) as (panel, api),
    ):
        try:
            api.usable_host("local")
            api.rest.call("POST", "/channels/", {"name": "bench", "url": receiver.url})
            names = [_create(api, n, binaries.name) for n in range(CLUSTERS)]
            for number, fault in enumerate([*FAULTS] * count):
                name = names[number % CLUSTERS]
                found[fault].append(_time_alert(panel, api, receiver, name, fault))
        finally:
            remove_members(panel)
    note = f"{CLUSTERS} clusters of etcd {binaries.name}"
    return [_outcome(fault, seconds, note) for fault, seconds in found.items()]


def _create(api: PanelApi, number: int, version: str) -> str:
    name = f"alert{number}"
    body = {**PLAIN, "name": name, "size": SIZE, "version": version, "hosts": ["local"]}
    api.create(body | ports(SIZE))
    return name


def _time_alert(
    panel: Panel, api: PanelApi, receiver: WebhookReceiver, name: str, fault: str
) -> float:
    """Return the seconds from the fault to the webhook, and repair the cluster."""
    path = f"/clusters/{name}/"
    _await_quiet(api, path)
    api.rest.call("PATCH", path, {"hands_off": True})
    time.sleep(random.uniform(0, _CHECK_SECONDS))
    members = random.sample(find_member_processes(panel, name), SIZE // 2 + 1)
    earlier, began = len(receiver.requests), time.monotonic()
    for member in members:
        member.send_signal(FAULTS[fault])
    received_at = until(lambda: _received_at(receiver, earlier, name))
    for member in members:
        with suppress(psutil.NoSuchProcess):
            member.resume()
    api.rest.call("PATCH", path, {"hands_off": False})
    _await_quiet(api, path)
    return received_at - began


def _received_at(receiver: WebhookReceiver, earlier: int, name: str) -> float | None:
    for request in receiver.requests[earlier:]:
        for alert in request.json["alerts"]:
            is_own = (alert["rule"], alert["subject"]) == ("no_quorum", name)
            if is_own and alert["status"] == "firing":
                return request.received_at
    return None


def _await_quiet(api: PanelApi, path: str) -> None:
    def is_quiet() -> bool:
        cluster = api.rest.get(path)
        is_idle = cluster["verdict"]["state"] == "healthy" and not cluster["operation"]
        return is_idle and not api.rest.get("/alerts/?state=firing")["results"]

    until(is_quiet, 300, lambda: api.rest.get("/alerts/"), max_interval=1.0)


def _outcome(fault: str, seconds: list[float], note: str) -> Outcome:
    return Outcome(
        figure=f"quorum lost to webhook, members {fault}, slowest",
        target=TARGET_SECONDS,
        unit="s",
        median=max(seconds),
        least=min(seconds),
        most=max(seconds),
        count=len(seconds),
        notes=[f"{note}; median {statistics.median(seconds):.1f} s"],
        raw={"seconds": seconds},
    )

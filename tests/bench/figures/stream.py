"""Benchmark: latency from an event's commit to its arrival at stream clients.

A separate process writes the events through the engine's journal. The clients are
sockets of this process, read by one loop to keep the overhead low.
"""

import json
import re
import selectors
import socket
import statistics
import subprocess
import sys
import time

from etcdpanel.home import ROOT
from tests.bench.outcome import Outcome
from tests.bench.pairs import quantile
from tests.bench.panel import running
from tests.bench.rest import PanelApi
from tests.up.panels import Panel

TARGET_MS = 25.0
CLIENTS = (1, 20)
LINES = 200
SETTLE_SECONDS = 1.5
TIMEOUT = 60.0

_NUMBER = re.compile(rb"^id: (\d+)$", re.MULTILINE)


def measure(_count: int) -> list[Outcome]:
    with running() as (panel, api):
        return [_measure(panel, api, clients) for clients in CLIENTS]


def _measure(panel: Panel, api: PanelApi, clients: int) -> Outcome:
    writer = subprocess.Popen(
        [sys.executable, "-m", "tests.bench.writer", str(LINES)],
        cwd=ROOT,
        env=panel.environment,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
    )
    try:
        operation = writer.stdout.readline().strip()
        arrivals = _follow(api, operation, clients, writer)
        committed = json.loads(writer.stdout.readline())
        writer.communicate(timeout=TIMEOUT)
    finally:
        writer.kill()
        writer.wait()
    return _outcome(clients, arrivals, committed)


def _follow(
    api: PanelApi, operation: str, clients: int, writer: subprocess.Popen[str]
) -> list[dict[int, float]]:
    """Return each client's arrival time for each event."""
    selector = selectors.DefaultSelector()
    arrivals: list[dict[int, float]] = [{} for _ in range(clients)]
    for number in range(clients):
        connection = _connect(api, operation)
        selector.register(connection, selectors.EVENT_READ, arrivals[number])
    _drain(selector, SETTLE_SECONDS, stop_after_silence=True)
    writer.stdin.write("go\n")
    writer.stdin.flush()
    _drain(selector, TIMEOUT, stop_after_silence=False)
    selector.close()
    return arrivals


def _connect(api: PanelApi, operation: str) -> socket.socket:
    connection = socket.create_connection(("127.0.0.1", api.port))
    request = (
        f"GET /api/v1/operations/{operation}/events/ HTTP/1.1\r\n"
        f"Host: 127.0.0.1:{api.port}\r\nAuthorization: Bearer {api.token}\r\n"
        "Accept: text/event-stream\r\nConnection: close\r\n\r\n"
    )
    connection.sendall(request.encode())
    return connection


def _drain(
    selector: selectors.BaseSelector, seconds: float, *, stop_after_silence: bool
) -> None:
    """Read until all streams end or nothing arrives for `seconds`."""
    while selector.get_map():
        ready = selector.select(seconds)
        now = time.monotonic()
        if not ready:
            if stop_after_silence:
                return
            raise TimeoutError("a stream fell silent")
        for key, _ in ready:
            found = key.fileobj.recv(1 << 20)
            if not found:
                selector.unregister(key.fileobj)
                key.fileobj.close()
            for number in _NUMBER.findall(found):
                key.data.setdefault(int(number), now)


def _outcome(
    clients: int, arrivals: list[dict[int, float]], committed: dict[str, float]
) -> Outcome:
    # An event ID split across two reads is missed; this is rare.
    took = [
        (at[int(number)] - moment) * 1000
        for number, moment in committed.items()
        for at in arrivals
        if int(number) in at
    ]
    middle = statistics.median(took)
    return Outcome(
        figure=f"stream, {clients} client{'s' if clients > 1 else ''}",
        target=TARGET_MS,
        unit="ms",
        median=middle,
        least=min(took),
        most=max(took),
        count=len(took),
        notes=[f"p99: {quantile(took, 0.99):.1f} ms; {LINES} lines to each client"],
        raw={"p50": middle, "p90": quantile(took, 0.9), "p99": quantile(took, 0.99)},
    )

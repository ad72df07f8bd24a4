"""Benchmark: the write pause of a migration versus etcd's own tools.

The source and the target have one member each. The panel's pause lasts from the request
to cut over until the target accepts a write; its proof ends later. The reference saves
a snapshot, restores it and starts a member, and ends with the same write. A rehearsal
precedes each cut-over, and its error is relative to the end of that proof.
BENCH_CONNECT_MB sets the amount of data.
"""

import shutil
import subprocess
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from functools import partial
from pathlib import Path

from clusters.core.health.status import POLL_SECONDS
from clusters.etcd.compat import etcdrpc, grpc, open_client
from tests.bench import pairs
from tests.bench.figures.connect import MEGABYTES, fill, follow_next
from tests.bench.outcome import Outcome, of_ratios
from tests.bench.panel import running, scratch
from tests.bench.rest import TIMEOUT, PanelApi
from tests.bench.tools import run_tool
from tests.support import dependencies
from tests.support.external.external_etcd import ExternalEtcd, running_etcd
from tests.support.plain import PLAIN
from tests.support.ports import free_ports
from tests.up.panels import until

PAUSE_TARGET, ERROR_TARGET = 1.2, 50.0
_CALL_SECONDS = 5.0
_PROVEN = "until the proof ends"


def measure(count: int) -> list[Outcome]:
    binaries = dependencies.etcd_dir("3")
    with (
        scratch("migration") as folder,
        running_etcd(folder / "etcd", 1, binaries.name) as etcd,
        running(ETCDPANEL_ETCD_DIRS=str(binaries)) as (_, api),
    ):
        api.usable_host("local")
        fill(etcd)
        found = pairs.measure_pairs(
            count,
            lambda number: _by_panel(api, etcd, f"old{number}", f"new{number}"),
            lambda number: _by_script(binaries, etcd, folder / f"script{number}"),
        )
    ratios = pairs.ratios_of(found)
    notes = [
        f"{MEGABYTES} MB in one member of etcd {binaries.name}",
        ", ".join(f"{name} {took:.2f} s" for name, took in ratios["parts"].items()),
    ]
    pause = of_ratios("write pause of a migration", PAUSE_TARGET, ratios, notes)
    return [pause, _prediction_error(found)]


def _prediction_error(found: list[pairs.Pair]) -> Outcome:
    errors = [
        100 * abs(pair.parts["predicted"] / pair.parts[_PROVEN] - 1) for pair in found
    ]
    return Outcome(
        figure="error of the predicted pause",
        target=ERROR_TARGET,
        unit="%",
        median=pairs.quantile(errors, 0.5),
        least=min(errors),
        most=max(errors),
        low=pairs.interval(errors)[0],
        count=len(errors),
    )


def _by_panel(
    api: PanelApi, etcd: ExternalEtcd, source: str, target: str
) -> pairs.Timed:
    path = f"/clusters/{source}/migration/"
    api.timed("/external-clusters/", {"name": source, **etcd.body})
    follow_next(api, source, "prove")
    port, peer_port = free_ports(2)
    body = {
        **PLAIN,
        "name": target,
        "size": 1,
        "version": etcd.line,
        "hosts": ["local"],
    }
    api.create(body | {"client_ports": [port], "peer_ports": [peer_port]})
    _await_idle(api)
    api.timed(f"{path}rehearsal/", {"to": target})
    predicted = api.rest.get(path)["rehearsal"]["pause_seconds"]
    _await_idle(api)

    with ThreadPoolExecutor(1) as thread:
        began = time.monotonic()
        request = {"to": target, "confirm": target}
        cut_over = thread.submit(api.timed, f"{path}cut-over/", request)
        _write_to_copy(port, lambda: cut_over.done() and cut_over.result())
        took = time.monotonic() - began
        proven, _ = cut_over.result()
    assert api.rest.get(path)["proof"]["keys"] == MEGABYTES

    for name in (source, target):
        _await_idle(api)
        api.delete(name)
    for snapshot in api.rest.results("/snapshots/"):
        api.rest.call("DELETE", f"/snapshots/{snapshot['id']}/")
    return took, {"predicted": predicted, _PROVEN: proven}


def _await_idle(api: PanelApi) -> None:
    """Wait for the backups that the panel makes unasked, which would skew timings."""
    until(lambda: all(row["finished_at"] for row in api.rest.results("/operations/")))


def _write_to_copy(port: int, check: Callable[[], object] = bool) -> None:
    """Write once the member has the source's keys; `check` raises if it never will."""
    ends = time.monotonic() + TIMEOUT
    count = etcdrpc.RangeRequest(key=b"large-0", count_only=True)
    put = etcdrpc.PutRequest(key=b"moved", value=b"yes")
    while time.monotonic() < ends:
        # A new channel each time, because gRPC backs off after a refused connection.
        client = open_client("127.0.0.1", port, _CALL_SECONDS)
        with closing(client), suppress(grpc.RpcError):
            if client.kvstub.Range(count, timeout=_CALL_SECONDS).count:
                client.kvstub.Put(put, timeout=_CALL_SECONDS)
                return
        check()
        time.sleep(POLL_SECONDS)
    raise TimeoutError(f"no copy accepts a write on port {port}")


def _by_script(binaries: Path, etcd: ExternalEtcd, folder: Path) -> pairs.Timed:
    run = partial(run_tool, binaries)
    folder.mkdir()
    file, data = str(folder / "snapshot.db"), f"--data-dir={folder}/data"
    port, peer_port = free_ports(2)
    command = [
        *(str(binaries / "etcd"), data),
        f"--listen-peer-urls=http://127.0.0.1:{peer_port}",
        f"--listen-client-urls=http://127.0.0.1:{port}",
        f"--advertise-client-urls=http://127.0.0.1:{port}",
    ]
    began = time.monotonic()
    run("etcdctl", f"--endpoints={etcd.urls[0]}", "snapshot", "save", file)
    saved = time.monotonic() - began
    run("etcdutl", "snapshot", "restore", file, data)
    with subprocess.Popen(command, stderr=subprocess.DEVNULL) as member:
        try:
            _write_to_copy(port)
            took = time.monotonic() - began
        finally:
            member.kill()
    shutil.rmtree(folder)
    return took, {"save": saved, "restore and start": took - saved}

"""A real panel with failpoints that tests can trigger, and checks on its state."""

import json
import os
import signal
import subprocess
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import psutil
import psycopg

from etcdpanel.home import ROOT
from tests.scenarios.panels import (
    PASSWORD,
    PanelClient,
    find_member_processes,
    home_of,
    ports,
    remove_members,
)
from tests.support import dependencies
from tests.support.environment.prepared import put_postgres_tables
from tests.support.plain import PLAIN
from tests.support.ports import free_port
from tests.up.panels import Panel, alive, is_monitor, until

LINE = "3.7"
# Enough for a machine that is overloaded fourfold.
TIMEOUT = 120.0


class BreakablePanel(PanelClient):
    """A panel with failpoints and access to its database and processes."""

    def __init__(self, panel: Panel, folder: Path) -> None:
        self.folder = folder
        self.others: list[subprocess.Popen[bytes]] = []
        super().__init__(panel)

    # Requests

    def ask_for(
        self, name: str, size: int = 1, key: str = "", port: int = 0, **wanted: Any
    ) -> tuple[int, Any, Any]:
        """POST a create, omitting None fields; return status, body and headers."""
        body = {
            **PLAIN,
            "name": name,
            "size": size,
            "bootstrap": "static",
            "hosts": ["local"],
            "version": dependencies.etcd_dir(LINE).name,
        }
        request = urllib.request.Request(
            f"http://127.0.0.1:{port or self.panel.port}/api/v1/clusters/",
            method="POST",
            data=json.dumps(_given(body | ports(size) | wanted)).encode(),
            headers={
                "Authorization": f"Bearer {self.token}",
                "Content-Type": "application/json",
                **({"Idempotency-Key": key} if key else {}),
            },
        )
        try:
            with urllib.request.urlopen(request, timeout=60) as reply:
                return reply.status, json.loads(reply.read()), reply.headers
        except urllib.error.HTTPError as error:
            return error.code, json.loads(error.read()), error.headers

    def begin(self, name: str, size: int = 1, **wanted: Any) -> str:
        status, answer, _ = self.ask_for(name, size, **wanted)
        assert status == 202, answer
        return str(answer["operation"])

    def begin_timed(self, name: str) -> tuple[str, float]:
        began = time.monotonic()
        operation = self.begin(name)
        return operation, time.monotonic() - began

    # Failpoints

    def break_at(self, failpoint: str) -> None:
        (self.folder / failpoint).touch()

    def await_failpoint(self, failpoint: str) -> None:
        until(lambda: not (self.folder / failpoint).exists(), TIMEOUT)

    def hold_at(self, failpoint: str, operation: str) -> int:
        """Wait until a worker hangs at the failpoint and return its PID."""

        def came() -> bool:
            row = self.rows.operation(operation)
            assert not row["finished_at"], row
            return not (self.folder / failpoint).exists()

        until(came, TIMEOUT, explain=lambda: self.rows.all_of(operation))
        return until(lambda: self.holder(operation))

    def let_go(self, failpoint: str) -> None:
        """Release the worker that hangs, or is about to hang, at the failpoint."""
        os.close(until(lambda: self._gate(failpoint), TIMEOUT))

    def _gate(self, failpoint: str) -> int | None:
        try:
            return os.open(self.fifo(failpoint), os.O_WRONLY | os.O_NONBLOCK)
        except OSError:  # no reader yet
            return None

    def fifo(self, failpoint: str) -> Path:
        return self.folder / f"{failpoint}.fifo"

    # Waiting

    def ended(self, pk: str, seconds: float = 2 * TIMEOUT) -> Any:
        return super().ended(pk, seconds)

    def succeeded(self, pk: str, seconds: float = 2 * TIMEOUT) -> Any:
        return super().succeeded(pk, seconds)

    # Processes

    def holder(self, operation: str) -> int:
        """Return the PID of the pool process that owns the operation, or 0."""
        owner = self.rows.operation(operation)["owner"]
        return int(owner.split("|")[2]) if owner else 0

    def pool(self, worker: int = 0) -> list[psutil.Process]:
        """Return the pool processes of the panel's worker or of another one."""
        return [
            c
            for c in self.children(worker)
            if not is_substitute(c) and not is_monitor(c)
        ]

    def monitors(self) -> list[int]:
        """Return the PIDs of the worker's health monitors; normally there is one."""
        return [child.pid for child in self.children() if is_monitor(child)]

    def substitutes(self) -> list[int]:
        """Return the PIDs of fallback reconcilers, which each live for a minute."""
        return [child.pid for child in self.children() if is_substitute(child)]

    def children(self, worker: int = 0) -> list[psutil.Process]:
        """Return the live children of the panel's worker or of another one."""
        with suppress(psutil.NoSuchProcess):
            parent = psutil.Process(worker or self.panel.pids().get("worker", 0))
            return [child for child in parent.children() if alive(child.pid)]
        return []

    def is_worker_ready(self, but: int = 0) -> bool:
        """Return whether a worker other than `but` is running with its children."""
        is_other = self.panel.pids().get("worker") not in {None, but}
        return is_other and bool(self.monitors() and self.pool())

    def start_another(self, *command: str, **variables: str) -> subprocess.Popen[bytes]:
        """Start an extra process for this panel in its own session."""
        number = len(self.others)
        with (self.folder / f"another-{number}.log").open("ab") as log:
            process = subprocess.Popen(
                [sys.executable, *command],
                env={**self.panel.environment, **variables},
                cwd=ROOT,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
        self.others.append(process)
        return process

    def heal(self) -> None:
        """Disarm all failpoints and kill the extra processes."""
        self.end_others()
        for file in self.folder.iterdir():
            if file.suffix != ".fifo":
                file.unlink(missing_ok=True)

    def end_others(self) -> None:
        for process in self.others:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        self.others.clear()

    # Inspection

    def etcds(self, name: str = "") -> dict[int, float]:
        """Return {PID: start time} of the running members of one or all clusters."""
        found = {}
        for process in find_member_processes(self.panel, name):
            with suppress(psutil.NoSuchProcess):
                found[process.pid] = process.create_time()
        return found

    def folders(self, name: str) -> dict[str, list[str]]:
        """Return a cluster's instance and volume folders on the host."""
        host_dir = self.panel.home.path / "hosts/local"
        return {
            kind: sorted(path.name for path in (host_dir / kind).glob(f"{name}-*"))
            for kind in ("instances", "volumes")
        }

    def begun(self, operation: str, failpoint: str) -> int:
        """Return how often the failpoint's step was started; a takeover adds one.

        Between steps, an operation may be preempted and claimed again.
        """
        kind = failpoint.partition(".")[0]
        steps = self.rows.steps(operation)
        return max(step["attempts"] for step in steps if step["kind"] == kind)

    def assert_not_taken_over(self, operation: str, failpoint: str) -> None:
        """Check that the worker paused at the failpoint finished the step itself."""
        assert self.begun(operation, failpoint) == 1, "nobody took it over"

    def assert_ran_once(self, operation: str, name: str, size: int) -> None:
        """Check that it succeeded, created nothing twice and has a complete log."""
        row = self.rows.operation(operation)
        assert (row["state"], row["owner"]) == ("succeeded", ""), row
        assert len(self.etcds(name)) == size
        assert {len(made) for made in self.folders(name).values()} == {size}
        lines = self.rows.events(operation)
        numbers = [line["number"] for line in lines]
        assert numbers == list(range(1, row["last_event"] + 1))
        ends = [c for c in (r["code"] for r in lines) if c.startswith("operation_")]
        assert ends == ["operation_succeeded"] == [lines[-1]["code"]]
        assert self.rows.operations_of(name, row["kind"]) == [operation]
        steps = self.rows.steps(operation)
        assert {step["state"] for step in steps} == {"succeeded"}

    def remove(self, name: str) -> None:
        self.succeeded(self.delete(name))
        assert self.etcds(name) == {}


def is_substitute(process: psutil.Process) -> bool:
    with suppress(psutil.NoSuchProcess):
        return "reconcile" in process.cmdline()
    return False


def _given(body: dict[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in body.items() if value is not None}


@contextmanager
def breakable(
    folder: Path,
    *failpoints: str,
    database: str = "",
    broker: str = "",
    **variables: str,
) -> Iterator[BreakablePanel]:
    """Run a panel like `make run`, or on the given database and broker.

    A failpoint is written `kind.boundary=MODE`; mode `hang` blocks until `let_go`.
    """
    breaks = folder / "breaks"
    breaks.mkdir()
    if database:
        put_postgres_tables(database)
    outside = {"ETCDPANEL_DATABASE_URL": database, "ETCDPANEL_REDIS_URL": broker}
    panel = Panel(
        home_of(folder),
        free_port(),
        ETCDPANEL_ETCD_DIRS=str(dependencies.etcd_dir(LINE)),
        ETCDPANEL_ADMIN_PASSWORD=PASSWORD,
        ETCDPANEL_FAILPOINTS=";".join(
            _armed(failpoint, breaks) for failpoint in failpoints
        ),
        DOCKER_HOST="unix:///nonexistent/docker.sock",
        **{name: value for name, value in outside.items() if value},
        **variables,
    )
    made: list[BreakablePanel] = []
    try:
        made.append(BreakablePanel(panel.start(), breaks))
        yield made[0]
    finally:
        for one in made:
            one.end_others()
        end(panel)


def end(panel: Panel) -> None:
    """Stop a panel, even if its launcher is frozen or died leaving no records."""
    if panel.process is not None and alive(panel.process.pid):
        panel.process.send_signal(signal.SIGCONT)
    panel.end()
    home = str(panel.home.path)
    for process in psutil.process_iter():
        with suppress(psutil.Error):
            if process.environ().get("ETCDPANEL_HOME") == home:
                process.kill()
    remove_members(panel)


def _armed(failpoint: str, folder: Path) -> str:
    where, _, mode = failpoint.partition("=")
    if mode == "hang":
        fifo = folder / f"{where}.fifo"
        os.mkfifo(fifo)
        mode = f"hang:{fifo}"
    return f"{where}={mode}@{folder / where}"


@contextmanager
def database() -> Iterator[str]:
    """Create a database on the test bed's PostgreSQL and yield its URL."""
    server = dependencies.postgres_url()
    name = f"faults_{os.getpid()}_{free_port()}"
    with psycopg.connect(server, autocommit=True) as connection:
        connection.execute(f"CREATE DATABASE {name}")
    try:
        yield f"{server.rpartition('/')[0]}/{name}"
    finally:
        with psycopg.connect(server, autocommit=True) as connection:
            connection.execute(f"DROP DATABASE {name} WITH (FORCE)")

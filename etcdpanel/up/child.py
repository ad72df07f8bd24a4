"""A supervised child process of the launcher, with restart backoff and logs."""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import time
from dataclasses import dataclass, field
from pathlib import Path

from etcdpanel.home import ROOT

# Seconds before each restart of a crashing process; the first is immediate.
RESTART_DELAYS = (0.0, 0.5, 1.0, 2.0, 4.0, 8.0, 10.0)
# A process that ran this long is not in a crash loop.
STABLE_SECONDS = 60.0
# With many short-lived threads, glibc would keep up to sixteen heaps.
LOW_MEMORY_ENV = {"MALLOC_ARENA_MAX": "2"}
MAX_LOG_BYTES = 10 * 1024 * 1024


@dataclass(frozen=True)
class ProcessSpec:
    """The command of a panel process, its log file and its stop timeout."""

    name: str
    command: tuple[str, ...]
    log: Path
    stop_seconds: float
    pass_fds: tuple[int, ...] = ()
    variables: dict[str, str] = field(default_factory=dict)


class ChildProcess:
    """The process for one ProcessSpec; at most one runs at a time."""

    def __init__(self, spec: ProcessSpec) -> None:
        self.spec = spec
        self.process: subprocess.Popen[bytes] | None = None
        self.crash_count = 0
        self.restart_at = 0.0
        self.started = 0.0

    @property
    def pid(self) -> int:
        return self.process.pid if self.process else 0

    def start(self) -> None:
        """Start the process in its own session.

        Ctrl-C then reaches only the parent, which stops its children in order.
        """
        rotate_log(self.spec.log)
        with self.spec.log.open("ab") as log:
            self.process = subprocess.Popen(  # noqa: S603  # our own commands
                self.spec.command,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                cwd=ROOT,
                env={**os.environ, **LOW_MEMORY_ENV, **self.spec.variables},
                pass_fds=self.spec.pass_fds,
                start_new_session=True,
            )
        self.started = time.monotonic()

    def poll_exit(self) -> str:
        """If the process has just exited, schedule a restart and describe the exit.

        Returns "" while it is running or waiting to restart.
        """
        if self.process is None or self.process.poll() is None:
            return ""
        code = self.process.returncode
        uptime = time.monotonic() - self.started
        # Otherwise its children would keep running alongside those of the next start.
        kill_group(self.process.pid)
        self.process = None
        self.crash_count = 1 if uptime > STABLE_SECONDS else self.crash_count + 1
        delay = RESTART_DELAYS[min(self.crash_count, len(RESTART_DELAYS)) - 1]
        self.restart_at = time.monotonic() + delay
        restart_note = f"restarting in {delay:g} s" if delay else "restarting"
        return f"{describe_exit(code)} after {uptime:.0f} s; {restart_note}"

    def terminate(self) -> None:
        """Send SIGTERM, and continue its group: a stopped process handles no signal."""
        if self.process is None:
            return
        self.process.terminate()
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(self.process.pid, signal.SIGCONT)

    def kill(self) -> None:
        """Kill the process and its process group."""
        if self.process is None:
            return
        kill_group(self.process.pid)
        self.process.wait()
        self.process = None


def kill_group(pid: int) -> None:
    """Kill a process group; etcd members have their own sessions and survive."""
    with contextlib.suppress(ProcessLookupError, PermissionError):
        os.killpg(pid, signal.SIGKILL)


def describe_exit(code: int) -> str:
    if code >= 0:
        return f"ended with exit code {code}"
    return f"was killed by {signal.Signals(-code).name}"


def rotate_log(log: Path) -> None:
    """Copy a large log to NAME.1 and truncate it, which is safe for its writer.

    On a full disk the older copy is deleted to free its space.
    """
    if not log.exists() or log.stat().st_size < MAX_LOG_BYTES:
        return
    older = log.with_name(f"{log.name}.1")
    try:
        shutil.copyfile(log, older)
    except OSError:
        older.unlink(missing_ok=True)
    os.truncate(log, 0)


def last_lines(log: Path, count: int) -> list[str]:
    try:
        with log.open("rb") as file:
            file.seek(max(0, log.stat().st_size - 8192))
            text = file.read().decode(errors="replace")
    except OSError:
        return []
    return [line for line in text.splitlines() if line.strip()][-count:]


def python_command(*arguments: str) -> tuple[str, ...]:
    return (sys.executable, *arguments)

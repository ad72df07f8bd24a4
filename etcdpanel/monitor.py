"""The process in which a worker runs health checks.

It is separate from Celery's pool, so that checks and operations never wait for each
other, and from the worker's main process, which forks and so cannot use gRPC.
"""

import gc
import logging
import multiprocessing
import os
import resource
import signal
import subprocess
import sys
import threading
from contextlib import suppress
from pathlib import Path
from typing import Any

import django
from celery import bootsteps
from django.db import connections

from etcdpanel.home import ROOT

log = logging.getLogger(__name__)

PROCESS_NAME = "health-monitor"
RESTART_SECONDS = 1.0
_POLL_SECONDS = 1.0
# Each open gRPC channel takes one file; the usual soft limit is 1,024.
_OPEN_FILES = 16384
# More objects than a batch of checks holds, so that few reach an older generation.
_GC_THRESHOLD = 20_000
# A probe waits this long for each busy thread, several times before its deadline.
_SWITCH_SECONDS = 0.001


class MonitorStep(bootsteps.StartStopStep):
    """Runs the monitor for as long as the Celery worker runs."""

    def create(self, _worker: Any) -> Any:
        return MonitorProcess()


class MonitorProcess:
    """Starts the monitor, and starts it again when it dies.

    The first one is forked, to share the worker's memory. That is safe only now, before
    the worker has threads and connections, so a replacement is a new interpreter.
    """

    def __init__(self) -> None:
        self._stopping = threading.Event()
        self._lock = threading.Lock()
        self._replacement: subprocess.Popen[bytes] | None = None
        connections.close_all()
        self._forked = multiprocessing.get_context("fork").Process(
            target=run, args=[os.getpid()], name=PROCESS_NAME, daemon=True
        )
        self._forked.start()

    def start(self) -> None:
        threading.Thread(target=self._supervise, name="monitor", daemon=True).start()

    def stop(self) -> None:
        """Kill the monitor. It holds no lease, and writes only in transactions."""
        with self._lock:
            self._stopping.set()
            (self._replacement or self._forked).kill()

    terminate = stop

    def _supervise(self) -> None:
        self._forked.join()
        while not self._stopping.wait(RESTART_SECONDS):
            log.warning("The health monitor has ended; starting it again.")
            command = [sys.executable, "-P", "-m", __name__, str(os.getpid())]
            paths = filter(None, (str(ROOT), os.environ.get("PYTHONPATH")))
            environment = os.environ | {"PYTHONPATH": os.pathsep.join(paths)}
            with self._lock:
                if self._stopping.is_set():
                    return
                self._replacement = subprocess.Popen(command, env=environment)  # noqa: S603 (this module)
            self._replacement.wait()


def run(worker_pid: int) -> None:
    """Run health checks until the worker is gone."""
    from clusters.engine.monitor.loop import Monitor  # needs django.setup()

    gc.set_threshold(_GC_THRESHOLD)
    sys.setswitchinterval(_SWITCH_SECONDS)
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C is for the worker
    with suppress(OSError):  # the name in `top`; Linux only
        Path("/proc/self/comm").write_text(PROCESS_NAME)
    threading.Thread(target=_exit_with, args=[worker_pid], daemon=True).start()
    Monitor(max_channels=_raise_open_files_limit() // 2).run_forever()


def _exit_with(worker_pid: int) -> None:
    pause = threading.Event()
    while os.getppid() == worker_pid:
        pause.wait(_POLL_SECONDS)
    os._exit(0)


def _raise_open_files_limit() -> int:
    """Raise the soft limit if possible, and return how many files may be used."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = _OPEN_FILES if hard == resource.RLIM_INFINITY else min(hard, _OPEN_FILES)
    if soft == resource.RLIM_INFINITY or soft >= wanted:
        return wanted
    try:
        resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
    except (ValueError, OSError):  # macOS has a lower limit than it reports
        return soft
    return wanted


if __name__ == "__main__":
    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "etcdpanel.settings")
    django.setup()
    run(int(sys.argv[1]))

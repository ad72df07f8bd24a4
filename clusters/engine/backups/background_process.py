"""Run long work in a process of its own, which exits with the worker.

In Celery's pool, such work would hit the time limits and occupy a process that
operations need.
"""

import gc
import os
import signal
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import django
import psutil
from django.db import connections

_ROOT = Path(__file__).resolve().parents[3]
_POLL_SECONDS = 1.0
# Time to abort an upload; a request that hangs is not waited for.
_STOP_SECONDS = 10.0


def start_background_process(module: str, *arguments: object) -> None:
    # The process keeps this working directory, because settings may hold relative
    # paths.
    paths = filter(None, (str(_ROOT), os.environ.get("PYTHONPATH")))
    process = subprocess.Popen(  # noqa: S603 (a module of this package)
        [sys.executable, "-P", "-m", module, *map(str, arguments)],
        env=os.environ | {"PYTHONPATH": os.pathsep.join(paths)},
        stdin=subprocess.DEVNULL,
    )
    threading.Thread(target=process.wait, name="reap", daemon=True).start()


@contextmanager
def running_in_background(supervisor: int) -> Iterator[threading.Event]:
    """Set Django up, and yield an event that is set when `supervisor` has exited."""
    stop = threading.Event()
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # Ctrl-C is for the worker
    threading.Thread(
        target=_exit_with_supervisor, args=(supervisor, stop), daemon=True
    ).start()
    gc.disable()  # until everything is loaded, which creates no garbage
    django.setup()
    gc.freeze()
    gc.enable()
    try:
        yield stop
    finally:
        connections.close_all()  # frozen connections are not closed at exit


def _exit_with_supervisor(pid: int, stop: threading.Event) -> None:
    pause = threading.Event()
    with suppress(psutil.NoSuchProcess):
        supervisor = psutil.Process(pid)
        while supervisor.is_running() and supervisor.status() != psutil.STATUS_ZOMBIE:
            pause.wait(_POLL_SECONDS)
    stop.set()
    pause.wait(_STOP_SECONDS)
    os._exit(1)

"""The embedded broker of a worker that runs without the launcher and without Redis.

`python -m etcdpanel.up.worker_broker PID` keeps it running for as long as that worker
lives, so that a killed worker leaves no broker behind.
"""

import fcntl
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager

from etcdpanel import home as panel_home
from etcdpanel.home import ROOT, Home
from etcdpanel.up import broker
from etcdpanel.up.child import ChildProcess, ProcessSpec, python_command
from etcdpanel.up.console import LaunchError

_POLL_SECONDS = 0.5
_START_SECONDS = 30.0


def reserve_address(home: Home) -> None:
    """Record the broker's URL, for a web process that starts before the worker."""
    with _lock(home):
        if not home.broker_url.exists():
            broker.configure(home)


def start(home: Home) -> None:
    """Start the broker, or stand by if another worker of this home runs it."""
    with _lock(home):
        if not (home.broker_url.exists() and broker.is_ready(home)):
            broker.configure(home)
        subprocess.Popen(  # noqa: S603  # this module
            python_command("-m", __name__, str(os.getpid())),
            stdin=subprocess.DEVNULL,
            cwd=ROOT,
            env=os.environ | {"ETCDPANEL_HOME": str(home.path)},
            start_new_session=True,  # after Ctrl-C, the worker still needs its broker
        )
        deadline = time.monotonic() + _START_SECONDS
        while not broker.is_ready(home):
            if time.monotonic() > deadline:
                log = home.logs / "broker.log"
                raise LaunchError(f"The embedded broker did not start. Read {log}.")
            time.sleep(0.05)


@contextmanager
def _lock(home: Home) -> Iterator[None]:
    """Keep processes that start together from choosing different ports."""
    home.create()
    with (home.run / "broker.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def main(worker_pid: int) -> None:
    home = panel_home.from_environment()
    # The data files are the launcher's. The worker finds the work of lost messages.
    command = (*broker.command(home), "--appendonly", "no")
    child = ChildProcess(ProcessSpec("broker", command, home.logs / "broker.log", 0))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    try:
        while os.getppid() == worker_pid:
            child.poll_exit()
            is_due = child.process is None and time.monotonic() >= child.restart_at
            if is_due and not broker.is_ready(home):
                child.start()
            time.sleep(_POLL_SECONDS)
    finally:
        child.kill()


if __name__ == "__main__":
    main(int(sys.argv[1]))

"""Make a process stand still; its threads stop one after the other."""

import os
import signal
from contextlib import suppress
from pathlib import Path

from tests.up.panels import until

# As proc(5) writes them: stopped, a zombie, dead.
STOPPED_STATES = {"T", "Z", "X"}


def freeze(pid: int) -> None:
    """Until all of it does nothing more. SIGCONT ends it."""
    os.kill(pid, signal.SIGSTOP)
    until(lambda: is_stopped(pid))


def is_stopped(pid: int) -> bool:
    """Whether each of its threads is stopped; one that has gone does nothing either."""
    states = set()
    with suppress(FileNotFoundError, ProcessLookupError):
        for thread in Path(f"/proc/{pid}/task").iterdir():
            with suppress(FileNotFoundError, ProcessLookupError):
                stat = (thread / "stat").read_text()
                states.add(stat.rpartition(")")[2].split()[0])
    return states <= STOPPED_STATES

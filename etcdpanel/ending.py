"""How a worker ends: what is at work goes on to its next border, and no further.

Celery's soft shutdown sleeps for all of its time, whatever the pool does meanwhile: its
main process hears nothing of the children then. So they share a page of memory with it.
"""

import mmap
import threading
import time
from typing import Any

from billiard.process import current_process
from celery.signals import task_postrun, task_prerun, worker_process_init

from clusters.engine import shutdown
from etcdpanel.celery import app

_POLL_SECONDS = 0.05
_NEVER = threading.Event()

# One byte says that the worker ends, and one for each child that it is at work.
_shared_state = mmap.mmap(-1, mmap.PAGESIZE)
_SHUTDOWN_FLAG = 0


class Worker(app.Worker):  # type: ignore[misc, name-defined]  # made at run time
    """Waits for its children for as long as they work, and for a time at most."""

    def wait_for_soft_shutdown(self) -> None:
        _shared_state[_SHUTDOWN_FLAG] = True
        deadline = time.monotonic() + app.conf.worker_soft_shutdown_timeout
        while any(_shared_state[_SHUTDOWN_FLAG + 1 :]) and time.monotonic() < deadline:
            _NEVER.wait(_POLL_SECONDS)


def _set_busy(*, busy: bool) -> None:
    index = getattr(current_process(), "index", None)
    if index is not None:  # a child of the pool
        _shared_state[_SHUTDOWN_FLAG + 1 + index] = busy


@worker_process_init.connect(weak=False)
def _init_child(**_: Any) -> None:
    """In each child; one that took a killed one's place is not at work yet."""
    _set_busy(busy=False)
    shutdown.set_stop_check(lambda: bool(_shared_state[_SHUTDOWN_FLAG]))


@task_prerun.connect(weak=False)
def _begin_task(**_: Any) -> None:
    _set_busy(busy=True)


@task_postrun.connect(weak=False)
def _end_task(**_: Any) -> None:
    _set_busy(busy=False)

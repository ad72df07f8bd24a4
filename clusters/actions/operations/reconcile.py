"""Run the panel's background work once, in the calling process."""

import os
from collections.abc import Callable


def reconcile_once(
    is_asked_to_end: Callable[[], bool], *, background_copies: bool = False
) -> int:
    """Run all pending work now and return the number of operations advanced.

    Needs neither broker nor worker. Once asked to stop, it releases its operation at
    the next step boundary and starts nothing new.
    """
    from clusters import tasks  # lazy: web processes need no engine

    return tasks.reconcile(is_asked_to_end, background_copies=background_copies)


def has_worker_exited(worker_pid: int | None) -> bool:
    """Return whether the worker that started this process as its fallback is gone."""
    return worker_pid not in {None, os.getppid()}

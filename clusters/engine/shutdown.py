"""Graceful shutdown: a worker process that was asked to stop starts nothing new.

Its operation is released at the next step boundary for another worker to continue.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager

_stop_checks: list[Callable[[], bool]] = []


def set_stop_check(should_stop: Callable[[], bool]) -> None:
    """Register the function that returns whether the process was asked to stop."""
    _stop_checks[:] = [should_stop]


@contextmanager
def extra_stop_check(should_stop: Callable[[], bool]) -> Iterator[None]:
    """Register an additional stop check for the duration of the block."""
    _stop_checks.append(should_stop)
    try:
        yield
    finally:
        _stop_checks.remove(should_stop)


def is_stop_requested() -> bool:
    return any(should_stop() for should_stop in _stop_checks)

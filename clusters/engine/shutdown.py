"""Whether this worker process was asked to stop: it then starts nothing new.

The operation is released at its next border, and another worker continues it.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager

_stop_checks: list[Callable[[], bool]] = []


def set_stop_check(should_stop: Callable[[], bool]) -> None:
    """Register the function that tells whether the process was asked to stop."""
    _stop_checks[:] = [should_stop]


@contextmanager
def extra_stop_check(should_stop: Callable[[], bool]) -> Iterator[None]:
    """The same for as long as the block lasts, beside who asks already."""
    _stop_checks.append(should_stop)
    try:
        yield
    finally:
        _stop_checks.remove(should_stop)


def is_stop_requested() -> bool:
    return any(should_stop() for should_stop in _stop_checks)

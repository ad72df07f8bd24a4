"""Whether this worker process was asked to stop: it then starts nothing new.

The operation is released at its next border, and another worker continues it.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager

_stop_checks: list[Callable[[], bool]] = []


def set_stop_check(is_asked: Callable[[], bool]) -> None:
    """Register the function that tells whether the process was asked to stop."""
    _stop_checks[:] = [is_asked]


@contextmanager
def extra_stop_check(is_asked: Callable[[], bool]) -> Iterator[None]:
    """The same for as long as the block lasts, beside who asks already."""
    _stop_checks.append(is_asked)
    try:
        yield
    finally:
        _stop_checks.remove(is_asked)


def is_stop_requested() -> bool:
    return any(is_asked() for is_asked in _stop_checks)

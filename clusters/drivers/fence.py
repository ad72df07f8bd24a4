"""A last check of the lease right before a change takes effect.

Some changes take several calls, of which only the last one is visible. A worker may be
frozen between them for longer than its lease. The engine supplies the check, and the
driver calls it before the last call. A Docker engine offers no such point.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar

_guard: ContextVar[Callable[[], None] | None] = ContextVar("guard", default=None)


@contextmanager
def fenced(guard: Callable[[], None]) -> Iterator[None]:
    """What is changed inside, in this thread, asks `guard`; it raises to stop."""
    token = _guard.set(guard)
    try:
        yield
    finally:
        _guard.reset(token)


def check() -> None:
    guard = _guard.get()
    if guard is not None:
        guard()

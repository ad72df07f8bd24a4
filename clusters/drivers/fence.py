"""Fencing: a final lease check just before a change takes effect.

Some changes take several calls, of which only the last is visible. A worker may be
frozen between them for longer than its lease. The panel's engine supplies the check,
and the driver runs it before the last call. The Docker API has no such point.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar

_guard: ContextVar[Callable[[], None] | None] = ContextVar("guard", default=None)


@contextmanager
def fenced(guard: Callable[[], None]) -> Iterator[None]:
    """Run `guard` before this thread's changes in the block; it raises to abort."""
    token = _guard.set(guard)
    try:
        yield
    finally:
        _guard.reset(token)


def check() -> None:
    guard = _guard.get()
    if guard is not None:
        guard()

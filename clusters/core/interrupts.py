"""Ctrl-C for a command in a thread of the web process, which gets no signal."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar

_check: ContextVar[Callable[[], None] | None] = ContextVar("check", default=None)


@contextmanager
def interruptible(check: Callable[[], None] | None) -> Iterator[None]:
    """Make `raise_if_interrupted` call `check`, which may raise KeyboardInterrupt.

    With None, an interrupt stays pending until after the block.
    """
    previous = _check.set(check)
    try:
        yield
    finally:
        _check.reset(previous)


def raise_if_interrupted() -> None:
    """Raise KeyboardInterrupt if this thread's command was canceled or has no client.

    Call it during a wait, and before a change that can follow long work.
    """
    if (check := _check.get()) is not None:
        check()

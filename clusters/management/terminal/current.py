"""The terminal of the command that runs in this thread."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

from clusters.management.terminal.interface import Terminal
from clusters.management.terminal.local import LocalTerminal

_current: ContextVar[Terminal] = ContextVar("terminal")


def current_terminal() -> Terminal:
    """Return the remote client's terminal, or else this process's own."""
    return _current.get(LocalTerminal())


@contextmanager
def use_terminal(terminal: Terminal) -> Iterator[None]:
    previous = _current.set(terminal)
    try:
        yield
    finally:
        _current.reset(previous)

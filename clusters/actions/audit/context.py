"""The audited action that is in progress. One that calls another names the entry."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field, replace
from typing import Any

from clusters.core.errors import Problem


@dataclass(frozen=True, slots=True)
class CurrentAction:
    """An action's name, and what it adds to its operation's entry and log."""

    name: str
    # The innermost action that it is calling, if any
    nested: str = ""
    details: dict[str, Any] = field(default_factory=dict)
    warnings: list[Problem] = field(default_factory=list)


_current: ContextVar[CurrentAction | None] = ContextVar("action", default=None)


def get_current_action() -> CurrentAction | None:
    return _current.get()


@contextmanager
def running_action(name: str) -> Iterator[None]:
    outer = _current.get()
    token = _current.set(replace(outer, nested=name) if outer else CurrentAction(name))
    try:
        yield
    finally:
        _current.reset(token)


def get_running_name() -> str:
    if (current := _current.get()) is None:
        raise LookupError("outside an action, an audit entry needs a name")
    return current.nested or current.name


def add_details(**details: Any) -> None:
    """Add values that are not in the request of the operation about to start."""
    if current := _current.get():
        current.details.update(details)

"""Carry advisory warnings from an action or a preview to the interface that called it.

Actions return rows, and programs depend on that, so the warnings travel beside them.
"""

from collections.abc import Callable, Collection, Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar

from clusters.core.errors import Problem, SpecError
from clusters.core.provisioning.validation import unaccepted_problems

_listener: ContextVar[Callable[[Problem], None] | None] = ContextVar(
    "advisory", default=None
)


@contextmanager
def collect_advisory(
    on_new: Callable[[Problem], None] = lambda _: None,
) -> Iterator[list[Problem]]:
    """Yield a list that receives each advisory warning reported in the block, once."""
    found: list[Problem] = []

    def add(warning: Problem) -> None:
        if warning not in found:
            found.append(warning)
            on_new(warning)

    token = _listener.set(add)
    try:
        yield found
    finally:
        _listener.reset(token)


def report_advisory(problems: Iterable[Problem]) -> tuple[Problem, ...]:
    """Report the advisory warnings to the interface, and return the other problems."""
    found = tuple(problems)
    if add := _listener.get():
        for warning in (problem for problem in found if problem.is_advisory):
            add(warning)
    return tuple(problem for problem in found if not problem.is_advisory)


def refuse_unaccepted(problems: Iterable[Problem], accept: Collection[str]) -> None:
    """Report the advisory warnings, and raise SpecError for what is not accepted."""
    if refused := unaccepted_problems(report_advisory(problems), accept):
        raise SpecError(refused)

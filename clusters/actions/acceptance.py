"""Decide which of a request's problems stop it."""

from collections.abc import Collection, Iterable

from clusters.actions.advisory_log import log_advisory
from clusters.actions.submission import Actor
from clusters.core.errors import Problem, SpecError
from clusters.core.provisioning.validation import unaccepted_problems
from clusters.queries.advisory import report_advisory


def require_accepted(
    actor: Actor, problems: Iterable[Problem], accept: Collection[str]
) -> None:
    """Raise SpecError for errors, and for warnings that the actor has yet to accept.

    Advisory warnings go to the caller's interface, and to the log of the operation that
    the action starts next.
    """
    del actor
    found = tuple(problems)
    report_advisory(found)
    if refused := unaccepted_problems(found, accept):
        raise SpecError(refused)
    log_advisory(found)

"""Decide which of a request's problems stop it."""

from collections.abc import Collection, Iterable

from clusters.actions.advisory_log import log_advisory
from clusters.core.errors import Problem
from clusters.queries.advisory import refuse_unaccepted


def require_accepted(problems: Iterable[Problem], accept: Collection[str]) -> None:
    """Raise SpecError for errors, and for warnings that are not accepted.

    Advisory warnings go to the caller's interface, and to the log of the operation that
    the action starts next.
    """
    found = tuple(problems)
    refuse_unaccepted(found, accept)
    log_advisory(found)

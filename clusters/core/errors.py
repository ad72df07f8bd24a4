"""Exceptions that the panel raises deliberately.

- PanelError: the base class, with a code, a message and advice for users
- SpecError: the request is invalid; each problem names its field
- ConflictError: another operation holds the cluster, or the form is stale
- NotFoundError: the object does not exist or is not visible to the user
- IdempotencyError: the same key came with a different request
- LimitError: the user, or all users together, are at a limit; worth retrying
- BackendError: a host, a discovery service or etcd rejected the call
- Unavailable: a BackendError for an unreachable backend; worth retrying
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from itertools import islice
from typing import Any

from clusters.core.text import NOTHING, Text, say

# Of one error. Any further ones are reported once these are corrected.
MAX_PROBLEMS = 100


@dataclass(frozen=True, kw_only=True, slots=True)
class Problem:
    """A validation error for one field of a request.

    With `can_accept` it is a warning, which listing its code in `accept` overrides.
    With `is_advisory` as well, it is a note: every interface shows it and proceeds.
    Whatever can lose data, lock clients out, or give or restore access is no note.
    """

    field: str
    code: str
    text: Text
    can_accept: bool = False
    is_advisory: bool = False

    @property
    def needs_acceptance(self) -> bool:
        return self.can_accept and not self.is_advisory


class PanelError(Exception):
    """An expected failure whose message can be shown to users."""

    def __init__(self, text: Text, *, code: str, advice: Text = NOTHING) -> None:
        self.text = text
        self.code = code
        self.advice = advice
        super().__init__(str(text))


class SpecError(PanelError):
    """An invalid request or definition, with its problems by field."""

    def __init__(self, problems: Iterable[Problem]) -> None:
        self.problems = tuple(islice(problems, MAX_PROBLEMS))
        super().__init__(self.problems[0].text, code=self.problems[0].code)


def field_problem(field: str, code: str, text: Text) -> Problem:
    return Problem(field=field, code=code, text=text)


def warning_problem(field: str, code: str, text: Text) -> Problem:
    return Problem(field=field, code=code, text=text, can_accept=True)


def advisory_problem(field: str, code: str, text: Text) -> Problem:
    return Problem(field=field, code=code, text=text, can_accept=True, is_advisory=True)


def as_advisory(warnings: Iterable[Problem]) -> list[Problem]:
    """Return the warnings as notes, for a request that does not run their risk."""
    return [replace(warning, is_advisory=True) for warning in warnings]


def field_error(field: str, code: str, text: Text) -> SpecError:
    """Return the error for a request with one problem."""
    return SpecError([field_problem(field, code, text)])


class ConflictError(PanelError):
    """Another operation holds the cluster, or what was read has changed since."""

    def __init__(
        self,
        text: Text,
        *,
        code: str,
        advice: Text = NOTHING,
        extra: Mapping[str, Any] | None = None,
    ) -> None:
        self.extra = dict(extra or {})
        super().__init__(text, code=code, advice=advice)


class NotFoundError(PanelError):
    """The requested object does not exist."""


class IdempotencyError(PanelError):
    """An idempotency key was used before, for another request."""


class LimitError(PanelError):
    """Too much of something is in use at once; it was refused and changed nothing."""

    def __init__(self, text: Text, *, retry_seconds: int) -> None:
        self.retry_seconds = retry_seconds
        super().__init__(text, code="throttled", advice=say("Try again in a moment."))


class BackendError(PanelError):
    """An external system rejected the call; retrying will not help."""


class Unavailable(BackendError):  # noqa: N818 (a state of the world, not a mistake)
    """An external system is unreachable; a retry may succeed."""

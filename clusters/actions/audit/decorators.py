"""Decorators that record the refusals and the changes of an action."""

import inspect
from collections.abc import Callable, Mapping
from contextvars import ContextVar
from dataclasses import dataclass, field
from functools import reduce, wraps
from typing import Any, ParamSpec, TypeVar

from django.db import transaction

from clusters.actions.audit.entries import Settings, record
from clusters.actions.audit.refusals import record_refusal
from clusters.core.errors import (
    BackendError,
    ConflictError,
    IdempotencyError,
    NotFoundError,
    PanelError,
    SpecError,
)
from clusters.live_reads import errors as live_read_errors
from clusters.models import Cluster
from clusters.models.audit import Outcome

P = ParamSpec("P")
R = TypeVar("R")
# The arguments of a call by parameter name, and after the call its `result`.
Arguments = Mapping[str, Any]

_UNCONFIRMED_CODES = frozenset({"no_worker_answer", *live_read_errors.CODES})


@dataclass(frozen=True, kw_only=True, slots=True)
class Subject:
    """What an action applies to, with its current settings."""

    target: str = ""
    cluster: Cluster | str | None = None
    settings: Settings = field(default_factory=dict)


Describe = Callable[[Arguments], Subject]

_current_action: ContextVar[str] = ContextVar("action", default="")


def get_current_action() -> str:
    """Return the name of the outermost audited action in progress, if any."""
    return _current_action.get()


def audited(
    action: str | Callable[[Arguments], str],
    describe: Describe | None = None,
    *,
    cluster: str = "",
    target: str = "",
) -> Callable[[Callable[P, R]], Callable[P, R]]:
    """Record each PanelError of an action, which must have an `actor` parameter.

    `cluster` and `target` name parameters or their attributes, such as `request.name`.
    If they have to be looked up, pass `describe` instead.
    """

    def describe_by_name(arguments: Arguments) -> Subject:
        return Subject(
            target=_resolve(arguments, target), cluster=_resolve(arguments, cluster)
        )

    def decorate(function: Callable[P, R]) -> Callable[P, R]:
        @wraps(function)
        def wrapper(*args: P.args, **kwargs: P.kwargs) -> R:
            arguments = _bind(function, args, kwargs)
            name = action if isinstance(action, str) else action(arguments)
            outer = _current_action.get()
            token = _current_action.set(outer or name)
            try:
                return function(*args, **kwargs)
            except PanelError as error:
                if not outer:
                    subject = (describe or describe_by_name)(arguments)
                    _record_error(arguments, name, subject, error)
                raise
            finally:
                _current_action.reset(token)

        return wrapper

    return decorate


def audited_change(
    action: str, describe: Describe, *, always: bool = False
) -> Callable[[Callable[P, R]], Callable[P, R]]:
    """Run an action in a transaction, and record the settings that it changed.

    `describe` runs before and after it. If no setting differs, only `always` writes an
    entry. Not for actions that wait for a worker, which would not see their rows.
    """

    def decorate(function: Callable[P, R]) -> Callable[P, R]:
        @wraps(function)
        def wrapper(*args: P.args, **kwargs: P.kwargs) -> R:
            arguments = _bind(function, args, kwargs)
            with transaction.atomic():
                before = describe(arguments)
                result = function(*args, **kwargs)
                after = describe({**arguments, "result": result})
                old, new = find_changes(before.settings, after.settings)
                if old or new or always:
                    record(
                        arguments["actor"],
                        action,
                        target=before.target or after.target,
                        cluster=before.cluster or after.cluster,
                        old=old,
                        new=new,
                    )
            return result

        return audited(action, describe)(wrapper)

    return decorate


def find_changes(old: Settings, new: Settings) -> tuple[Settings, Settings]:
    """Return both settings without those that are equal."""
    same = {name for name in old.keys() & new.keys() if old[name] == new[name]}
    return (
        {name: value for name, value in old.items() if name not in same},
        {name: value for name, value in new.items() if name not in same},
    )


def _bind(
    function: Callable[..., Any], args: tuple[Any, ...], kwargs: Mapping[str, Any]
) -> Arguments:
    bound = inspect.signature(function).bind(*args, **kwargs)
    bound.apply_defaults()
    return bound.arguments


def _resolve(arguments: Arguments, path: str) -> str:
    if not path:
        return ""
    parameter, *attributes = path.split(".")
    value = reduce(getattr, attributes, arguments[parameter])
    if isinstance(value, bytes):
        return value.decode(errors="backslashreplace")
    return value.name if isinstance(value, Cluster) else str(value or "")


def _record_error(
    arguments: Arguments, action: str, subject: Subject, error: PanelError
) -> None:
    record_refusal(
        arguments["actor"],
        action,
        error.code,
        target=subject.target,
        cluster=subject.cluster,
        outcome=_classify(error),
    )


def _classify(error: PanelError) -> Outcome:
    if isinstance(error, BackendError) or error.code in _UNCONFIRMED_CODES:
        return Outcome.FAILED
    if isinstance(error, SpecError | ConflictError | NotFoundError | IdempotencyError):
        return Outcome.REJECTED
    return Outcome.DENIED

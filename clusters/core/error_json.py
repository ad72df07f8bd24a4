"""Store a PanelError as JSON, so that another process can raise it."""

from collections.abc import Mapping
from typing import Any

from clusters.core.errors import (
    BackendError,
    ConflictError,
    NotFoundError,
    PanelError,
    Problem,
    SpecError,
    Unavailable,
)
from clusters.core.text import Text

_TYPES = (SpecError, ConflictError, NotFoundError, Unavailable, BackendError)


def error_to_json(error: PanelError) -> dict[str, Any]:
    problems = error.problems if isinstance(error, SpecError) else ()
    return {
        "type": next((t.__name__ for t in _TYPES if isinstance(error, t)), ""),
        "code": error.code,
        "text": error.text.as_json(),
        "advice": error.advice.as_json(),
        "is_away": isinstance(error, Unavailable),
        "extra": error.extra if isinstance(error, ConflictError) else {},
        "problems": [
            [problem.field, problem.code, problem.text.as_json(), problem.can_accept]
            for problem in problems
        ],
    }


def error_from_json(stored: Mapping[str, Any]) -> PanelError:
    if problems := stored.get("problems"):
        return SpecError(
            Problem(field=field, code=code, text=Text.from_json(text), can_accept=can)
            for field, code, text, can in problems
        )
    text, advice = Text.from_json(stored["text"]), Text.from_json(stored["advice"])
    if (name := stored.get("type")) == ConflictError.__name__:
        extra = stored["extra"]
        return ConflictError(text, code=stored["code"], advice=advice, extra=extra)
    plain = (NotFoundError, Unavailable, BackendError)
    kind = next((t for t in plain if t.__name__ == name), PanelError)
    return kind(text, code=stored["code"], advice=advice)

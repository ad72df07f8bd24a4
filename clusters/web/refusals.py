"""The warnings that a submitted form accepts, and how a form shows its refusal."""

from collections.abc import Iterable
from typing import Any

from django.contrib import messages
from django.http import HttpRequest

from clusters.core.errors import ConflictError, PanelError, Problem, SpecError
from clusters.queries.texts import translate
from clusters.web.responses import error_context


def accepted_codes(request: HttpRequest) -> tuple[str, ...]:
    """Return the accepted codes; one checkbox may hold several, separated by spaces."""
    return tuple(" ".join(request.POST.getlist("accept")).split())


def warnings_context(
    request: HttpRequest, problems: Iterable[Problem]
) -> dict[str, Any]:
    """Return the warnings that need a checkbox, and the advisory ones, by code."""
    found = tuple(problems)
    return {
        "warnings": [(p.code, translate(p.text)) for p in found if p.needs_acceptance],
        "advisory": [(p.code, translate(p.text)) for p in found if p.is_advisory],
        "accepted": request.POST.getlist("accept"),
    }


def flash_advisory(request: HttpRequest, problems: Iterable[Problem]) -> None:
    """Show the advisory warnings of a finished change on the next page."""
    for problem in problems:
        if problem.is_advisory:
            messages.warning(request, translate(problem.text))


def refusal_context(
    error: PanelError | None, expected: Iterable[Problem] = ()
) -> dict[str, Any]:
    """Return the errors by field, and by code the warnings beside the `expected`."""
    problems = error.problems if isinstance(error, SpecError) else ()
    shown = {problem.code for problem in expected}
    return {
        "notes": {p.field: translate(p.text) for p in problems if not p.can_accept},
        "warnings": {
            p.code: translate(p.text)
            for p in problems
            if p.can_accept and p.code not in shown
        },
        "conflict": error_context(error) if isinstance(error, ConflictError) else None,
    }

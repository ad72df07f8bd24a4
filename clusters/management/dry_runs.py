"""The output and the exit code of a dry run. Advisory warnings are reported apart."""

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from django.utils.translation import gettext as _

from clusters.core.errors import Problem
from clusters.management.base import ExitCode
from clusters.queries.advisory import report_advisory
from clusters.queries.provisioning.previews import PlannedStep
from clusters.queries.step_titles import format_step
from clusters.queries.texts import translate


def plan_lines(
    steps: Sequence[PlannedStep], problems: Iterable[Problem]
) -> Iterator[str]:
    """Yield the numbered steps, then each problem with its code."""
    if steps:
        yield _("Steps:")
    for number, step in enumerate(steps, start=1):
        yield f"{number:>4}. {format_step(step.kind, step.target)}"
    for problem in report_advisory(problems):
        yield f"{problem.code}: {translate(problem.text)}"
        if problem.can_accept:
            yield "  " + _("To accept this, add: --accept %s") % problem.code
    yield _("This was a dry run. Nothing was changed.")


def problems_json(problems: Iterable[Problem]) -> list[dict[str, Any]]:
    return [
        {"code": p.code, "message": translate(p.text), "can_accept": p.can_accept}
        for p in report_advisory(problems)
    ]


def dry_run_exit_code(problems: Iterable[Problem]) -> ExitCode:
    """Return BAD_INPUT if the request would be refused even with `--accept`."""
    is_possible = all(problem.can_accept for problem in problems)
    return ExitCode.DONE if is_possible else ExitCode.BAD_INPUT

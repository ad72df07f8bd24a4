"""Store the result of a recovery drill as its operation ends."""

from dataclasses import replace
from typing import Any

from clusters.core.backups.drill import DRILL, GAP, DrillReport
from clusters.core.outcome import Failed
from clusters.models import DrillResult, Operation, Place
from clusters.models.operation import OperationState


def record_drill(row: Operation, state: OperationState, problem: Failed | None) -> None:
    """Complete the last step's report. A canceled drill has no result."""
    if not row.is_drill or state == OperationState.CANCELLED:
        return
    results = row.steps.order_by("-seq").values_list("result", flat=True)
    stored: dict[str, Any] = next(
        (one["report"] for one in results if "report" in one), {}
    )
    report = DrillReport.from_json(
        stored | {"passed": state == OperationState.SUCCEEDED}
    )
    if problem:
        report = replace(
            report, code=problem.code, why=problem.why, advice=problem.advice
        )
    if not report.passed and report.code != GAP:  # the data before a gap is usable
        report = replace(
            report,
            revision=None,
            keys=None,
            recovery_seconds=None,
            estimated_restore_seconds=None,
            lost_seconds=None,
            lost_revisions=None,
        )
    DrillResult.record(row, report)
    if report.code == "place_empty":  # the next listing may be 10 minutes away
        Place.objects.filter(pk=row.request[DRILL]).update(
            code=report.code,
            reason=report.why.as_json(),
            cure=report.advice.as_json(),
            listed_at=None,
        )

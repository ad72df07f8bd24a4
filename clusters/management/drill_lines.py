"""Format a recovery drill's report for a terminal."""

from dataclasses import asdict
from typing import Any

from clusters.core.backups.drill import DRILL
from clusters.management.tables import format_table
from clusters.queries import OperationProgress
from clusters.queries.backups.drill_reports import DrillRow, operation_drill


def report_lines(drill: DrillRow) -> list[str]:
    rows = [
        ("", "" if index else label, line)
        for label, lines in drill.facts
        for index, line in enumerate(lines)
    ]
    return [drill.headline, *filter(None, [drill.warning]), *format_table(rows)]


def report_json(progress: OperationProgress) -> dict[str, Any]:
    """Return the key that a drill adds to its operation's JSON."""
    if progress.variant != DRILL:
        return {}
    drill = operation_drill(progress)
    return {"drill": asdict(drill) if drill else None}

"""Judge a cluster's recovery drills. Times are Unix timestamps."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from clusters.core.backups.drill import (
    DATA_REPLACED,
    DIFFERS,
    GAP,
    NO_BACKUP,
    DrillReport,
)
from clusters.core.backups.drill_schedule import DrillSchedule
from clusters.core.backups.faulty_files import FILES_FAULTY, FILES_LOST
from clusters.core.clock import format_time
from clusters.core.cluster_finding import (
    Finding,
    Remedy,
    RemedyKind,
    Severity,
    panel_remedy,
)
from clusters.core.text import NOTHING, Text, join_sentences, say

FAILED, OVERDUE = "drill_failed", "drill_overdue"
LABELS = {FAILED: say("drill failed"), OVERDUE: say("drill overdue")}
_NEEDS_SNAPSHOT = {
    FILES_LOST,
    NO_BACKUP,
    DATA_REPLACED,
    GAP,
    DIFFERS,
    "snapshot_differs",
}
# Other failures, such as a timeout, do not show that the backup is faulty.
FAULT_CODES = {*_NEEDS_SNAPSHOT, "place_empty"}


@dataclass(frozen=True, kw_only=True, slots=True)
class DrillFacts:
    """A destination's last result, and the `schedule` if a drill may be overdue.

    `operation` is the ID of a failed drill's operation, if that still exists.
    `last_conclusive` is the last report that passed or showed the backup to be faulty.
    """

    destination: str
    report: DrillReport | None = None
    last_conclusive: DrillReport | None = None
    finished_at: float = 0
    operation: str = ""
    is_dismissed: bool = False
    schedule: DrillSchedule | None = None


def judge_drills(
    cluster: str, drills: Iterable[DrillFacts], now: float
) -> list[Finding]:
    """Return the findings, the most urgent first. A dismissed failure has no label."""
    found = (one for facts in drills for one in _judge(cluster, facts, now))
    return sorted(found, key=lambda one: (not one.label, -one.severity.rank, one.code))


def _judge(cluster: str, facts: DrillFacts, now: float) -> Iterator[Finding]:
    name, report, schedule = facts.destination, facts.report, facts.schedule
    if report and not report.passed:
        cause, conclusive = report.why, facts.last_conclusive
        if conclusive and _shows_fault(conclusive) and not _shows_fault(report):
            earlier = say("An earlier drill found: {why}", why=conclusive.why)
            cause, report = join_sentences(cause, earlier), conclusive
        yield Finding(
            code=FAILED,
            label=NOTHING if facts.is_dismissed else LABELS[FAILED],
            severity=Severity.CRITICAL if _shows_fault(report) else Severity.WARNING,
            text=say(
                "The recovery drill from {name} failed at {when} UTC.",
                name=name,
                when=format_time(facts.finished_at),
            ),
            cause=cause,
            remedies=_remedies(cluster, name, report),
            subject=(FAILED, name, facts.finished_at),
            operation=facts.operation,
            destination=name,
            at=facts.finished_at,
        )
    if schedule and schedule.is_overdue(now):
        when = format_time(schedule.due_at(now))
        why = say("A user or another operation canceled the last attempt.")
        do = say("Run the drill now. If it cannot start, the error says why.")
        yield Finding(
            code=OVERDUE,
            label=LABELS[OVERDUE],
            text=say(
                "The recovery drill from {name} has been due since {when} UTC.",
                name=name,
                when=when,
            ),
            cause=why if schedule.attempts else NOTHING,
            remedies=(_run_drill(cluster, name, do),),
            subject=(OVERDUE, name, when),
            destination=name,
        )


def _shows_fault(report: DrillReport) -> bool:
    return bool(report.files) or report.code in FAULT_CODES


def describe_pass(facts: DrillFacts) -> Text:
    """Return the figures of a passed drill, or nothing."""
    if not ((report := facts.report) and report.passed):
        return NOTHING
    passed = say(
        "The drill from {name} passed at {when} UTC, and recovered the data in "
        "{seconds} s.",
        name=facts.destination,
        when=format_time(facts.finished_at),
        seconds=f"{report.recovery_seconds or 0:,.1f}",
    )
    lost = say("It is not known how many writes would have been lost.")
    if report.lost_revisions == 0:
        lost = say("No writes would have been lost.")
    elif report.lost_seconds is not None and report.lost_revisions is not None:
        lost = say(
            "{seconds} s of writes would have been lost (revisions: {count}).",
            seconds=f"{report.lost_seconds:,.0f}",
            count=f"{report.lost_revisions:,}",
        )
    return join_sentences(
        passed, report.warning, lost, report.comparison, *report.lacks
    )


def _remedies(cluster: str, name: str, report: DrillReport) -> tuple[Remedy, ...]:
    again = say("Run the drill again.")
    if report.code == FILES_FAULTY:
        first = panel_remedy(name, report.advice, RemedyKind.REPAIR_DESTINATION)
    elif report.code in _NEEDS_SNAPSHOT:
        first = panel_remedy(cluster, report.advice, RemedyKind.SNAPSHOT_CLUSTER)
    else:
        return (_run_drill(cluster, name, report.advice or again),)
    return first, _run_drill(cluster, name, again)


def _run_drill(cluster: str, name: str, text: Text) -> Remedy:
    return panel_remedy(cluster, text, RemedyKind.DRILL_CLUSTER, "--destination", name)

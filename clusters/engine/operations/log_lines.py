"""Builders for the lines of an operation's log."""

from collections.abc import Sequence

from clusters.core.outcome import Done, Failed, NotYet
from clusters.core.text import Text, say
from clusters.models import Operation, StepRecord
from clusters.models.event import LogLevel, LogLine
from clusters.models.operation import OperationState
from clusters.models.step import get_rolling_progress


def steps_started(records: Sequence[StepRecord]) -> list[LogLine]:
    """Return one line for each step that starts for the first time."""
    return [
        LogLine(
            code="step_started",
            step=record.seq,
            text=say("{step}: {cause}", step=_name(record), cause=_cause(record)),
        )
        for record in records
        if record.attempts == 0
    ]


def step_done(record: StepRecord, outcome: Done) -> LogLine:
    text = say("{step}: done", step=_name(record))
    if outcome.message:
        text = say("{step}: {message}", step=_name(record), message=outcome.message)
    return LogLine(code="step_done", step=record.seq, text=text)


def step_waiting(record: StepRecord, outcome: NotYet) -> LogLine:
    text = say("{step}: {message}", step=_name(record), message=outcome.why)
    return LogLine(code="step_waits", step=record.seq, text=text)


def step_failed(record: StepRecord, outcome: Failed) -> LogLine:
    return LogLine(
        code=outcome.code,
        level=LogLevel.ERROR,
        step=record.seq,
        text=say("{step}: {message}", step=_name(record), message=outcome.why),
        data={"evidence": [str(line) for line in outcome.evidence]},
    )


def operation_paused(operation: Operation, problem: Failed | None) -> LogLine:
    progress = operation.rules.describe_progress(get_rolling_progress(operation))
    text = say("Paused. {how_far}", how_far=progress)
    if problem is None:
        return LogLine(code="paused", text=text)
    text = say("Paused: {why}", why=problem.why)
    return LogLine(code="paused", level=LogLevel.WARN, text=text)


def rollback_started(ending: str, reason: Text) -> LogLine:
    text = say("Rolling back: {why}", why=reason)
    return LogLine(
        code="roll_back", level=LogLevel.WARN, text=text, data={"ending": ending}
    )


def too_late_to_cancel() -> LogLine:
    text = say(
        "The operation can no longer be cancelled, because it has already removed "
        "resources."
    )
    return LogLine(code="too_late_to_cancel", level=LogLevel.WARN, text=text)


def operation_ended(
    operation: Operation, state: OperationState, reason: Text
) -> LogLine:
    succeeded = state == OperationState.SUCCEEDED
    subject = say(
        "{kind} of {cluster}", kind=operation.variant, cluster=operation.cluster_name
    )
    text = say("{what}: {state}.", what=subject, state=state.value)
    if reason:
        text = say(
            "{what}: {state}. {why}", what=subject, state=state.value, why=reason
        )
    level = LogLevel.INFO if succeeded else LogLevel.ERROR
    return LogLine(code=f"operation_{state.value}", level=level, text=text)


def _name(record: StepRecord) -> str:
    return f"{record.kind} {record.target}"


def _cause(record: StepRecord) -> Text:
    return Text.from_json(record.cause)

"""The rows that show each member's progress in an operation."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from django.utils.translation import gettext as _

from clusters.core.operations.membership import (
    Milestone,
    MilestoneState,
    StepStatus,
    derive_membership,
)
from clusters.core.plan import StepKind
from clusters.core.text import Text, say
from clusters.models import Operation, StepRecord
from clusters.models.step import OPEN_STEP_STATES, StepState
from clusters.queries.texts import current_template, translate

MILESTONE_TITLES: Mapping[str, Text] = {
    Milestone.STOPPED: say("Stopped"),
    Milestone.LEFT: say("Left the cluster"),
    Milestone.DATA_REMOVED: say("Data removed"),
    Milestone.IN_DNS: say("Found in DNS"),
    Milestone.STARTED: say("Started"),
    Milestone.REGISTERED: say("Registered"),
    Milestone.JOINED: say("Joined"),
}
STATE_WORDS: Mapping[str, Text] = {
    MilestoneState.PENDING: say("not yet"),
    MilestoneState.WAITING: say("waiting"),
    MilestoneState.REACHED: say("yes"),
    MilestoneState.FAILED: say("no"),
    MilestoneState.NOT_CHECKED: say("not checked"),
}
# What a rollback did, and what it means if the rollback did not get there.
_ROLLBACK_SENTENCES: Mapping[str, tuple[Text, Text]] = {
    Milestone.STOPPED: (say("It was stopped."), say("It may still be running.")),
    Milestone.LEFT: (say("It left the cluster."), say("It may still be a member.")),
    Milestone.DATA_REMOVED: (say("Its data was removed."), say("Its data may remain.")),
    Milestone.STARTED: (say("It was started again."), say("It may not be running.")),
    Milestone.JOINED: (say("It served again."), say("It was not seen serving.")),
}
_OPEN_STATES = {MilestoneState.PENDING, MilestoneState.WAITING}


@dataclass(frozen=True, kw_only=True, slots=True)
class MemberProgressRow:
    """What an operation observed of one member; the states are by milestone."""

    name: str
    host: str
    milestones: dict[str, str]
    rollback: dict[str, str]
    is_leader: bool
    version: str
    why: str
    advice: str

    @property
    def has_failed(self) -> bool:
        states = (*self.milestones.values(), *self.rollback.values())
        return MilestoneState.FAILED in states

    @property
    def notes(self) -> tuple[str, ...]:
        """Return its explanation with the advice, and its rollback, if it has them."""
        explanation = f"{self.why} {self.advice}".strip()
        return tuple(filter(None, (explanation, format_rollback(self))))


def membership_rows(
    operation: Operation, records: Collection[StepRecord]
) -> tuple[MemberProgressRow, ...]:
    """Return the rows from the frozen plan and its steps, without any query."""
    spec = (operation.plan or {}).get("spec", {})
    members = {member["name"]: member for member in spec.get("members", ())}
    rows = derive_membership(
        {name: member.get("role", "") for name, member in members.items()},
        spec.get("bootstrap", ""),
        [_status(operation, record) for record in records],
    )
    if operation.is_over and not operation.touched and not any(r.why for r in rows):
        return ()  # it ended before it came to any member
    # A delete's other steps look only at this home.
    for last in (one for one in records if one.kind == StepKind.FORGET_CLUSTER):
        for row in (row for row in rows if row.name in last.result.get("running", ())):
            row.milestones.update(dict.fromkeys(row.milestones, MilestoneState.FAILED))
    return tuple(
        MemberProgressRow(
            name=row.name,
            host=members[row.name].get("host", ""),
            milestones={str(key): str(state) for key, state in row.milestones.items()},
            rollback={str(key): str(state) for key, state in row.rollback.items()},
            is_leader=row.is_leader,
            version=row.version,
            why=translate(row.why),
            advice=translate(row.advice),
        )
        for row in rows
    )


def milestone_columns(rows: Sequence[MemberProgressRow]) -> dict[str, str]:
    """Return the titles of the milestones that any member has, in display order."""
    used = {milestone for row in rows for milestone in row.milestones}
    return {key: milestone_title(key) for key in MILESTONE_TITLES if key in used}


def membership_cells(rows: Sequence[MemberProgressRow]) -> list[tuple[str, ...]]:
    """Return the table as text; the first row holds the headings."""
    columns = milestone_columns(rows)
    first, last = (_("Member"), _("Host")), (_("Leader"), _("Version"))
    cells = (
        (
            row.name,
            row.host,
            *(format_state(row.milestones.get(key)) for key in columns),
            _("leader") if row.is_leader else "-",
            row.version or "-",
        )
        for row in rows
    )
    return [(*first, *columns.values(), *last), *cells]


def milestone_title(milestone: str) -> str:
    return translate(MILESTONE_TITLES[milestone])


def format_state(state: str | None) -> str:
    """Return a state's word, or a dash for a milestone that the member lacks."""
    return translate(STATE_WORDS[state]) if state else "-"


def format_rollback(row: MemberProgressRow) -> str:
    """Describe a member's rollback in one line; empty if it has none."""
    if not row.rollback:
        return ""
    is_open = not _OPEN_STATES.isdisjoint(row.rollback.values())
    sentences = [say("Rollback in progress.") if is_open else say("Rollback:")]
    for milestone, (reached, missed) in _ROLLBACK_SENTENCES.items():
        state = row.rollback.get(milestone)
        if state and state not in _OPEN_STATES:
            sentences.append(reached if state == MilestoneState.REACHED else missed)
    return " ".join(map(translate, sentences))


def _status(operation: Operation, record: StepRecord) -> StepStatus:
    is_past = operation.is_over or (operation.ending and not record.rollback)
    is_abandoned = is_past and record.state in OPEN_STEP_STATES
    message = Text.from_json(record.message)
    return StepStatus(
        kind=record.kind,
        target=record.target,
        state=StepState.CANCELLED if is_abandoned else record.state,
        rollback=record.rollback,
        message=Text(current_template(message.template), message.params),
        observed=record.observed,
        started_at=record.started_at.timestamp() if record.started_at else None,
        finished_at=record.finished_at.timestamp() if record.finished_at else None,
    )

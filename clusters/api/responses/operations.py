"""Response serializers for operations, their steps and their logs."""

from rest_framework.serializers import CharField, ListField

from clusters.api.responses.base import Answer, client_notes_field
from clusters.api.responses.derived import derived_from, described
from clusters.core.operations.membership import Milestone, MilestoneState
from clusters.models.operation import OperationKind
from clusters.queries.operations.membership import MemberProgressRow
from clusters.queries.operations.progress import (
    EventLine,
    OperationProgress,
    OperationRow,
    StepLine,
)


@derived_from(OperationRow)
class OperationRowAnswer(Answer):
    """One operation in a list."""

    kind = described(f"One of: {', '.join(OperationKind.values)}.")
    state = described(
        "queued, running, succeeded, failed, rejected, cancelled, needs_operator or "
        "errored."
    )
    code = described("Reason for the result, as a code.")
    explanation = described("Reason for the result, as a sentence.")
    via = described("form, admin, rest, command or panel.")
    dismissed_at = described("When its failure was dismissed from the first page.")
    paused_at = described(
        "Since when it has been paused; its state is `running` meanwhile."
    )
    paused_by = described(
        "The user who paused the operation; etcdpanel if a member failed to start."
    )
    variant = described(
        "Its kind, or more exactly: cut-over, proof, undo or redo for a restore, "
        "rename for an import of keys, and analysis for a snapshot."
    )
    is_cut_over = described("Whether this restore is the cut-over of a migration.")
    is_rename = described("Whether this import of keys is a rename.")
    is_undo = described("Whether this restore undoes the previous one.")


@derived_from(StepLine)
class StepAnswer(Answer):
    """One step of an operation's plan."""

    cause = described("Why the step is needed.")
    state = described("queued, running, succeeded, failed or cancelled.")
    rollback = described("The step rolls back an earlier one.")
    progress = described("`current` and `total`, for steps that count something.")
    member = described(
        "The member that the step belongs to in a rolling operation; otherwise empty."
    )


@derived_from(MemberProgressRow)
class MemberProgressAnswer(Answer):
    """What an operation observed of one member."""

    milestones = described(
        f"The state of each milestone that the operation has for this member. "
        f"Keys: {', '.join(Milestone)}. Values: {', '.join(MilestoneState)}."
    )
    rollback = described("The same for the operation's rollback; otherwise empty.")
    is_leader = described("It was the leader when the operation last looked.")
    version = described("The etcd version that it was seen serving; otherwise empty.")
    why = described("Why it waits or has failed; otherwise empty.")
    advice = described("What to do about it, if its log shows a known cause.")


@derived_from(OperationProgress)
class OperationAnswer(OperationRowAnswer):
    """One operation with its steps."""

    advice = described("What to do next.")
    evidence = described("Log lines that show the reason.")
    remedy = described("What the panel can do about it, as a code; otherwise empty.")
    steps = StepAnswer(many=True)
    membership = MemberProgressAnswer(
        many=True, help_text="Empty unless the operation starts or stops members."
    )
    can_skip_snapshot = described(
        "The operation stopped at its safety snapshot and changed nothing. A retry "
        "with `?snapshot=false` continues without one."
    )
    is_pausing = described("The operation will pause before the next member.")
    how_far = described(
        "Rollout progress, as a sentence; empty unless the operation changes one "
        "member at a time."
    )
    latest_member = described("The member that can be rolled back; otherwise empty.")
    final_snapshot = described(
        "ID of the snapshot that a delete or disconnect took or reused, if any."
    )
    last_event = described("Number of the newest log line.")


@derived_from(EventLine)
class LineAnswer(Answer):
    """One line of an operation's log."""

    number = described("1, 2, 3, … without gaps.")
    level = described("info, warn or error.")
    step = described("The number of its step.")


class AcceptedAnswer(Answer):
    """The change was accepted; an operation carries it out."""

    operation = CharField(help_text="Operation ID. The `Location` header has its URL.")
    cluster = CharField()
    hosts = ListField(
        child=CharField(),
        help_text="For a create: the hosts, as requested or chosen. Otherwise empty.",
    )
    client_notes = client_notes_field(required=False)

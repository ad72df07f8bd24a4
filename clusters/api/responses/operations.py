"""Response serializers for operations, their steps and their logs."""

from rest_framework.serializers import (
    BooleanField,
    CharField,
    DateTimeField,
    DictField,
    IntegerField,
    JSONField,
    ListField,
)

from clusters.api.responses.base import Answer


class OperationRowAnswer(Answer):
    """One operation in a list."""

    id = CharField()
    kind = CharField(help_text="create, delete or repair.")
    cluster = CharField()
    state = CharField(
        help_text="queued, running, succeeded, failed, rejected, cancelled,"
        " needs_operator or errored."
    )
    code = CharField(help_text="Reason for the result, as a code.")
    explanation = CharField(help_text="Reason for the result, as a sentence.")
    actor = CharField()
    via = CharField(help_text="form, admin, rest, command or panel.")
    created_at = DateTimeField()
    started_at = DateTimeField(allow_null=True)
    finished_at = DateTimeField(allow_null=True)
    dismissed_at = DateTimeField(
        allow_null=True, help_text="When its failure was dismissed from the first page."
    )
    is_over = BooleanField()
    paused_at = DateTimeField(
        allow_null=True,
        help_text="Since when it has been paused; its state is `running` meanwhile.",
    )
    paused_by = CharField(
        help_text="The user who paused the operation; etcdpanel if a member failed to "
        "start."
    )
    is_undo = BooleanField(help_text="Whether this restore undoes the previous one.")


class StepAnswer(Answer):
    """One step of an operation's plan."""

    seq = IntegerField()
    kind = CharField()
    target = CharField()
    host = CharField()
    cause = CharField(help_text="Why the step is needed.")
    state = CharField(help_text="queued, running, succeeded, failed or cancelled.")
    message = CharField()
    rollback = BooleanField(help_text="The step rolls back an earlier one.")
    progress = DictField(
        child=JSONField(),
        help_text="`current` and `total`, for steps that count something.",
    )
    started_at = DateTimeField(allow_null=True)
    finished_at = DateTimeField(allow_null=True)
    member = CharField(
        help_text="The member that the step belongs to in a rolling operation; "
        "otherwise empty."
    )


class OperationAnswer(OperationRowAnswer):
    """One operation with its steps."""

    advice = CharField(help_text="What to do next.")
    evidence = ListField(child=CharField(), help_text="Log lines that show the reason.")
    remedy = CharField(
        help_text="What the panel can do about it, as a code; otherwise empty."
    )
    steps = StepAnswer(many=True)
    steps_done = IntegerField()
    steps_total = IntegerField()
    deadline = DateTimeField(allow_null=True)
    is_cancelling = BooleanField()
    can_cancel = BooleanField()
    can_retry = BooleanField()
    can_skip_snapshot = BooleanField(
        help_text="The operation stopped at its safety snapshot and changed nothing. A "
        "retry with `?snapshot=false` continues without one."
    )
    is_pausing = BooleanField(
        help_text="The operation will pause before the next member."
    )
    can_pause = BooleanField()
    can_resume = BooleanField()
    how_far = CharField(
        help_text="Rollout progress, as a sentence; empty unless the operation changes "
        "one member at a time."
    )
    latest_member = CharField(
        help_text="The member that `roll-back-member` rolls back; otherwise empty."
    )
    last_event = IntegerField(help_text="Number of the newest log line.")
    cluster_exists = BooleanField()


class LineAnswer(Answer):
    """One line of an operation's log."""

    number = IntegerField(help_text="1, 2, 3, … without gaps.")
    at = DateTimeField()
    level = CharField(help_text="info, warn or error.")
    code = CharField()
    message = CharField()
    step = IntegerField(allow_null=True, help_text="The number of its step.")
    data = DictField(child=JSONField())  # type: ignore[assignment]


class AcceptedAnswer(Answer):
    """The change was accepted; an operation carries it out."""

    operation = CharField(help_text="Operation ID. The `Location` header has its URL.")
    cluster = CharField()
    hosts = ListField(
        child=CharField(),
        help_text="For a create: the hosts, as requested or chosen. Otherwise empty.",
    )

"""The steps of an operation's frozen plan, with their results."""

from typing import ClassVar

from django.db import models
from django.utils.translation import gettext
from django.utils.translation import gettext_lazy as _

from clusters.core.backups.manifest import get_snapshot_id
from clusters.core.plan import Step, StepKind
from clusters.core.plan.turns import RolloutProgress, Turn, split_into_turns
from clusters.core.text import Text
from clusters.models.operation import Operation


class StepState(models.TextChoices):
    """The states of a step."""

    QUEUED = "queued", _("queued")
    RUNNING = "running", _("running")
    SUCCEEDED = "succeeded", _("succeeded")
    FAILED = "failed", _("failed")
    CANCELLED = "cancelled", _("cancelled")


OPEN_STEP_STATES = (StepState.QUEUED.value, StepState.RUNNING.value)
# In the result of a step that a rollback skipped: the reason.
SKIPPED_FOR = "skipped_for"


class StepRecord(models.Model):
    """One step. Its intent is stored before the call, its result after it."""

    operation = models.ForeignKey(
        Operation,
        on_delete=models.CASCADE,
        related_name="steps",
        verbose_name=_("operation"),
    )
    seq = models.PositiveSmallIntegerField(_("number"))
    rollback = models.BooleanField(_("rolls back"), default=False)
    kind = models.CharField(_("kind"), max_length=30)
    target = models.CharField(_("target"), max_length=130)
    host = models.CharField(_("host"), max_length=40, blank=True)
    cause = models.JSONField(default=dict)
    needs = models.JSONField(_("depends on"), default=list)
    turn = models.PositiveSmallIntegerField(default=1, db_default=1, editable=False)
    state = models.CharField(
        _("state"), max_length=10, choices=StepState.choices, default=StepState.QUEUED
    )
    message = models.JSONField(default=dict)
    progress = models.JSONField(default=dict)
    result = models.JSONField(default=dict)
    # A `StepObservation`: what the step saw of the members
    observed = models.JSONField(default=dict, db_default={})
    fence = models.PositiveBigIntegerField(_("fencing token"), default=0)
    attempts = models.PositiveIntegerField(_("attempts"), default=0)
    started_at = models.DateTimeField(_("started at"), null=True)
    finished_at = models.DateTimeField(_("finished"), null=True)

    class Meta:
        ordering: ClassVar = ["seq"]
        verbose_name = _("step")
        verbose_name_plural = _("steps")
        constraints: ClassVar = [
            models.UniqueConstraint(
                fields=["operation", "seq"], name="step_number_once_in_an_operation"
            ),
        ]

    def __str__(self) -> str:
        where = f"@{self.host}" if self.host else ""
        return f"{gettext(self.kind)} {self.target}{where}"

    @property
    def is_skipped(self) -> bool:
        """Return whether a rollback went on without this step's change."""
        return SKIPPED_FOR in self.result

    def to_step(self) -> Step:
        return Step(
            kind=StepKind(self.kind),
            target=self.target,
            host=self.host,
            cause=Text.from_json(self.cause),
            needs=tuple(self.needs),
            turn=self.turn,
        )

    @classmethod
    def of(
        cls, operation: Operation, seq: int, step: Step, *, rollback: bool
    ) -> StepRecord:
        return cls(
            operation=operation,
            seq=seq,
            rollback=rollback,
            kind=step.kind,
            target=step.target,
            host=step.host,
            cause=step.cause.as_json(),
            needs=list(step.needs),
            turn=step.turn,
        )


def get_skipped_removals() -> models.QuerySet[StepRecord]:
    """Return the steps at which a rollback left a member's instance in place."""
    return StepRecord.objects.filter(
        rollback=True, kind=StepKind.REMOVE_MEMBER, result__has_key=SKIPPED_FOR
    )


def is_applied(operation: Operation) -> bool:
    """Return whether all steps but the final checks have succeeded."""
    unfinished = operation.steps.filter(rollback=False).exclude(
        state=StepState.SUCCEEDED
    )
    kinds = set(unfinished.values_list("kind", flat=True))
    return bool(kinds) and kinds <= {StepKind.VERIFY_WRITES, StepKind.PROVE_COPY}


def get_rolling_progress(operation: Operation) -> RolloutProgress:
    """Return the progress of an operation that changes one member at a time."""
    if not operation.rules.progress_message or operation.plan is None:
        return RolloutProgress()
    steps = list(StepRecord.objects.filter(operation=operation, rollback=False))
    names = {member["name"] for member in operation.plan["spec"]["members"]}
    return RolloutProgress(
        turns=split_into_turns([step.to_step() for step in steps], names),
        begun=sum(step.state != StepState.QUEUED for step in steps),
        done=sum(step.state == StepState.SUCCEEDED for step in steps),
    )


def reset_turn(operation: Operation, turn: Turn) -> None:
    """Requeue the steps from a member's turn onward; the log keeps their history."""
    steps = StepRecord.objects.filter(operation=operation, rollback=False)
    steps.filter(seq__gte=turn.first).update(
        state=StepState.QUEUED,
        message={},
        progress={},
        result={},
        observed={},
        attempts=0,
        started_at=None,
        finished_at=None,
    )


def find_failed_snapshot(operation: Operation) -> str:
    """Return the kind of the unfinished snapshot step that stopped the operation."""
    kinds = [StepKind.COPY_FIRST]
    if operation.rules.removes:
        kinds.append(StepKind.SAVE_AFTER_STOP)
    begun = operation.steps.filter(kind__in=kinds, started_at__isnull=False)
    unfinished = begun.exclude(state=StepState.SUCCEEDED)
    return unfinished.values_list("kind", flat=True).first() or ""


def find_final_snapshot(operation: Operation) -> str:
    """Return the ID of the snapshot that a delete or disconnect has taken or reused."""
    if not operation.rules.removes:
        return ""
    kinds = (StepKind.COPY_FIRST, StepKind.SAVE_AFTER_STOP)
    steps = operation.steps.filter(kind__in=kinds, state=StepState.SUCCEEDED)
    results = steps.order_by("-seq").values_list("result", flat=True)
    key = next(filter(None, (result.get("key") for result in results)), None)
    return str(get_snapshot_id(key)) if key else ""

"""The result of stopping or starting a whole cluster."""

from clusters.core.health.stopped import IS_STOPPED, describe_unreached
from clusters.core.plan import StepKind
from clusters.core.text import NOTHING, Text, join_sentences, say
from clusters.engine.operations.definition import get_planned_spec
from clusters.models import Cluster, Operation
from clusters.models.operation import OperationKind


def describe_stop_or_start(row: Operation) -> Text:
    """Return the result if such an operation has succeeded, and else nothing."""
    if row.kind == OperationKind.STOP_CLUSTER:
        steps = row.steps.filter(kind=StepKind.STOP_MEMBER, result__has_key="unreached")
        names = list(steps.values_list("target", flat=True))
        unreached = describe_unreached(names) if names else NOTHING
        return join_sentences(IS_STOPPED, unreached, _describe_backup(row))
    if row.kind != OperationKind.START_CLUSTER:
        return NOTHING
    spec = get_planned_spec(row)
    left_out = [m.name for m in spec.voters if m.name not in spec.named]
    if not left_out:
        return say("All members are serving.")
    return say("The cluster serves without {names}.", names=", ".join(left_out))


def _describe_backup(row: Operation) -> Text:
    results = dict(row.steps.values_list("kind", "result"))
    if StepKind.SAVE_AFTER_STOP not in results:
        return say("No snapshot was taken.")
    first, last = results[StepKind.SAVE_BEFORE_STOP], results[StepKind.SAVE_AFTER_STOP]
    why = Text.from_json(last.get("why"))
    if not (first.get("key") or last.get("key")):
        return say("No snapshot could be taken. {why}", why=why)
    if Cluster.objects.filter(operations=row, final_snapshot=last.get("key")).exists():
        return say(
            "A snapshot has all its data, up to revision {revision}.",
            revision=last["revision"],
        )
    return join_sentences(say("Its snapshot may lack the last writes."), why)

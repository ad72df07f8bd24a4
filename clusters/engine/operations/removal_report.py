"""The result of a delete: what is gone, left or detached, and the final snapshot."""

from datetime import UTC, datetime

from clusters.core.health import lost_keys
from clusters.core.plan import StepKind
from clusters.core.provisioning.dependents import describe_stranded, format_names
from clusters.core.provisioning.final_snapshot import advise_declining
from clusters.core.text import NOTHING, Text, join_sentences, say, with_details
from clusters.models import Operation, Snapshot, StepRecord
from clusters.models.operation import OperationKind
from clusters.models.step import StepState, find_failed_snapshot, find_final_snapshot

_DATA = (StepKind.REMOVE_VOLUME, StepKind.REMOVE_OLD_DATA)
_PARTS = (
    ((StepKind.REMOVE_MEMBER,), say("Members already removed: {names}.")),
    ((StepKind.REMOVE_NETWORK,), say("Network already removed: {names}.")),
    (_DATA, say("Data already erased: {names}.")),
)


def describe_delete(row: Operation) -> Text:
    """Return the result if a delete has succeeded, and else nothing."""
    if row.kind != OperationKind.DELETE:
        return NOTHING
    return join_sentences(
        say("{name} was deleted.", name=row.cluster_name),
        _describe_running(row),
        _describe_snapshot(row),
        _describe_network(row),
    )


def describe_unfinished_delete(row: Operation) -> Text:
    """Return what a delete that did not succeed, or an earlier one, has removed."""
    if row.kind != OperationKind.DELETE or row.cluster_id is None:
        return NOTHING
    if not row.touched:
        return say("This delete has removed nothing.")
    begun = [step for step in row.steps.all() if step.started_at]
    done = [step for step in begun if _has_removed(step)]
    parts = [
        Text(text.template, {"names": format_names(names)})
        for kinds, text in _PARTS
        if (names := [step.target for step in done if step.kind in kinds])
    ]
    data = [step for step in begun if step.kind in _DATA]
    if unsure := [step.target for step in data if step.state != StepState.SUCCEEDED]:
        parts.append(
            say("Data that may be erased: {names}.", names=format_names(unsure))
        )
    if not data:
        parts.append(say("This delete has erased no data."))
    return join_sentences(*parts, _describe_network(row), _describe_snapshot(row))


def advise_after_failed_snapshot(row: Operation, code: str) -> Text:
    """Return the ways out of a delete that could not take a snapshot."""
    if row.kind != OperationKind.DELETE or row.cluster_id is None:
        return NOTHING
    step = find_failed_snapshot(row)
    if not step and code != lost_keys.CODE:
        return NOTHING
    if step != StepKind.SAVE_AFTER_STOP:
        return advise_declining(row.cluster_name)
    resume = say(
        "The last writes are in no snapshot yet. Retry the delete, or keep the "
        "cluster: automatic repair starts its members again, or you can "
        "(etcdpanel cluster start {name}).",
        name=row.cluster_name,
    )
    return join_sentences(resume, advise_declining(row.cluster_name))


def _has_removed(step: StepRecord) -> bool:
    return step.state == StepState.SUCCEEDED and bool(step.result.get("is_gone"))


def _describe_running(row: Operation) -> Text:
    last = row.steps.filter(kind=StepKind.FORGET_CLUSTER).first()
    if not (running := last.result.get("running") if last else None):
        return NOTHING
    return say(
        "These members still run: {members}. The panel cannot identify their processes "
        "as its own, so it has not stopped them. Stop any other panel that manages "
        "them, then end the processes and delete their data folders.",
        members=", ".join(f"{name} ({place})" for name, place in running.items()),
    )


def _describe_snapshot(row: Operation) -> Text:
    found = find_final_snapshot(row)
    text = say("Its final snapshot is {id}.", id=found) if found else NOTHING
    expiring = Snapshot.objects.filter(pinned=False, manifest__has_key="expires_at")
    if found and (snapshot := expiring.filter(pk=found).first()):
        date = datetime.fromtimestamp(snapshot.manifest["expires_at"], UTC)
        expiry = say(
            "It expires on {date}, unless you pin it.", date=f"{date:%Y-%m-%d}"
        )
        text = join_sentences(text, expiry)
    late = row.steps.filter(kind=StepKind.SAVE_AFTER_STOP).first()
    if late and (why := late.result.get("why")):
        lacks = say("Its snapshot may lack the last writes.")
        return join_sentences(text, lacks, Text.from_json(why))
    return text


def _describe_network(row: Operation) -> Text:
    steps = row.steps.filter(kind=StepKind.REMOVE_NETWORK)
    results = list(steps.values_list("result", flat=True))
    detached, stranded, sharing = (
        [name for result in results for name in result.get(key, ())]
        for key in ("detached", "stranded", "kept_for")
    )
    parts = [describe_stranded(stranded)]
    if detached:
        text = say("Detached from its network: {names}.", names=format_names(detached))
        advice = say("To use a restored cluster, attach them to its network.")
        parts[:0] = text, advice if find_final_snapshot(row) else NOTHING
    if sharing:
        detailed = say(
            "Its network is kept for the members of {names}.",
            names=format_names(sharing),
        )
        public = say("Its network is kept for the members of another cluster.")
        parts.append(with_details(public, detailed))
    return join_sentences(*parts)

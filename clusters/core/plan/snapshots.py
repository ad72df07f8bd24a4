"""Plans for snapshots, including the safety snapshot before a change."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan, Step, StepKind
from clusters.core.plan.order import in_sequence
from clusters.core.spec import ClusterSpec, SafetySnapshot
from clusters.core.text import say


def plan_snapshot(spec: ClusterSpec, _observed: ObservedCluster) -> Plan:
    cause = say("backing up the cluster's data")
    return in_sequence(
        [Step(kind=StepKind.TAKE_SNAPSHOT, target=spec.name, cause=cause)]
    )


def with_safety_snapshot(spec: ClusterSpec, request: Mapping[str, Any]) -> ClusterSpec:
    """Return the definition with the request's choice of a safety snapshot."""
    return replace(spec, copies_first=request.get("copies_first", SafetySnapshot.NO))


def safety_snapshot_steps(spec: ClusterSpec) -> Iterator[Step]:
    """Yield the snapshot step that precedes the first change, if requested."""
    if spec.copies_first:
        cause = say("needed for rollback")
        yield Step(kind=StepKind.COPY_FIRST, target=spec.name, cause=cause)


def last_writes_steps(spec: ClusterSpec) -> list[Step]:
    """Return the step that reads the volumes once no member runs any more."""
    cause = say("clients may have written since the snapshot")
    return [Step(kind=StepKind.SAVE_AFTER_STOP, target=spec.name, cause=cause)]

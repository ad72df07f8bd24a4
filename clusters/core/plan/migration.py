"""Plans for the rehearsal of a migration, and for its cut-over."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from clusters.core.etcd.topology import member_ports
from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan, Step, StepKind
from clusters.core.plan.order import in_phases
from clusters.core.plan.restore import plan_verification, restore_phases, with_restore
from clusters.core.plan.writes import verify_writes
from clusters.core.spec import ClusterSpec
from clusters.core.text import Text, say

# Used instead of a key: the snapshot of the source that the same operation takes.
SOURCE_SNAPSHOT = "source"
# Likewise, but it must pass a test restore before any member serves it.
TESTED_SOURCE_SNAPSHOT = "tested_source"


def with_source_snapshot(spec: ClusterSpec, request: Mapping[str, Any]) -> ClusterSpec:
    """Return the definition with the source's snapshot and the `options` it gets."""
    options = {**spec.options, **request.get("options", {})}
    return replace(
        spec, snapshot=SOURCE_SNAPSHOT, raises_revision=True, options=options
    )


def with_cut_over(spec: ClusterSpec, request: Mapping[str, Any]) -> ClusterSpec:
    """Return the definition after a cut-over."""
    spec = with_source_snapshot(with_restore(spec, request), request)
    if not (ports := request.get("client_ports")):
        return spec
    pairs = zip(spec.members, member_ports(ports, len(spec.members)), strict=True)
    members = tuple(replace(member, client_port=port) for member, port in pairs)
    return replace(spec, members=members, snapshot=TESTED_SOURCE_SNAPSHOT)


def plan_rehearsal(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Plan the work of a cut-over that changes nothing, on all hosts at once."""
    pulls, prepare, *_ = restore_phases(spec, observed)
    (test,) = plan_verification(spec, observed)
    cause = say("a cut-over restores on all hosts at once")
    others = (
        Step(kind=StepKind.TIME_RESTORE, target=host, host=host, cause=cause)
        for host in spec.hosts
        if host != test.host
    )
    tests = [test, *others, _hash_step(spec)]
    cause = say("the copy and the test restore were timed")
    estimate = _step(spec, StepKind.ESTIMATE_PAUSE, cause)
    return in_phases((pulls, [*prepare, *_source_steps(spec)], tests, [estimate]))


def plan_cut_over(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    plan = in_phases(_cut_over_phases(spec, observed))
    return tuple(replace(step, needs=_find_needs(step, plan)) for step in plan)


def plan_proof(spec: ClusterSpec, _observed: ObservedCluster) -> Plan:
    """Plan the end of a cut-over whose members already serve the source's data."""
    return (verify_writes(spec), _proof_step(spec))


def _cut_over_phases(
    spec: ClusterSpec, observed: ObservedCluster
) -> Iterator[list[Step]]:
    """Yield a restore's phases. Writers wait, so most new steps run beside others."""
    is_tested = spec.snapshot == TESTED_SOURCE_SNAPSHOT
    test = plan_verification(spec, observed) if is_tested else ()
    beside = {
        StepKind.PREPARE_RESTORE: _source_steps(spec),
        StepKind.RESTORE_DATA: [_hash_step(spec), *test],
        StepKind.VERIFY_WRITES: [_proof_step(spec)],
    }
    for phase in filter(None, restore_phases(spec, observed)):
        yield [*phase, *beside.get(phase[0].kind, ())]
        if phase[0].kind == StepKind.SAVE_RUNNING_DATA:
            cause = say("a write during the copy would be lost")
            yield [_step(spec, StepKind.RECHECK_SOURCE, cause)]


def _find_needs(step: Step, plan: Plan) -> tuple[str, ...]:
    """Fill the new volumes while the source is watched; all later steps wait for both.

    A repeated check delays the start.
    """
    keys = {other.kind: other.key for other in plan}
    watch = keys[StepKind.CHECK_SOURCE]
    if step.kind == StepKind.HASH_SOURCE:
        return (keys[StepKind.COPY_SOURCE],)
    if step.kind in {StepKind.RESTORE_DATA, StepKind.VERIFY_SNAPSHOT}:
        return tuple(key for key in step.needs if key != watch)
    if step.kind == StepKind.SAVE_RUNNING_DATA:
        return (*step.needs, watch)
    if step.kind == StepKind.START_MEMBER:
        return (*step.needs, keys[StepKind.RECHECK_SOURCE])
    return step.needs


def _source_steps(spec: ClusterSpec) -> list[Step]:
    cause = say("everything is checked before the first change")
    return [
        _step(spec, StepKind.CHECK_SOURCE, cause),
        _step(spec, StepKind.COPY_SOURCE, say("the target gets the source's data")),
    ]


def _hash_step(spec: ClusterSpec) -> Step:
    return _step(spec, StepKind.HASH_SOURCE, say("the copy is compared with it"))


def _proof_step(spec: ClusterSpec) -> Step:
    return _step(spec, StepKind.PROVE_COPY, say("both must have had the same data"))


def _step(spec: ClusterSpec, kind: StepKind, cause: Text) -> Step:
    return Step(kind=kind, target=spec.name, cause=cause)

"""Plans that reclaim space in a cluster's database.

Compaction drops old revisions, but only defragmentation shrinks the file. Alarms are
cleared last, or the next write would raise them again.
"""

from collections.abc import Iterator

from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan, Step, StepKind, member_step
from clusters.core.plan.order import in_sequence
from clusters.core.plan.writes import verify_writes
from clusters.core.spec import ClusterSpec
from clusters.core.text import say


def plan_compact(spec: ClusterSpec, _observed: ObservedCluster) -> Plan:
    return in_sequence(_compact_steps(spec))


def plan_defragment(spec: ClusterSpec, _observed: ObservedCluster) -> Plan:
    return in_sequence(_defragment_steps(spec))


def plan_clear_alarms(spec: ClusterSpec, _observed: ObservedCluster) -> Plan:
    return in_sequence(_clear_alarm_steps(spec))


def plan_free_space(spec: ClusterSpec, _observed: ObservedCluster) -> Plan:
    return in_sequence(
        (*_compact_steps(spec), *_defragment_steps(spec), *_clear_alarm_steps(spec))
    )


def _compact_steps(spec: ClusterSpec) -> Iterator[Step]:
    cause = say("old revisions take up space")
    yield Step(kind=StepKind.COMPACT, target=spec.name, cause=cause)


def _defragment_steps(spec: ClusterSpec) -> Iterator[Step]:
    cause = say("reclaiming unused space in the database file")
    for member in spec.about:
        yield member_step(member, StepKind.DEFRAGMENT, cause)


def _clear_alarm_steps(spec: ClusterSpec) -> Iterator[Step]:
    cause = say("etcd refuses writes while an alarm is active")
    yield Step(kind=StepKind.CLEAR_ALARMS, target=spec.name, cause=cause)
    if spec.is_managed:  # an external cluster gets no test write
        yield verify_writes(spec)

"""Plans that reclaim space in a cluster's database.

Compaction drops old revisions, but only defragmentation shrinks the file. Alarms are
cleared last, or the next write would raise them again.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan, Step, StepKind, member_step
from clusters.core.plan.join import image_steps
from clusters.core.plan.order import in_sequence
from clusters.core.plan.recreate import round_steps, with_new_settings
from clusters.core.plan.snapshots import safety_snapshot_steps
from clusters.core.plan.writes import verify_writes
from clusters.core.spec import ClusterSpec, Role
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


def with_space_options(spec: ClusterSpec, request: Mapping[str, Any]) -> ClusterSpec:
    """Return the definition with a round of restarts only if an option changes."""
    target = with_new_settings(spec, request)
    return replace(target, rounds=()) if target.options == spec.options else target


def plan_fix_space(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Reclaim space, then restart the members with the new options.

    They start faster with a small database. A client may fill the old quota until the
    last one has restarted, so only the write check clears the alarm.
    """
    cause = say("defragmentation writes a copy of the database")
    check = Step(kind=StepKind.CHECK_SPACE, target=spec.name, cause=cause)
    hosts = spec.hosts if spec.rounds else ()
    undo = say("keeps the history that compaction drops")
    running = (m.name for m in spec.about if m.role != Role.PROXY and not m.is_stopped)
    return in_sequence(
        (
            check,
            *(step for host in hosts for step in image_steps(spec, host, observed)),
            *(replace(step, cause=undo) for step in safety_snapshot_steps(spec)),
            *_compact_steps(spec),
            *_defragment_steps(replace(spec, named=tuple(running))),
            # The leader has handed over to the first member, which now comes last.
            *round_steps(replace(spec, named=spec.named[::-1]), observed),
            verify_writes(spec),
        )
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

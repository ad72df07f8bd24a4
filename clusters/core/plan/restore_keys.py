"""The plans that restore or import keys while the cluster serves."""

from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan, Step, StepKind
from clusters.core.plan.order import in_sequence
from clusters.core.plan.restore import point_steps
from clusters.core.spec import ClusterSpec
from clusters.core.text import say


def plan_key_restore(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    cause = say("the keys differ from the snapshot")
    restore = Step(kind=StepKind.RESTORE_KEYS, target=spec.name, cause=cause)
    first = point_steps(spec, observed)
    return in_sequence([*first, restore]) if first else (restore,)


def plan_key_import(spec: ClusterSpec, _observed: ObservedCluster) -> Plan:
    cause = say("an import, copy or rename was requested")
    return (Step(kind=StepKind.IMPORT_KEYS, target=spec.name, cause=cause),)

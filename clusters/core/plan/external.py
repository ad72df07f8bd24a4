"""Plans to connect and disconnect an external cluster. Neither changes it."""

from dataclasses import replace

from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan, Step, StepKind
from clusters.core.plan.order import in_sequence
from clusters.core.plan.snapshots import safety_snapshot_steps
from clusters.core.spec import ClusterSpec
from clusters.core.text import say


def plan_connect(spec: ClusterSpec, _observed: ObservedCluster) -> Plan:
    cause = say("the cluster is being connected")
    return (Step(kind=StepKind.EXAMINE_CLUSTER, target=spec.name, cause=cause),)


def plan_disconnect(spec: ClusterSpec, _observed: ObservedCluster) -> Plan:
    cause = say("the cluster is being disconnected")
    forget = Step(kind=StepKind.FORGET_CLUSTER, target=spec.name, cause=cause)
    final = say("a final snapshot was requested")
    snapshot = [replace(step, cause=final) for step in safety_snapshot_steps(spec)]
    return in_sequence([*snapshot, forget])

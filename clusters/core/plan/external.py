"""Plans to connect, disconnect and hand over a cluster. None changes a member."""

from collections.abc import Sequence
from dataclasses import replace

from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan, Step, StepKind
from clusters.core.plan.lifecycle import network_exit_steps
from clusters.core.plan.order import in_sequence
from clusters.core.plan.snapshots import safety_snapshot_steps
from clusters.core.spec import ClusterSpec
from clusters.core.text import say


def plan_connect(spec: ClusterSpec, _observed: ObservedCluster) -> Plan:
    cause = say("the cluster is being connected")
    return (Step(kind=StepKind.EXAMINE_CLUSTER, target=spec.name, cause=cause),)


def plan_disconnect(spec: ClusterSpec, _observed: ObservedCluster) -> Plan:
    return _plan_forgetting(spec, ())


def plan_hand_over(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    cause = say("no panel may repair or remove the members, also after its restore")
    steps = [
        Step(kind=StepKind.RECORD_HAND_OVER, target=host, host=host, cause=cause)
        for host in spec.hosts
    ]
    if spec.capabilities.networks and spec.owns_network:
        for host in spec.hosts:
            steps += network_exit_steps(spec, host, observed.hosts.get(host))
    return _plan_forgetting(spec, steps)


def _plan_forgetting(spec: ClusterSpec, steps: Sequence[Step]) -> Plan:
    cause = say("the cluster is being disconnected")
    forget = Step(kind=StepKind.FORGET_CLUSTER, target=spec.name, cause=cause)
    final = say("a final snapshot was requested")
    snapshot = [replace(step, cause=final) for step in safety_snapshot_steps(spec)]
    return in_sequence([*snapshot, *steps, forget])

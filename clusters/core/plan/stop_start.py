"""Plans that stop all members of a cluster, and start them again."""

from collections.abc import Iterator
from dataclasses import replace

from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan, Step, StepKind, member_step
from clusters.core.plan.discovery import dns_refresh_steps, dns_repair_steps
from clusters.core.plan.join import image_steps
from clusters.core.plan.lifecycle import get_start_step_kinds, is_member_running
from clusters.core.plan.order import in_phases
from clusters.core.plan.restore import network_phases, restart_policy_steps
from clusters.core.plan.snapshots import last_writes_steps
from clusters.core.spec import ClusterSpec, MemberSpec, Role
from clusters.core.text import say


def plan_cluster_stop(spec: ClusterSpec, _observed: ObservedCluster) -> Plan:
    """Stop the targeted members, between two attempts at a snapshot.

    Clients can write until the quorum ends, so only the volumes have the final data.
    Each member waits for its open requests, so the followers stop together. The leader
    is last: beside them, it would wait in vain to transfer its leadership.
    """
    stops = [
        member_step(member, StepKind.STOP_MEMBER, say("its data is kept"))
        for member in spec.about
    ]
    phases = (stops[:-1], stops[-1:])
    if not spec.copies_first:
        return in_phases(phases)
    cause = say("backing up the cluster's data")
    first = Step(kind=StepKind.SAVE_BEFORE_STOP, target=spec.name, cause=cause)
    return in_phases(([first], *phases, last_writes_steps(spec)))


def plan_cluster_start(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Start the targeted members together, since none serves without a quorum."""
    return in_phases(_start_phases(spec, observed))


def _start_phases(spec: ClusterSpec, observed: ObservedCluster) -> Iterator[list[Step]]:
    """`docker system prune` removes stopped containers, their network and image."""
    hosts = dict.fromkeys(member.host for member in spec.about)
    networks = [
        [step for step in phase if step.host in hosts]
        for phase in network_phases(spec, observed)
    ]
    # A container cannot start on a network that was created again.
    pruned = {step.host for phase in networks for step in phase}
    down = [
        m for m in spec.about if not is_member_running(spec, m, observed.hosts[m.host])
    ]
    gone = [m for m in down if spec.instance(m) not in observed.hosts[m.host].instances]
    stale = [
        m
        for m in down
        if m not in gone and (m.host in pruned or m.name in observed.outdated)
    ]
    needing = (*gone, *stale) if spec.capabilities.images else down
    lacking = dict.fromkeys(member.host for member in needing)
    yield [step for host in lacking for step in image_steps(spec, host, observed)]
    yield from networks
    plan_dns = dns_refresh_steps if spec.hosts[0] in pruned else dns_repair_steps
    yield from ([step] for step in plan_dns(spec, observed))
    cause = say("recreating the member (data is kept)")
    yield [member_step(m, StepKind.REMOVE_MEMBER, cause) for m in stale]
    cause = say("missing, but its data is intact")
    yield [member_step(m, StepKind.CREATE_MEMBER, cause) for m in (*gone, *stale)]
    peers = [member for member in spec.about if member.role != Role.PROXY]
    proxies = [member for member in spec.about if member.role == Role.PROXY]
    for members in (peers, proxies):
        yield from _member_phases(spec, members)


def _member_phases(
    spec: ClusterSpec, members: list[MemberSpec]
) -> Iterator[list[Step]]:
    cause = say("rejoins with its own data")
    yield [member_step(m, get_start_step_kinds(m)[0], cause) for m in members]
    # Before the wait, whose result depends on the other members.
    cause = say("restarts automatically after a crash or a reboot")
    yield [replace(step, cause=cause) for step in restart_policy_steps(spec, members)]
    # A learner serves once the automatic repair has promoted it.
    awaited = (member for member in members if member.role != Role.LEARNER)
    cause = say("the member must serve again")
    yield [member_step(m, get_start_step_kinds(m)[1], cause) for m in awaited]

"""Plans that create, delete and repair a cluster."""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from clusters.core.backups.manifest import CLONED_SNAPSHOT
from clusters.core.etcd.topology import quorum
from clusters.core.health.drift import find_members_without_restart
from clusters.core.health.lost_data import find_data_volume
from clusters.core.observed import ObservedCluster, ObservedHost, RunState
from clusters.core.plan import Plan, Step, StepKind, hand_over_steps, member_step
from clusters.core.plan.authentication import authentication_steps
from clusters.core.plan.discovery import (
    detach_store_steps,
    discovery_check_steps,
    discovery_removal_steps,
    discovery_setup_steps,
    dns_repair_steps,
    proxy_steps,
    registration_steps,
)
from clusters.core.plan.join import image_steps, promotion_steps
from clusters.core.plan.order import (
    in_phases,
    in_sequence,
    with_dependencies,
    with_early_path_check,
    with_first_starter,
)
from clusters.core.plan.paths import path_check_steps
from clusters.core.plan.restore import point_steps
from clusters.core.plan.snapshots import last_writes_steps, safety_snapshot_steps
from clusters.core.plan.writes import verify_writes
from clusters.core.spec import BY_REGISTRY, ClusterSpec, MemberSpec, Role
from clusters.core.text import Text, say

_NETWORK_STEPS = frozenset({StepKind.CREATE_NETWORK, StepKind.JOIN_NETWORK})
_REMOVAL_PHASES = (
    {StepKind.REMOVE_MEMBER, StepKind.DETACH_STORE, StepKind.LEAVE_NETWORK},
    {StepKind.REMOVE_DNS},
    {StepKind.REMOVE_NETWORK},
    {StepKind.REMOVE_OLD_DATA},  # first, since it may wait for a former host
    {StepKind.REMOVE_VOLUME},
    {StepKind.FORGET_CLUSTER},
)
_SKIPPED = say("an unfinished change left it with other settings")


def plan_create(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Plan creating whatever is missing, ordered so that members form quickly."""
    plan = with_dependencies(_create_steps(spec, observed))
    if not spec.capabilities.images:  # the probes need no etcd there
        plan = with_early_path_check(plan)
    if steps := point_steps(spec, observed):
        plan = _with_written_snapshot(plan, steps)
    if spec.snapshot == CLONED_SNAPSHOT:
        plan = _with_source_snapshot(plan, spec)
    if spec.snapshot:  # it may carry alarms, or exceed the quota
        plan += in_sequence([verify_writes(spec)], after=plan)
    plan += authentication_steps(spec, after=plan)
    # Members that use a registry do not ask each other whether the cluster exists.
    return (
        plan
        if spec.bootstrap in BY_REGISTRY
        else with_first_starter(plan, spec.asked_first.name)
    )


def _with_written_snapshot(plan: Plan, steps: list[Step]) -> Plan:
    """Write the snapshot after the hosts are ready, and before any member gets it."""
    kinds = {StepKind.CHECK_HOST, StepKind.PULL_IMAGE}
    ready = [step for step in plan if step.kind in kinds]
    writing = in_sequence(steps, after=ready)
    rest = (
        replace(s, needs=(*s.needs, writing[-1].key))
        if s.kind == StepKind.RESTORE_DATA
        else s
        for s in plan
        if s.kind not in kinds
    )
    return (*ready, *writing, *rest)


def _with_source_snapshot(plan: Plan, spec: ClusterSpec) -> Plan:
    """Take a clone's snapshot after the hosts are checked, and before any change."""
    checks = [step for step in plan if step.kind == StepKind.CHECK_HOST]
    cause = say("the clone gets the source's current data")
    step = Step(kind=StepKind.CLONE_SOURCE, target=spec.name, cause=cause)
    rest = (replace(s, needs=(*s.needs, step.key)) for s in plan if s not in checks)
    return (*checks, *in_sequence([step], after=checks), *rest)


def plan_removal(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Plan removing all resources of the cluster, then its definition.

    The steps follow the definition, not the observation, so an engine that was
    unreachable during planning is cleaned up once it is back. The data goes last, and
    the check is repeated after each phase that takes time.
    """
    removal = list(_removal_steps(spec, observed, say("the cluster is being deleted")))
    backup = say("backing up the cluster's data")
    snapshot = [replace(step, cause=backup) for step in safety_snapshot_steps(spec)]
    causes = (
        say("everything is checked before the first change"),
        *(say("the snapshot took time") for _ in snapshot),
        say("erasing the data cannot be undone"),
    )
    first, *again, last = (
        Step(kind=StepKind.CHECK_REMOVAL, target=spec.name, cause=cause, turn=turn)
        for turn, cause in enumerate(causes, start=1)
    )
    members, dns, *rest = (
        [step for step in removal if step.kind in kinds] for kinds in _REMOVAL_PHASES
    )
    late = last_writes_steps(spec) if snapshot and not spec.is_stopped else []
    return in_phases(([first], snapshot, again, members, late, dns, [last], *rest))


def plan_create_rollback(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Undo a create that did not succeed: the same steps as a removal."""
    return with_dependencies(
        _removal_steps(spec, observed, say("the create is being rolled back"))
    )


def plan_repair(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Plan restarting the stopped members whose data is intact, and no others.

    If most voters are permanently lost, no member can serve, so none is awaited. A user
    can then recover the cluster from the running ones. No member's steps depend on
    another's, except that running members are recreated last, one at a time, and that
    a missing instance waits until the others have been asked for the member list.
    """
    outdated = recreatable_members(spec, observed)
    hosts = dict.fromkeys(
        member.host
        for member in (*restartable_members(spec, observed), *outdated)
        # A container keeps its image.
        if not spec.capabilities.images or member.name in observed.outdated
    )
    dns = with_dependencies(dns_repair_steps(spec, observed))
    pulls = [step for host in hosts for step in image_steps(spec, host, observed)]
    plan = (*dns, *pulls)
    for steps in map(tuple, _member_repairs(spec, observed)):
        own_pulls = (pull for pull in pulls if pull.host == steps[0].host)
        plan += in_sequence(steps, after=(*dns, *own_pulls))
    rolling = (step for m in outdated for step in _recreate_steps(spec, m, observed))
    return plan + in_sequence(rolling, after=plan)


def recreatable_members(
    spec: ClusterSpec, observed: ObservedCluster
) -> tuple[MemberSpec, ...]:
    """Return the running members that a rollback skipped, once all voters run.

    None is returned if restarting a voter would cost the quorum.
    """
    running = [
        member
        for member in spec.members
        if (host := observed.hosts.get(member.host)) is not None
        and is_member_running(spec, member, host)
    ]
    size = len(spec.voters)
    if size == quorum(size) or any(member not in running for member in spec.peers):
        return ()
    return tuple(
        m
        for m in running
        if m.name in observed.outdated
        and m.role != Role.LEARNER
        and find_data_volume(spec, m, observed) is not None
    )


def joining_members(
    spec: ClusterSpec, observed: ObservedCluster
) -> tuple[MemberSpec, ...]:
    """Return the running learners that have not been promoted yet."""
    return tuple(
        member
        for member in spec.members
        if member.role == Role.LEARNER
        and not member.waits_to_join
        and (host := observed.hosts.get(member.host)) is not None
        and is_member_running(spec, member, host)
    )


def restartable_members(
    spec: ClusterSpec, observed: ObservedCluster
) -> tuple[MemberSpec, ...]:
    """Return the members that should run but do not, and still have their data."""
    return tuple(
        member
        for member in spec.members
        if (host := observed.hosts.get(member.host)) is not None
        and host.facts.usable
        and not member.is_stopped
        and not is_member_running(spec, member, host)
        and (volume := find_data_volume(spec, member, observed)) is not None
        and not volume.read_error
    )


def can_have_quorum(spec: ClusterSpec, observed: ObservedCluster) -> bool:
    """Return whether enough voters remain, counting those on unreachable hosts."""
    members = [member for member in spec.voters if not member.waits_to_join]
    remaining = [member for member in members if not _is_gone(spec, member, observed)]
    return len(remaining) >= quorum(len(members))


def _is_gone(spec: ClusterSpec, member: MemberSpec, observed: ObservedCluster) -> bool:
    """Return whether the member is not running and its data is lost."""
    host = observed.hosts.get(member.host)
    if host is None or not host.facts.usable or is_member_running(spec, member, host):
        return False
    return find_data_volume(spec, member, observed) is None


def _create_steps(spec: ClusterSpec, observed: ObservedCluster) -> Iterator[Step]:
    setup = [step for host in spec.hosts for step in _host_steps(spec, host, observed)]
    checks = (*discovery_check_steps(spec), *path_check_steps(spec, spec.members))
    # The path check is listed before the networks, which wait for it.
    networks = [s for s in setup if spec.is_published and s.kind in _NETWORK_STEPS]
    yield from (step for step in setup if step not in networks)
    yield from (*checks, *networks)
    if spec.raises_revision:
        cause = say("clients of the original cluster may reconnect")
        yield Step(kind=StepKind.PREPARE_RESTORE, target=spec.name, cause=cause)
    yield from discovery_setup_steps(spec, observed)
    for member in spec.members:
        yield from _member_steps(spec, member, observed.hosts.get(member.host))
    yield from registration_steps(spec)
    yield Step(
        kind=StepKind.AWAIT_HEALTH,
        target=spec.name,
        cause=_all_must_serve(spec.size),
    )
    yield from proxy_steps(spec)
    if spec.capabilities.restarts_members:
        yield from _policy_steps(spec)
    yield from detach_store_steps(spec)


def _all_must_serve(size: int) -> Text:
    if size == 1:
        return say("its only member must answer a linearizable read")
    return say("all {size} members must answer a linearizable read", size=size)


def _host_steps(
    spec: ClusterSpec, host: str, observed: ObservedCluster
) -> Iterator[Step]:
    cause = say("everything is checked before the first change")
    yield Step(kind=StepKind.CHECK_HOST, target=host, host=host, cause=cause)
    yield from image_steps(spec, host, observed)
    if not spec.capabilities.networks:
        return
    observed_host = observed.hosts.get(host)
    if spec.owns_network and (observed_host is None or observed_host.network is None):
        cause = say("members reach one another by name")
        if spec.is_published:
            cause = say("isolates the members from other containers")
        yield Step(
            kind=StepKind.CREATE_NETWORK,
            target=spec.network_name,
            host=host,
            cause=cause,
        )
    if observed_host is not None and observed_host.panel_inside:
        cause = say(
            "the panel runs in a container on this engine and connects to "
            "members by name"
        )
        yield Step(
            kind=StepKind.JOIN_NETWORK, target=spec.network_name, host=host, cause=cause
        )


def _member_steps(
    spec: ClusterSpec, member: MemberSpec, observed_host: ObservedHost | None
) -> Iterator[Step]:
    instance = (
        observed_host.instances.get(spec.instance(member)) if observed_host else None
    )
    if instance is None:
        if spec.snapshot and member.role == Role.VOTER:
            cause = say("holds the snapshot's data")
            yield member_step(member, StepKind.RESTORE_DATA, cause)
        elif observed_host is None or spec.volume(member) not in observed_host.volumes:
            yield member_step(
                member, StepKind.CREATE_VOLUME, say("stores the member's data")
            )
        yield member_step(member, StepKind.CREATE_MEMBER, say("does not exist yet"))
    elif spec.bootstrap in BY_REGISTRY and instance.state == RunState.CREATED:
        # An earlier attempt created it with a token that is now spent.
        yield member_step(member, StepKind.CREATE_MEMBER, say("needs the new token"))
    if member.role == Role.PROXY:
        return  # started when the cluster has formed
    if instance is None or instance.state != RunState.RUNNING:
        cause = say("not running") if instance else say("not running yet")
        yield member_step(member, StepKind.START_MEMBER, cause)


def _policy_steps(spec: ClusterSpec) -> Iterator[Step]:
    cause = say("restarts automatically once the cluster has formed")
    for member in spec.members:
        yield member_step(member, StepKind.SET_RESTART_POLICY, cause)


def _removal_steps(
    spec: ClusterSpec, observed: ObservedCluster, cause: Text
) -> Iterator[Step]:
    for host in spec.hosts:
        for member in spec.on(host):
            yield member_step(member, StepKind.REMOVE_MEMBER, cause)
            yield member_step(member, StepKind.REMOVE_VOLUME, cause)
        if spec.capabilities.networks and spec.owns_network:
            yield from _network_removal(spec, host, observed.hosts.get(host), cause)
    for old in spec.old_data:
        yield Step(
            kind=StepKind.REMOVE_OLD_DATA, target=old.volume, host=old.host, cause=cause
        )
    yield from discovery_removal_steps(spec, cause)
    yield Step(kind=StepKind.FORGET_CLUSTER, target=spec.name, cause=cause)


def _network_removal(
    spec: ClusterSpec, host: str, observed_host: ObservedHost | None, cause: Text
) -> Iterator[Step]:
    """Yield steps that remove the cluster's own network; external ones stay."""
    yield from network_exit_steps(spec, host, observed_host)
    yield Step(
        kind=StepKind.REMOVE_NETWORK, target=spec.network_name, host=host, cause=cause
    )


def network_exit_steps(
    spec: ClusterSpec, host: str, observed_host: ObservedHost | None
) -> Iterator[Step]:
    """Yield the step that takes the panel's container off the cluster's network."""
    if observed_host is not None and observed_host.panel_inside:
        yield Step(
            kind=StepKind.LEAVE_NETWORK,
            target=spec.network_name,
            host=host,
            cause=say("a network cannot be removed while the panel is connected to it"),
        )


def _member_repairs(
    spec: ClusterSpec, observed: ObservedCluster
) -> Iterator[Iterable[Step]]:
    """Yield the steps of each member that can be repaired regardless of the others."""
    is_awaited = can_have_quorum(spec, observed)
    for member in restartable_members(spec, observed):
        yield (
            *_listed_check_steps(spec, member, observed),
            *_restart_steps(spec, member, observed, is_awaited=is_awaited),
        )
    for member in joining_members(spec, observed):
        yield promotion_steps(spec, member)
    cause = say("it would not start after a reboot")
    for member in find_members_without_restart(spec, observed):
        if member not in recreatable_members(spec, observed):
            yield [member_step(member, StepKind.SET_RESTART_POLICY, cause)]


def _listed_check_steps(
    spec: ClusterSpec, member: MemberSpec, observed: ObservedCluster
) -> Iterator[Step]:
    """Check a voter without an instance: a newer database may have removed it."""
    present = [
        voter
        for voter in spec.voters
        if (host := observed.hosts.get(voter.host)) is not None
        and spec.instance(voter) in host.instances
    ]
    if present and member.role == Role.VOTER and member not in present:
        cause = say("a removed member must not be recreated")
        yield member_step(member, StepKind.CHECK_LISTED, cause)


def _recreate_steps(
    spec: ClusterSpec, member: MemberSpec, observed: ObservedCluster
) -> Iterator[Step]:
    """Yield the steps for a running member; a stop waits until a quorum remains."""
    if member.role == Role.VOTER:
        yield from hand_over_steps(spec, member)
        yield member_step(member, StepKind.STOP_MEMBER, _SKIPPED)
    yield from _restart_steps(spec, member, observed, is_awaited=True)


def _restart_steps(
    spec: ClusterSpec,
    member: MemberSpec,
    observed: ObservedCluster,
    *,
    is_awaited: bool,
) -> Iterator[Step]:
    if member.name in observed.outdated:
        yield member_step(member, StepKind.REMOVE_MEMBER, _SKIPPED)
        yield member_step(member, StepKind.CREATE_MEMBER, _SKIPPED)
    elif spec.instance(member) not in observed.hosts[member.host].instances:
        cause = say("missing, but its data is intact")
        yield member_step(member, StepKind.CREATE_MEMBER, cause)
    cause = say("stopped, but its data is intact")
    start, wait = get_start_step_kinds(member)
    yield member_step(member, start, cause)
    if member.role == Role.LEARNER:
        yield from promotion_steps(spec, member)
        return
    # Before the wait, whose result depends on the other members.
    if spec.capabilities.restarts_members:
        cause = say("restarts automatically after a crash or a reboot")
        yield member_step(member, StepKind.SET_RESTART_POLICY, cause)
    if is_awaited:
        yield member_step(member, wait, say("the member must serve again"))


def get_start_step_kinds(member: MemberSpec) -> tuple[StepKind, StepKind]:
    """Return the step kinds that start the member and wait for it."""
    if member.role == Role.PROXY:
        return StepKind.START_PROXY, StepKind.AWAIT_PROXY
    return StepKind.START_MEMBER, StepKind.AWAIT_MEMBER


def is_member_running(
    spec: ClusterSpec, member: MemberSpec, host: ObservedHost
) -> bool:
    instance = host.instances.get(spec.instance(member))
    return instance is not None and instance.state in {
        RunState.RUNNING,
        RunState.RESTARTING,
    }

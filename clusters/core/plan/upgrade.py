"""Plans for rolling upgrades and downgrades.

The new version is stored once the cluster version has changed, because etcd then
rejects older members.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan, Step, StepKind
from clusters.core.plan.join import image_steps
from clusters.core.plan.membership import quorum_check, with_target_members
from clusters.core.plan.order import in_sequence
from clusters.core.plan.recreate import recreate_rollback_steps, recreate_steps
from clusters.core.plan.snapshots import safety_snapshot_steps, with_safety_snapshot
from clusters.core.reconfiguration.upgrades import with_version
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.text import say


def with_requested_version(
    spec: ClusterSpec, request: Mapping[str, Any]
) -> ClusterSpec:
    """Return the definition with the requested release."""
    version = request.get("version_then", spec.version)
    target = with_version(spec, version, request.get("image_then", ""))
    target = with_safety_snapshot(with_target_members(target, request), request)
    return replace(
        target,
        former_version=spec.version,
        former_image=spec.image,
        saves_raft_snapshot=tuple(request.get("saves_raft_snapshot", ())),
        checks_member_lists=request.get("checks_member_lists", False),
    )


def plan_upgrade(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    return in_sequence(
        (
            *_preparation_steps(spec, observed),
            *_member_steps(spec, observed),
            _commit_step(spec),
        )
    )


def plan_downgrade(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Plan a downgrade; the data is converted before any older member starts."""
    prepare = Step(
        kind=StepKind.PREPARE_DOWNGRADE,
        target=spec.name,
        cause=say("an older version must be able to read the data"),
    )
    members = _member_steps(spec, observed)
    return in_sequence(
        (*_preparation_steps(spec, observed), prepare, *members, _commit_step(spec))
    )


def plan_downgrade_rollback(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Plan returning members to the newer release and cancelling the downgrade."""
    return in_sequence((*recreate_rollback_steps(spec, observed), _commit_step(spec)))


def plan_commit_version(spec: ClusterSpec) -> Plan:
    """Plan only the commit, for when etcd no longer accepts the older release."""
    return in_sequence((_commit_step(spec),))


def plan_keep_version(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """Plan the commit, and the new release for the members on unreachable hosts."""
    lost = (m.name for m in spec.members if not observed.hosts[m.host].facts.usable)
    cause = say("switching to etcd {version}", version=spec.version)
    members = recreate_rollback_steps(replace(spec, named=tuple(lost)), observed, cause)
    return in_sequence((*members, _commit_step(spec)))


def _preparation_steps(spec: ClusterSpec, observed: ObservedCluster) -> Iterator[Step]:
    """Yield the steps that can fail without changing the cluster."""
    yield quorum_check(spec)
    for host in spec.hosts:
        yield from image_steps(spec, host, observed)
        if spec.saves_raft_snapshot:
            cause = say("the members first restart on this version")
            yield Step(
                kind=StepKind.PULL_IMAGE,
                target=spec.former_version,
                host=host,
                cause=cause,
            )
    yield from safety_snapshot_steps(spec)
    if spec.checks_member_lists:
        cause = say("etcd 3.6 expels members that are marked as removed")
        yield Step(kind=StepKind.CHECK_MEMBER_LISTS, target=spec.name, cause=cause)


def _member_steps(spec: ClusterSpec, observed: ObservedCluster) -> Iterator[Step]:
    cause = say("switching to etcd {version}", version=spec.version)
    for member in spec.about:
        steps = tuple(recreate_steps(spec, member, observed, cause))
        if member.name in spec.saves_raft_snapshot:
            yield from _raft_snapshot_steps(spec, member, observed)
            again = recreate_steps(spec, member, None, cause)
            steps = tuple(step for step in again if step.kind != StepKind.HAND_OVER)
        yield from steps


def _raft_snapshot_steps(
    spec: ClusterSpec, member: MemberSpec, observed: ObservedCluster
) -> Iterator[Step]:
    """Yield an extra restart; `clusters.core.reconfiguration.wal_replay` says why."""
    cause = say("saves a Raft snapshot, so that no entry of etcd 3.4 is replayed")
    for step in recreate_steps(spec, member, observed, cause):
        if step.kind == StepKind.CREATE_MEMBER:
            yield replace(step, kind=StepKind.CREATE_FOR_RAFT_SNAPSHOT)
        elif step.kind != StepKind.SET_RESTART_POLICY:
            yield step


def _commit_step(spec: ClusterSpec) -> Step:
    return Step(
        kind=StepKind.COMMIT_VERSION,
        target=spec.name,
        cause=say("all members run this version"),
    )

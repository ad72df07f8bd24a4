"""Give members another release of etcd, one after the other.

Their release is written down once the cluster works as it does: from then on etcd takes
no older one.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from clusters.core.observed import ObservedCluster
from clusters.core.plan import Plan, Step, StepKind
from clusters.core.plan.joining import image_steps
from clusters.core.plan.membership import about
from clusters.core.plan.order import in_turn
from clusters.core.plan.renewing import renewing_steps, steps_as_before
from clusters.core.plan.snapshots import copy_steps, with_copy_first
from clusters.core.spec import ClusterSpec
from clusters.core.text import say
from clusters.core.upgrades import with_version


def upgraded(spec: ClusterSpec, request: Mapping[str, Any]) -> ClusterSpec:
    """The definition with the release that was asked for."""
    version = request.get("version_then", spec.version)
    then = with_version(spec, version, request.get("image_then", ""))
    then = with_copy_first(about(then, request), request)
    return replace(then, former_version=spec.version)


def plan_upgrade(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    return in_turn((*_before(spec, observed), *_members(spec, observed), _kept(spec)))


def plan_downgrade(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """No older release may start before all data is as it can read it."""
    prepare = Step(
        kind=StepKind.PREPARE_DOWNGRADE,
        target=spec.name,
        cause=say("an older version must be able to read the data"),
    )
    members = _members(spec, observed)
    return in_turn((*_before(spec, observed), prepare, *members, _kept(spec)))


def plan_no_downgrade(spec: ClusterSpec, observed: ObservedCluster) -> Plan:
    """The members with the newer release again, and nobody waits for the older one."""
    return in_turn((*steps_as_before(spec, observed), _kept(spec)))


def plan_no_return(spec: ClusterSpec) -> Plan:
    """All that is left when etcd takes no older release any more."""
    return in_turn((_kept(spec),))


def _before(spec: ClusterSpec, observed: ObservedCluster) -> Iterator[Step]:
    """What can fail without a trace."""
    yield Step(
        kind=StepKind.CHECK_CHANGE,
        target=spec.name,
        cause=say("the cluster must keep its quorum"),
    )
    for host in spec.hosts:
        yield from image_steps(spec, host, observed)
    yield from copy_steps(spec)


def _members(spec: ClusterSpec, observed: ObservedCluster) -> Iterator[Step]:
    cause = say("switching to etcd {version}", version=spec.version)
    for member in spec.about:
        yield from renewing_steps(spec, member, observed, cause)


def _kept(spec: ClusterSpec) -> Step:
    return Step(
        kind=StepKind.COMMIT_VERSION,
        target=spec.name,
        cause=say("all members run this version"),
    )

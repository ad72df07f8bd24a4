"""Preview the replacement of a member: its plan and validation problems."""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass

from clusters.core.errors import NotFoundError, Problem
from clusters.core.health.lost_data import is_lost
from clusters.core.members.fault_tolerance import (
    FaultTolerance,
    compute_fault_tolerance,
)
from clusters.core.members.replacement import replace_problems
from clusters.core.observed import (
    HostFacts,
    ObservedCluster,
    ObservedHost,
    ObservedImage,
    ObservedInstance,
    ObservedObject,
    RunState,
)
from clusters.core.plan import format_plan
from clusters.core.plan.replace import plan_replace, with_replacement
from clusters.core.request import HostCandidate
from clusters.core.spec import ClusterSpec, MemberSpec, Role
from clusters.core.text import say
from clusters.models import Cluster, Member, Observation
from clusters.queries.members.confirmation import plan_fingerprint
from clusters.queries.members.lookup import resolve_member_name
from clusters.queries.provisioning.previews import PlannedStep, planned_step


@dataclass(frozen=True, kw_only=True, slots=True)
class Replacement:
    """The preview of a member replacement, based on the last health check.

    `continues` means that an earlier attempt got stuck after the new member joined.
    `ledger` is the fault tolerance before, during and after it.
    """

    cluster: str
    member: str
    host: str
    generation: int
    is_lost: bool
    continues: bool
    ledger: FaultTolerance
    problems: tuple[Problem, ...]
    steps: tuple[PlannedStep, ...]
    text: str
    fingerprint: str = ""


def preview_replacement(name: str, member: str) -> Replacement:
    """Return the plan and its problems; NotFoundError for unknown names."""
    if cluster := Cluster.objects.filter(name=name).first():
        member = resolve_member_name(cluster.to_spec(), member)
    row = (
        Member.objects.select_related("cluster", "host")
        .filter(cluster__name=name, name=member)
        .first()
    )
    if row is None:
        raise NotFoundError(
            say(
                "{cluster} has no member named {name}.",
                cluster=name[:60],
                name=member[:60],
            ),
            code="no_such_member",
        )
    spec = row.cluster.to_spec()
    observations = _observations(row.cluster)
    serving = {
        one
        for one, observation in observations.items()
        if observation.facts.get("serves")
    }
    has_lost = member in observations and _has_lost_data(observations[member])
    continues = spec.member(member).role == Role.LEARNER and not has_lost
    target = with_replacement(spec, {"member": member, "continue": continues})
    steps = plan_replace(target, assumed_state(target))
    tolerance = compute_fault_tolerance(spec, target, serving, steps)
    result = {"member": member, "continue": continues}
    return Replacement(
        cluster=name,
        member=member,
        host=row.host.name,
        generation=row.cluster.generation,
        is_lost=has_lost,
        continues=continues,
        ledger=tolerance,
        problems=tuple(
            replace_problems(
                spec, spec.member(member), serving, is_lost=has_lost or continues
            )
        ),
        steps=tuple(map(planned_step, steps)),
        text=format_plan(steps),
        fingerprint=plan_fingerprint(row.cluster, tolerance, result),
    )


def _observations(cluster: Cluster) -> dict[str, Observation]:
    rows = Observation.objects.filter(member__cluster=cluster).select_related("member")
    return {row.member.name: row for row in rows if row.member is not None}


def _has_lost_data(observation: Observation) -> bool:
    """Return whether only a fresh copy of the data can bring the member back."""
    serves, cause = observation.facts.get("serves"), observation.facts.get("cause", "")
    return not serves and is_lost(observation.status, cause)


def hosts_without_release(
    spec: ClusterSpec, hosts: Iterable[str], candidates: Mapping[str, HostCandidate]
) -> tuple[str, ...]:
    """Return those of the hosts that lacked the release at their last check."""
    return tuple(
        host
        for host in hosts
        if (facts := candidates[host].facts) and spec.version not in facts.versions
    )


def assumed_state(
    spec: ClusterSpec,
    running: Collection[MemberSpec] = (),
    missing_image: Collection[str] = (),
    new_hosts: Collection[str] = (),
) -> ObservedCluster:
    """Build the observed state that a preview assumes.

    Every host has the image, since members ran on it, except those in `missing_image`.
    Likewise, only `new_hosts` lack the network. `running` are the members that run.
    """
    image = ObservedImage(id="", reference="", pinned="")
    network = ObservedObject(id="", name=spec.network_name)
    names = [(member.host, spec.instance(member)) for member in running]
    hosts = {
        host: ObservedHost(
            name=host,
            facts=HostFacts(usable=True),
            image=None if host in missing_image else image,
            network=None if host in new_hosts else network,
            instances={
                name: ObservedInstance(id="", name=name, state=RunState.RUNNING)
                for where, name in names
                if where == host
            },
        )
        for host in spec.hosts
    }
    return ObservedCluster(installation="", hosts=hosts)

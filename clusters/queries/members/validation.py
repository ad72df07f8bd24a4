"""Validate member changes against the last health check."""

from collections.abc import Callable, Iterator, Mapping

from clusters.core.errors import Problem
from clusters.core.etcd.releases import Version
from clusters.core.hosts.container_settings import setting_problems
from clusters.core.members.allocation import allocate_for_peer_url
from clusters.core.members.validation import (
    NO_QUORUM,
    all_serve_problems,
    choose_members_to_restart,
    even_size_problems,
    get_restart_order,
    joining_problems,
    leaving_problems,
    lost_address_problems,
    member_host_problems,
    move_leader_problems,
    name_problems,
    resize_problems,
    restarting_problems,
    size_problems,
    starting_problems,
    stopping_problems,
    survivor_warnings,
)
from clusters.core.provisioning.versions import resolve_version
from clusters.core.reconfiguration.options import option_change_problems
from clusters.core.reconfiguration.upgrades import (
    authentication_problems,
    choose_available_target,
    default_downgrade_target,
    default_upgrade_target,
    downgrade_problems,
    host_release_problems,
    is_older_patch,
    upgrade_problems,
)
from clusters.core.reconfiguration.wal_replay import is_step_to, marked_problem
from clusters.core.spec import MemberSpec
from clusters.core.text import say
from clusters.core.tls.stage_validation import mixed_release_problems
from clusters.core.tls.stages import Stage
from clusters.models.operation import OperationKind
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.members.bind_address import validate_bind_address
from clusters.queries.members.change_requests import ChangeContext
from clusters.queries.members.moves import validate_move
from clusters.queries.members.space import validate_space_fix
from clusters.queries.members.stop_start import (
    validate_cluster_start,
    validate_cluster_stop,
)
from clusters.queries.members.tls_changes import validate_stage
from clusters.queries.members.wal_replay import find_marked_members


def adoptable_members(context: ChangeContext) -> tuple[MemberSpec, ...]:
    """Return members added by hand but never started that the panel can run."""
    unknown_members = context.manual_changes["strangers"]
    urls = [unknown["url"] for unknown in unknown_members if not unknown["name"]]
    found = (
        allocate_for_peer_url(context.spec, url, context.candidates) for url in urls
    )
    return tuple(member for member in found if member is not None)


def target_version(context: ChangeContext) -> str:
    """Return the requested release, or the next one on the path."""
    spec = context.spec
    hosts = [context.candidates[host] for host in spec.hosts]
    if requested := context.change_request.version:
        requested = resolve_version(
            requested,
            hosts,
            image=context.change_request.image,
            running=spec.version,
        )
        return str(Version.parse(requested) or requested)
    is_upgrade = context.change_request.kind == OperationKind.UPGRADE
    goal = default_upgrade_target if is_upgrade else default_downgrade_target
    if spec.capabilities.images:
        return goal(spec.version)
    return choose_available_target(spec.version, goal(spec.version), hosts)


def _validate_add(context: ChangeContext) -> Iterator[Problem]:
    spec, change_request = context.spec, context.change_request
    yield from size_problems(spec, spec.size + 1, "members")
    yield from name_problems(spec, change_request.name)
    yield from joining_problems(
        spec, context.observed, change_request.hosts, context.candidates
    )
    yield from even_size_problems(spec.size + 1)


def _validate_remove(context: ChangeContext) -> Iterator[Problem]:
    problems = tuple(leaving_problems(context.spec, context.member))
    yield from problems
    if context.member.counts_toward_size and not problems:
        yield from even_size_problems(context.spec.size - 1)


def _validate_resize(context: ChangeContext) -> Iterator[Problem]:
    spec, change_request = context.spec, context.change_request
    yield from resize_problems(spec, change_request.size)
    if change_request.size > spec.size:
        yield from joining_problems(
            spec, context.observed, change_request.hosts, context.candidates
        )


def _validate_restart(context: ChangeContext) -> Iterator[Problem]:
    """Validate a restart of one member, or of the cluster."""
    spec, observed, candidates = context.spec, context.observed, context.candidates
    if context.change_request.member:
        found = tuple(member_host_problems([context.member], candidates))
        found = found or tuple(restarting_problems(context.member, observed))
        found = found or tuple(
            lost_address_problems(spec, [context.member.name], observed)
        )
        yield from found or survivor_warnings(context.member, observed)
    elif names := choose_members_to_restart(spec, observed, candidates):
        yield from member_host_problems(map(spec.member, names), candidates)
        yield from lost_address_problems(spec, names, observed)
    else:
        yield NO_QUORUM


def _validate_stop(context: ChangeContext) -> Iterator[Problem]:
    found = tuple(member_host_problems([context.member], context.candidates))
    yield from found or stopping_problems(context.member, context.observed)


def _validate_start(context: ChangeContext) -> Iterator[Problem]:
    found = tuple(member_host_problems([context.member], context.candidates))
    found = found or tuple(starting_problems(context.member, context.observed))
    names = [context.member.name]
    yield from found or lost_address_problems(context.spec, names, context.observed)


def _validate_rolling(context: ChangeContext) -> Iterator[Problem]:
    """Require a quorum for a change applied to one member at a time."""
    if not get_restart_order(context.spec, context.observed):
        yield NO_QUORUM


def _validate_configure(context: ChangeContext) -> Iterator[Problem]:
    spec, change_request = context.spec, context.change_request
    problems = tuple(
        setting_problems(
            spec, change_request.container, context.candidates, context.db_size
        )
    )
    yield from problems
    if all(problem.can_accept for problem in problems):
        yield from option_change_problems(
            spec, change_request.options, change_request.container, context.db_size
        )
    yield from member_host_problems(spec.members, context.candidates)
    yield from all_serve_problems(context.spec, context.observed)


def _validate_upgrade(context: ChangeContext) -> Iterator[Problem]:
    goal = target_version(context)
    yield from upgrade_problems(
        context.spec, goal, context.change_request.image, context.observed.releases
    )
    if is_older_patch(context.spec.version, goal):
        yield from mixed_release_problems(context.spec, goal)
    if context.has_authentication:
        yield from authentication_problems(context.spec.version, goal)
    if is_step_to("3.6", context.spec.version, goal) and (
        marked := find_marked_members(find_cluster(context.spec.name))
    ):
        yield marked_problem(context.spec, marked)
    yield from _validate_release_change(context, goal)


def _validate_downgrade(context: ChangeContext) -> Iterator[Problem]:
    goal = target_version(context)
    yield from downgrade_problems(
        context.spec, goal, context.change_request.image, context.observed.releases
    )
    yield from mixed_release_problems(context.spec, goal)
    yield from _validate_release_change(context, goal)


def _validate_release_change(context: ChangeContext, goal: str) -> Iterator[Problem]:
    """Require all members to serve, so that they can agree on a cluster version."""
    yield from member_host_problems(context.spec.members, context.candidates)
    down = [
        m.name for m in context.spec.peers if m.name not in context.observed.serving
    ]
    if down:
        text = say(
            "{names} must serve first: a version change needs all members.",
            names=", ".join(down),
        )
        yield Problem(field="members", code="other_member_down", text=text)
    candidates = [context.candidates[host] for host in context.spec.hosts]
    if not context.spec.capabilities.images:
        yield from host_release_problems(candidates, goal)


def _validate_align(context: ChangeContext) -> Iterator[Problem]:
    """Validate an align; members running elsewhere can stay but not be adopted."""
    unknown_members, missing = (
        context.manual_changes["strangers"],
        context.manual_changes["missing"],
    )
    if not unknown_members and not missing:
        text = say("etcd's member list matches the configuration.")
        yield Problem(field="members", code="nothing_to_align", text=text)
    elif (
        context.change_request.keeps and not missing and not adoptable_members(context)
    ):
        names = ", ".join(
            unknown["name"] or unknown["url"] for unknown in unknown_members
        )
        text = say(
            "The panel cannot start or stop {names}, so it cannot be added to the "
            "configuration. Remove the member, or leave it as it is.",
            names=names,
        )
        yield Problem(field="members", code="member_elsewhere", text=text)


VALIDATORS: Mapping[OperationKind, Callable[[ChangeContext], Iterator[Problem]]] = {
    OperationKind.ADD: _validate_add,
    OperationKind.REMOVE: _validate_remove,
    OperationKind.RESIZE: _validate_resize,
    OperationKind.MOVE: validate_move,
    OperationKind.ALIGN: _validate_align,
    OperationKind.LEAD: lambda context: move_leader_problems(
        context.member, context.observed
    ),
    OperationKind.STOP: _validate_stop,
    OperationKind.START: _validate_start,
    OperationKind.RESTART: _validate_restart,
    OperationKind.STOP_CLUSTER: validate_cluster_stop,
    OperationKind.START_CLUSTER: validate_cluster_start,
    OperationKind.CONFIGURE: _validate_configure,
    OperationKind.BIND: validate_bind_address,
    OperationKind.UPGRADE: _validate_upgrade,
    OperationKind.DOWNGRADE: _validate_downgrade,
    **dict.fromkeys(map(OperationKind, Stage), validate_stage),
    OperationKind.COMPACT: lambda _context: iter(()),
    OperationKind.DEFRAGMENT: _validate_rolling,
    OperationKind.CLEAR_ALARMS: lambda _context: iter(()),
    OperationKind.FREE_SPACE: lambda _context: iter(()),
    OperationKind.FIX_SPACE: validate_space_fix,
}

"""What stands against a change of members, by what was last seen of them."""

from collections.abc import Callable, Iterator, Mapping

from clusters.core.container_settings import setting_problems
from clusters.core.errors import Problem
from clusters.core.member_rules import (
    all_serve_problems,
    even_size_problems,
    get_restart_order,
    joining_problems,
    leaving_problems,
    move_leader_problems,
    name_problems,
    resize_problems,
    size_problems,
    starting_problems,
    stopping_problems,
)
from clusters.core.newcomers import allocate_for_peer_url
from clusters.core.option_changes import option_change_problems
from clusters.core.releases import Version
from clusters.core.spec import MemberSpec
from clusters.core.text import say
from clusters.core.upgrades import (
    authentication_problems,
    default_downgrade_target,
    default_upgrade_target,
    downgrade_problems,
    host_release_problems,
    upgrade_problems,
)
from clusters.core.version_choice import resolve_version
from clusters.models.operation import OperationKind
from clusters.queries.wishes import ChangeContext


def adoptable_members(asked: ChangeContext) -> tuple[MemberSpec, ...]:
    """Members that somebody has announced by hand, and that can run here."""
    strangers = asked.manual_changes["strangers"]
    urls = [stranger["url"] for stranger in strangers if not stranger["name"]]
    found = (allocate_for_peer_url(asked.spec, url, asked.candidates) for url in urls)
    return tuple(member for member in found if member is not None)


def target_version(asked: ChangeContext) -> str:
    """The release that was asked for, or the next one on the way."""
    if written := asked.change_request.version:
        hosts = [asked.candidates[host] for host in asked.spec.hosts]
        written = resolve_version(
            written, hosts, image=asked.change_request.image, running=asked.spec.version
        )
        return str(Version.parse(written) or written)
    is_upgrade = asked.change_request.kind == OperationKind.UPGRADE
    goal = default_upgrade_target if is_upgrade else default_downgrade_target
    return goal(asked.spec.version)


def _validate_add(asked: ChangeContext) -> Iterator[Problem]:
    spec, wish = asked.spec, asked.change_request
    yield from size_problems(spec, spec.size + 1, "members")
    yield from name_problems(spec, wish.name)
    yield from joining_problems(spec, asked.observed, wish.hosts, asked.candidates)
    yield from even_size_problems(spec.size + 1)


def _validate_remove(asked: ChangeContext) -> Iterator[Problem]:
    wrong = tuple(leaving_problems(asked.spec, asked.member))
    yield from wrong
    if asked.member.counts and not wrong:
        yield from even_size_problems(asked.spec.size - 1)


def _validate_resize(asked: ChangeContext) -> Iterator[Problem]:
    spec, wish = asked.spec, asked.change_request
    yield from resize_problems(spec, wish.size)
    if wish.size > spec.size:
        yield from joining_problems(spec, asked.observed, wish.hosts, asked.candidates)


def _validate_restart(asked: ChangeContext) -> Iterator[Problem]:
    """One member, or all that run."""
    if asked.change_request.member:
        yield from stopping_problems(asked.member, asked.observed)
    else:
        yield from _validate_rolling(asked)


def _validate_rolling(asked: ChangeContext) -> Iterator[Problem]:
    """There must be somebody to whom it can be done."""
    if not get_restart_order(asked.spec, asked.observed):
        text = say("The cluster has no quorum. Start its members first.")
        yield Problem(field="members", code="no_quorum", text=text)


def _validate_configure(asked: ChangeContext) -> Iterator[Problem]:
    spec, wish = asked.spec, asked.change_request
    wrong = tuple(
        setting_problems(spec, wish.container, asked.candidates, asked.db_size)
    )
    yield from wrong
    if all(problem.can_accept for problem in wrong):
        yield from option_change_problems(
            spec, wish.options, wish.container, asked.db_size
        )
    yield from all_serve_problems(asked.spec, asked.observed)


def _validate_upgrade(asked: ChangeContext) -> Iterator[Problem]:
    goal = target_version(asked)
    yield from upgrade_problems(
        asked.spec, goal, asked.change_request.image, asked.observed.releases
    )
    if asked.has_authentication:
        yield from authentication_problems(asked.spec.version, goal)
    yield from _validate_release_change(asked, goal)


def _validate_downgrade(asked: ChangeContext) -> Iterator[Problem]:
    goal = target_version(asked)
    yield from downgrade_problems(
        asked.spec, goal, asked.change_request.image, asked.observed.releases
    )
    yield from _validate_release_change(asked, goal)


def _validate_release_change(asked: ChangeContext, goal: str) -> Iterator[Problem]:
    """Only when all members run do they agree on how they work together."""
    down = [m.name for m in asked.spec.peers if m.name not in asked.observed.serving]
    if down:
        text = say(
            "{names} must serve first: a version change needs all members.",
            names=", ".join(down),
        )
        yield Problem(field="members", code="other_member_down", text=text)
    offers = [asked.candidates[host] for host in asked.spec.hosts]
    if not asked.spec.capabilities.images:
        yield from host_release_problems(offers, goal)


def _validate_align(asked: ChangeContext) -> Iterator[Problem]:
    """What runs elsewhere can stay in the list, but not come under the panel."""
    strangers, missing = (
        asked.manual_changes["strangers"],
        asked.manual_changes["missing"],
    )
    if not strangers and not missing:
        text = say("etcd's member list matches the configuration.")
        yield Problem(field="members", code="nothing_to_align", text=text)
    elif asked.change_request.keeps and not missing and not adoptable_members(asked):
        names = ", ".join(stranger["name"] or stranger["url"] for stranger in strangers)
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
    OperationKind.ALIGN: _validate_align,
    OperationKind.LEAD: lambda asked: move_leader_problems(
        asked.member, asked.observed
    ),
    OperationKind.STOP: lambda asked: stopping_problems(asked.member, asked.observed),
    OperationKind.START: lambda asked: starting_problems(asked.member, asked.observed),
    OperationKind.RESTART: _validate_restart,
    OperationKind.CONFIGURE: _validate_configure,
    OperationKind.UPGRADE: _validate_upgrade,
    OperationKind.DOWNGRADE: _validate_downgrade,
    OperationKind.COMPACT: lambda _asked: iter(()),
    OperationKind.DEFRAGMENT: _validate_rolling,
    OperationKind.CLEAR_ALARMS: lambda _asked: iter(()),
    OperationKind.FREE_SPACE: lambda _asked: iter(()),
}

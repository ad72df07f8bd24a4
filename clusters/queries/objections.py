"""What stands against a change of members, by what was last seen of them."""

from collections.abc import Callable, Iterator, Mapping

from clusters.core.container_settings import setting_problems
from clusters.core.errors import Problem
from clusters.core.member_rules import (
    all_serve_problems,
    even_problem,
    in_turns,
    joining_problems,
    leading_problems,
    leaving_problems,
    name_problems,
    odd_size_problems,
    size_problems,
    starting_problems,
    stopping_problems,
)
from clusters.core.newcomers import adopted
from clusters.core.option_changes import change_problems
from clusters.core.releases import Version
from clusters.core.spec import MemberSpec
from clusters.core.text import say
from clusters.core.upgrades import (
    authentication_problems,
    downgrade_problems,
    goal_of_downgrade,
    goal_of_upgrade,
    host_release_problems,
    upgrade_problems,
)
from clusters.core.version_choice import resolve_version
from clusters.models.operation import Kind
from clusters.queries.wishes import Question


def adoptable(asked: Question) -> tuple[MemberSpec, ...]:
    """Members that somebody has announced by hand, and that can run here."""
    strangers = asked.manual_changes["strangers"]
    urls = [stranger["url"] for stranger in strangers if not stranger["name"]]
    found = (adopted(asked.spec, url, asked.candidates) for url in urls)
    return tuple(member for member in found if member is not None)


def goal_of(asked: Question) -> str:
    """The release that was asked for, or the next one on the way."""
    if written := asked.change_request.version:
        hosts = [asked.candidates[host] for host in asked.spec.hosts]
        written = resolve_version(
            written, hosts, image=asked.change_request.image, running=asked.spec.version
        )
        return str(Version.parse(written) or written)
    is_upgrade = asked.change_request.kind == Kind.UPGRADE
    goal = goal_of_upgrade if is_upgrade else goal_of_downgrade
    return goal(asked.spec.version)


def _adding(asked: Question) -> Iterator[Problem]:
    spec, wish = asked.spec, asked.change_request
    yield from size_problems(spec, spec.size + 1, "members")
    yield from name_problems(spec, wish.name)
    yield from joining_problems(spec, asked.observed, wish.hosts, asked.candidates)
    yield from even_problem(spec.size + 1)


def _removing(asked: Question) -> Iterator[Problem]:
    wrong = tuple(leaving_problems(asked.spec, asked.member))
    yield from wrong
    if asked.member.counts and not wrong:
        yield from even_problem(asked.spec.size - 1)


def _resizing(asked: Question) -> Iterator[Problem]:
    spec, wish = asked.spec, asked.change_request
    yield from odd_size_problems(spec, wish.size)
    if wish.size > spec.size:
        yield from joining_problems(spec, asked.observed, wish.hosts, asked.candidates)


def _restarting(asked: Question) -> Iterator[Problem]:
    """One member, or all that run."""
    if asked.change_request.member:
        yield from stopping_problems(asked.member, asked.observed)
    else:
        yield from _in_turn(asked)


def _in_turn(asked: Question) -> Iterator[Problem]:
    """There must be somebody to whom it can be done."""
    if not in_turns(asked.spec, asked.observed):
        text = say("The cluster has no quorum. Start its members first.")
        yield Problem(field="members", code="no_quorum", text=text)


def _configuring(asked: Question) -> Iterator[Problem]:
    spec, wish = asked.spec, asked.change_request
    wrong = tuple(
        setting_problems(spec, wish.container, asked.candidates, asked.db_size)
    )
    yield from wrong
    if all(problem.can_accept for problem in wrong):
        yield from change_problems(spec, wish.options, wish.container, asked.db_size)
    yield from all_serve_problems(asked.spec, asked.observed)


def _upgrading(asked: Question) -> Iterator[Problem]:
    goal = goal_of(asked)
    yield from upgrade_problems(
        asked.spec, goal, asked.change_request.image, asked.observed.releases
    )
    if asked.has_authentication:
        yield from authentication_problems(asked.spec.version, goal)
    yield from _new_release(asked, goal)


def _downgrading(asked: Question) -> Iterator[Problem]:
    goal = goal_of(asked)
    yield from downgrade_problems(
        asked.spec, goal, asked.change_request.image, asked.observed.releases
    )
    yield from _new_release(asked, goal)


def _new_release(asked: Question, goal: str) -> Iterator[Problem]:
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


def _aligning(asked: Question) -> Iterator[Problem]:
    """What runs elsewhere can stay in the list, but not come under the panel."""
    strangers, missing = (
        asked.manual_changes["strangers"],
        asked.manual_changes["missing"],
    )
    if not strangers and not missing:
        text = say("etcd's member list matches the configuration.")
        yield Problem(field="members", code="nothing_to_align", text=text)
    elif asked.change_request.keeps and not missing and not adoptable(asked):
        names = ", ".join(stranger["name"] or stranger["url"] for stranger in strangers)
        text = say(
            "The panel cannot start or stop {names}, so it cannot be added to the "
            "configuration. Remove the member, or leave it as it is.",
            names=names,
        )
        yield Problem(field="members", code="member_elsewhere", text=text)


OBJECTIONS: Mapping[Kind, Callable[[Question], Iterator[Problem]]] = {
    Kind.ADD: _adding,
    Kind.REMOVE: _removing,
    Kind.RESIZE: _resizing,
    Kind.ALIGN: _aligning,
    Kind.LEAD: lambda asked: leading_problems(asked.member, asked.observed),
    Kind.STOP: lambda asked: stopping_problems(asked.member, asked.observed),
    Kind.START: lambda asked: starting_problems(asked.member, asked.observed),
    Kind.RESTART: _restarting,
    Kind.CONFIGURE: _configuring,
    Kind.UPGRADE: _upgrading,
    Kind.DOWNGRADE: _downgrading,
    Kind.COMPACT: lambda _asked: iter(()),
    Kind.DEFRAGMENT: _in_turn,
    Kind.CLEAR_ALARMS: lambda _asked: iter(()),
    Kind.FREE_SPACE: lambda _asked: iter(()),
}

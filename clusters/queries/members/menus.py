"""The actions that can work on a member, as far as its last health check tells.

Each action's own page checks again, and also considers the hosts.
"""

from collections.abc import Iterator, Sequence

from clusters.core.etcd.topology import quorum
from clusters.core.health.addresses import ADDRESS_CHANGED, ADDRESS_NOT_HERE
from clusters.core.health.lost_data import DATA_REMOVED, OTHER_HOME
from clusters.core.health.reachability import HOST_UNREACHABLE
from clusters.core.health.status import MemberStatus
from clusters.core.members.replacement import can_add_while_member_down
from clusters.core.members.validation import can_join_while_member_down
from clusters.core.spec import Role
from clusters.queries.members.rows import REMOVED, Condition, MemberRow

_CANNOT_START = {HOST_UNREACHABLE, ADDRESS_CHANGED, ADDRESS_NOT_HERE, DATA_REMOVED}


def member_menu(
    member: MemberRow, members: Sequence[MemberRow], version: str, *, is_store: bool
) -> list[str]:
    """Return the names of the menu's entries. `members` are all of its cluster."""
    if member.label == REMOVED:
        return ["adopt"]
    if member.cause == OTHER_HOME:
        return []
    entries = [*_instance_actions(member)]
    if member.role != Role.PROXY:
        voters = [m for m in members if m.role == Role.VOTER and not _is_joining(m)]
        entries += _voter_actions(member, voters, version)
        entries += _cures(member, voters, version)
    return [entry for entry in entries if not (is_store and entry == "move")]


def _instance_actions(member: MemberRow) -> Iterator[str]:
    if member.cause == HOST_UNREACHABLE:
        yield "host"
    if _cannot_start(member) or _is_joining(member):
        return
    if member.status == MemberStatus.UNSTARTED:
        yield "start"
        return
    yield "restart"
    if member.status != MemberStatus.PROXY:
        yield "stop"


def _voter_actions(
    member: MemberRow, voters: Sequence[MemberRow], version: str
) -> Iterator[str]:
    if member not in voters or not _may_serve(member) or not _has_quorum(voters):
        return
    if not member.is_leader and len(voters) > 1:
        yield "lead"
    if all(map(_may_serve, voters)) or can_join_while_member_down(version, len(voters)):
        yield "move"


def _cures(
    member: MemberRow, voters: Sequence[MemberRow], version: str
) -> Iterator[str]:
    others = [voter for voter in voters if voter.name != member.name]
    if others and _has_quorum(others):
        can_join = all(map(_may_serve, others)) or can_add_while_member_down(version)
        if can_join and (member.is_lost or not _is_joining(member)):
            yield "replace"
        if _has_quorum(voters):
            yield "remove"
    elif _cannot_start(member):
        startable = sum(not _cannot_start(voter) for voter in voters)
        if startable < quorum(len(voters)):
            yield "recover"


def _has_quorum(voters: Sequence[MemberRow]) -> bool:
    return sum(map(_may_serve, voters)) >= quorum(len(voters))


def _may_serve(member: MemberRow) -> bool:
    return member.condition in {MemberStatus.STARTED, MemberStatus.UNKNOWN}


def _cannot_start(member: MemberRow) -> bool:
    return member.is_lost or member.cause in _CANNOT_START


def _is_joining(member: MemberRow) -> bool:
    return member.condition == Condition.JOINING

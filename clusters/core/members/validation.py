"""Validation of changes to a cluster's members.

Each interface validates against the last observation, and the worker validates again
with fresh reports.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

from clusters.core.errors import (
    Problem,
    field_problem,
    warning_problem,
)
from clusters.core.etcd.topology import MAX_SIZE, SIZES, quorum
from clusters.core.health.addresses import ADDRESS_NOT_HERE
from clusters.core.hosts.validation import unusable_host_problems
from clusters.core.members.eligibility import get_default_hosts, new_host_problems
from clusters.core.members.fault_tolerance import FaultTolerance, QuorumState
from clusters.core.members.replacement import can_add_while_member_down
from clusters.core.names import is_dns_label
from clusters.core.provisioning.validation import dns_label_message
from clusters.core.request import HostCandidate
from clusters.core.spec import ClusterSpec, MemberSpec, Role
from clusters.core.text import Text, say

BREAKS_QUORUM = "breaks_quorum"
NO_QUORUM = Problem(
    field="members", code="no_quorum", text=say("The cluster has no quorum.")
)
# From this many voters on, newer releases can add a member while another is down.
_MIN_VOTERS_TO_ADD_WHILE_DOWN = 5


@dataclass(frozen=True, kw_only=True, slots=True)
class ObservedMembers:
    """Names of the members that serve, run, have lost their data, or lead.

    `absent` members are known to take no part in raft, and `leaderless` ones answer but
    do not serve. `emptied` members still run on deleted files. The hosts of those
    `without_address` lack their bind address. `releases` are the etcd versions that the
    members run.
    """

    serving: frozenset[str] = frozenset()
    running: frozenset[str] = frozenset()
    lost: frozenset[str] = frozenset()
    absent: frozenset[str] = frozenset()
    leaderless: frozenset[str] = frozenset()
    emptied: frozenset[str] = frozenset()
    without_address: frozenset[str] = frozenset()
    leader: str = ""
    releases: frozenset[str] = frozenset()


def is_quorum_lost(spec: ClusterSpec, observed: ObservedMembers) -> bool:
    """Return whether the loss is certain: silent members may still serve clients."""
    voters = {member.name for member in spec.voters if member.counts_toward_size}
    too_few = len(voters - observed.absent) < quorum(len(voters))
    return not observed.serving and (too_few or bool(observed.leaderless))


def quorum_problems(
    tolerance: FaultTolerance, *, can_accept: bool
) -> Iterator[Problem]:
    """Yield a problem if the cluster has no quorum or would lose it.

    etcd itself rejects membership changes that break the quorum, so those cannot be
    accepted.
    """
    if not tolerance.now.has_quorum:
        yield NO_QUORUM
    elif not tolerance.keeps_quorum:
        worst = tolerance.after if tolerance.during.has_quorum else tolerance.during
        yield Problem(
            field="members",
            code=BREAKS_QUORUM,
            text=_quorum_loss_message(worst, tolerance.now),
            can_accept=can_accept,
        )


def _quorum_loss_message(worst: QuorumState, now: QuorumState) -> Text:
    if now.voters == 1:
        return say("This is the only member: reads and writes fail while it is down.")
    return say(
        "No quorum: fewer than {needed} of {voters} voters would serve. Writes and "
        "linearizable reads would stop.",
        voters=worst.voters,
        needed=worst.needed,
    )


def size_problems(spec: ClusterSpec, size: int, field: str) -> Iterator[Problem]:
    """Validate the number of voters."""
    if spec.is_store:
        text = say(
            "{name} is a discovery store, which always has exactly one member.",
            name=spec.name,
        )
        yield field_problem(field, "store_has_one_member", text)
    elif not 1 <= size <= MAX_SIZE:
        text = say("A cluster has 1 to {most} members.", most=MAX_SIZE)
        yield field_problem(field, "size_invalid", text)


def resize_problems(spec: ClusterSpec, size: int) -> Iterator[Problem]:
    """Validate the target size of a resize, which must be odd."""
    yield from size_problems(spec, size, "size")
    if 1 <= size <= MAX_SIZE and size not in SIZES:
        text = say(
            "Choose 1, 3, 5 or 7 members: an even number adds no fault tolerance."
        )
        yield field_problem("size", "size_invalid", text)
    elif size == spec.size:
        text = say("The cluster already has this size ({size}).", size=size)
        yield field_problem("size", "size_unchanged", text)


def even_size_problems(size: int) -> Iterator[Problem]:
    """Warn if adding or removing a member results in an even size."""
    if size % 2 == 0:
        text = say(
            "With {size} voters the cluster survives no more failures than with "
            "{less}, and a failure is more likely.",
            size=size,
            less=size - 1,
        )
        yield Problem(field="members", code="size_even", text=text, can_accept=True)


def can_join_while_member_down(version: str, voters: int) -> bool:
    return (
        can_add_while_member_down(version) and voters >= _MIN_VOTERS_TO_ADD_WHILE_DOWN
    )


def joining_problems(
    spec: ClusterSpec,
    observed: ObservedMembers,
    hosts: Sequence[str],
    candidates: Mapping[str, HostCandidate],
) -> Iterator[Problem]:
    """Check that members can join now, and on these hosts."""
    voters = [member.name for member in spec.voters if member.counts_toward_size]
    down = [name for name in voters if name not in observed.serving]
    if down and not can_join_while_member_down(spec.version, len(voters)):
        text = say(
            "{names} must serve first: etcd {version} adds no member while "
            "another one is down.",
            names=", ".join(down),
            version=spec.version,
        )
        yield field_problem("members", "other_member_down", text)
    if candidates and not hosts and not get_default_hosts(spec, candidates):
        hosts = spec.hosts  # to report why none of them is eligible
    for host in dict.fromkeys(hosts):
        yield from new_host_problems(spec, host, candidates)


def member_host_problems(
    members: Iterable[MemberSpec], candidates: Mapping[str, HostCandidate]
) -> Iterator[Problem]:
    """Require usable hosts for the members that a change stops or starts."""
    for host in dict.fromkeys(member.host for member in members):
        yield from unusable_host_problems(candidates[host])


def name_problems(spec: ClusterSpec, name: str) -> Iterator[Problem]:
    """Validate a new member's name; if it is empty, the panel chooses one."""
    if name and not is_dns_label(name):
        yield field_problem("name", "name_invalid", dns_label_message())
    elif any(member.name == name for member in spec.members):
        text = say(
            "{cluster} already has a member named {name}.", cluster=spec.name, name=name
        )
        yield field_problem("name", "name_taken", text)
    elif any(old.member == name for old in spec.old_data):
        text = say(
            "The data of an earlier {name} is kept for a day. Choose another name.",
            name=name,
        )
        yield field_problem("name", "name_taken", text)


def leaving_problems(spec: ClusterSpec, member: MemberSpec) -> Iterator[Problem]:
    if member.role == Role.PROXY:
        text = say("{name} is a proxy, not a member.", name=member.name)
        yield field_problem("member", "member_is_proxy", text)
    elif spec.size == 1 and member.counts_toward_size:
        text = say(
            "{name} is the only member. Delete the cluster if you no longer need it.",
            name=member.name,
        )
        yield field_problem("member", "last_member", text)


def move_leader_problems(
    member: MemberSpec, observed: ObservedMembers
) -> Iterator[Problem]:
    """Check that the member can lead; writes block while etcd waits for it."""
    if member.role != Role.VOTER:
        text = say(
            "{name} is not a voting member, so it cannot be the leader.",
            name=member.name,
        )
        yield field_problem("member", "member_not_voter", text)
    elif member.name not in observed.serving:
        text = say(
            "{name} is not serving, so it cannot be the leader.", name=member.name
        )
        yield field_problem("member", "member_down", text)


def starting_problems(
    member: MemberSpec, observed: ObservedMembers
) -> Iterator[Problem]:
    if member.name in observed.lost:
        yield _lost_problem(member)
    elif member.name in observed.running and not member.is_stopped:
        text = say("{name} is already running.", name=member.name)
        yield field_problem("member", "member_running", text)


def restarting_problems(
    member: MemberSpec, observed: ObservedMembers
) -> Iterator[Problem]:
    """Allow restarting any member that has its data, unless a user stopped it."""
    if member.name in observed.lost | observed.emptied:
        yield _lost_problem(member)
    elif member.is_stopped or member.waits_to_join:
        yield _not_running_problem(member)


def survivor_warnings(
    member: MemberSpec, observed: ObservedMembers
) -> Iterator[Problem]:
    """Warn that a restarted member serves no clients until there is a quorum."""
    if member.name in observed.leaderless and not observed.serving:
        text = say(
            "{name} still answers serializable reads. After a restart, it answers "
            "nothing until the cluster has a quorum. Start the other members or "
            "recover the cluster instead.",
            name=member.name,
        )
        yield warning_problem("accept", "stops_answering", text)


def _lost_problem(member: MemberSpec) -> Problem:
    text = say("{name} has lost its data and cannot start.", name=member.name)
    return field_problem("member", "member_lost", text)


def stopping_problems(
    member: MemberSpec, observed: ObservedMembers
) -> Iterator[Problem]:
    if member.name not in observed.running:
        yield _not_running_problem(member)


def _not_running_problem(member: MemberSpec) -> Problem:
    text = say("{name} is not running.", name=member.name)
    return field_problem("member", "member_not_running", text)


def lost_address_problems(
    spec: ClusterSpec, names: Iterable[str], observed: ObservedMembers
) -> Iterator[Problem]:
    """Refuse to start members at an address that their host no longer has."""
    lost = [name for name in names if name in observed.without_address]
    if not lost:
        return
    member = spec.member(lost[0])
    advice = say("Give the machine that address back, or replace {name}.", name=lost[0])
    if not observed.serving:
        advice = say(
            "Give the machine that address back, or recover the cluster, which keeps "
            "its data ({command}).",
            command=f"etcdpanel cluster recover {spec.name}",
        )
    why = say(
        "{name} cannot start, because {host} no longer has its address {address}.",
        name=member.name,
        host=member.host,
        address=spec.bind_address_of(member),
    )
    text = say("{first} {then}", first=why, then=advice)
    yield field_problem("members", ADDRESS_NOT_HERE, text)


def down_member_problems(
    spec: ClusterSpec, observed: ObservedMembers, reason: Callable[[str], Text]
) -> Iterator[Problem]:
    """Require all members to serve; `reason` gets the names of those that do not."""
    down = [
        m.name for m in spec.peers if m.is_stopped or m.name not in observed.serving
    ]
    if not down:
        return
    names = ", ".join(down)
    advice = say("Start, replace or remove {names}.", names=names)
    if lost := next(lost_address_problems(spec, down, observed), None):
        advice = lost.text
    elif not observed.serving:  # no member can be replaced or removed
        advice = say(
            "Start the members. If they cannot serve again, recover the cluster "
            "({command}).",
            command=f"etcdpanel cluster recover {spec.name}",
        )
    text = say("{first} {then}", first=reason(names), then=advice)
    yield field_problem("members", "other_member_down", text)


def get_restart_order(spec: ClusterSpec, observed: ObservedMembers) -> tuple[str, ...]:
    """Return the running voters with the leader last, so leadership moves once."""
    running = [
        m.name for m in spec.voters if m.name in observed.running and not m.is_stopped
    ]
    return tuple(sorted(running, key=lambda name: name == observed.leader))


def choose_members_to_restart(
    spec: ClusterSpec,
    observed: ObservedMembers,
    candidates: Mapping[str, HostCandidate],
) -> tuple[str, ...]:
    """Return the members that a restart of the cluster restarts.

    Without a quorum these are only the absent ones that can start: the others just wait
    for them.
    """
    absent = tuple(
        member.name
        for member in spec.voters
        if member.name in observed.absent
        and candidates[member.host].is_usable
        and not any(restarting_problems(member, observed))
    )
    if absent and not observed.serving:
        return absent
    return get_restart_order(spec, observed)


def get_rollout_order(spec: ClusterSpec, observed: ObservedMembers) -> tuple[str, ...]:
    """Return all members: those that are not running voters, then the restart order."""
    running = get_restart_order(spec, observed)
    return (*(m.name for m in spec.members if m.name not in running), *running)


def all_serve_problems(
    spec: ClusterSpec, observed: ObservedMembers
) -> Iterator[Problem]:
    """Require all members not stopped by a user to serve before others restart."""
    expected = [m.name for m in spec.peers if not m.is_stopped]
    down = ", ".join(name for name in expected if name not in observed.serving)
    if down:
        text = say("{names} must serve first.", names=down)
        yield field_problem("members", "other_member_down", text)


def choose_members_to_remove(
    spec: ClusterSpec,
    count: int,
    observed: ObservedMembers,
    candidates: Mapping[str, HostCandidate],
) -> tuple[str, ...]:
    """Choose the members to remove when the user names none.

    Members that are down go first, then those on drained hosts, then those in the
    fullest zone and on the fullest host, the newest first and the leader last.
    """
    staying = [member for member in spec.peers if member.counts_toward_size]
    removed: list[str] = []
    while len(removed) < count:
        load = Counter(member.host for member in staying)
        zones = Counter(candidates[member.host].zone for member in staying)
        ranks = [
            (
                m.name in observed.serving,
                not candidates[m.host].is_drained,
                -(zones[zone] if (zone := candidates[m.host].zone) else load[m.host]),
                -load[m.host],
                m.name == observed.leader,
                -number,
            )
            for number, m in enumerate(staying)
        ]
        removed.append(staying.pop(ranks.index(min(ranks))).name)
    return tuple(removed)

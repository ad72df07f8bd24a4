"""Validate maintenance of an external cluster, and describe its result."""

from collections.abc import Iterator, Mapping
from typing import Any

from clusters.core.errors import Problem
from clusters.core.etcd.defragmentation import describe_risk
from clusters.core.etcd.topology import failures_left, quorum
from clusters.core.external.snapshots import ApplicationKeys
from clusters.core.members.fault_tolerance import FaultTolerance, QuorumState
from clusters.core.members.validation import (
    ObservedMembers,
    get_restart_order,
    move_leader_problems,
)
from clusters.core.spec import ClusterSpec, MemberSpec, Role
from clusters.core.text import NOTHING, Text, say

MEMBERS_SKIPPED = "members_skipped"
UNSAFE_DEFRAGMENTATION = "unsafe_defragmentation"
KUBERNETES_COMPACTS = "kubernetes_compacts"
LEADER_NOT_REACHABLE = say(
    "The leader is not reachable from here, and only the leader can hand over. Add an "
    "endpoint for it."
)
_DEFRAGMENTS = {"defragment", "free_space"}
_COMPACTS = {"compact", "free_space"}


def build_maintenance_request(
    kind: str, spec: ClusterSpec, observed: ObservedMembers, member: str
) -> dict[str, Any]:
    """Return the members to act on, the leader last, and those that are skipped."""
    if kind not in _DEFRAGMENTS:
        return {"members": (member,) if member else (), "skipped": ()}
    chosen = get_restart_order(spec, observed)
    skipped = tuple(each.name for each in spec.members if each.name not in chosen)
    return {"members": chosen, "skipped": skipped}


def maintenance_problems(
    kind: str,
    spec: ClusterSpec,
    observed: ObservedMembers,
    request: Mapping[str, Any],
    *,
    evidence: ApplicationKeys,
) -> Iterator[Problem]:
    """Yield the errors and warnings for a request of `build_maintenance_request`."""
    if any(not spec.member_id(member) for member in spec.members):
        text = say(
            "The endpoint is a gRPC proxy, which hides the members. Maintenance needs "
            "the members' own endpoints."
        )
        yield Problem(field="members", code="members_hidden", text=text)
    elif not observed.serving:
        text = say("No member that the panel can reach is serving.")
        yield Problem(field="members", code="no_quorum", text=text)
    elif kind == "lead":
        yield from _leader_problems(spec.member(request["members"][0]), observed)
    else:
        yield from _skip_warnings(spec, request["skipped"])
        risk = describe_risk(observed.releases, len(spec.members))
        if risk and kind in _DEFRAGMENTS:
            code = UNSAFE_DEFRAGMENTATION
            yield Problem(field="members", code=code, text=risk, can_accept=True)
        if evidence.has_kubernetes and kind in _COMPACTS:
            # The compaction key alone does not prove that Kubernetes still uses it.
            yield kubernetes_warning(is_advisory=evidence.has_only_compaction_key)


def known_fault_tolerance(
    spec: ClusterSpec, observed: ObservedMembers
) -> FaultTolerance:
    """Return the lower bound: one serving member proves a quorum, but no more."""
    voters, needed = len(spec.voters), quorum(len(spec.voters))
    alive = max(len(observed.serving), needed) if observed.serving else 0
    state = QuorumState(
        voters=voters,
        needed=needed,
        survives=failures_left(voters, alive),
        has_quorum=bool(alive),
    )
    return FaultTolerance(now=state, during=state, after=state)


def describe_result(kind: str, request: Mapping[str, Any]) -> Text:
    """Return the success message, or NOTHING if that of a managed cluster is right.

    No test write is made, so it does not claim that writes work.
    """
    if "skipped" not in request:
        return NOTHING
    if request["skipped"]:
        return say(
            "Defragmented: {done}. Skipped: {skipped}.",
            done=", ".join(request["members"]),
            skipped=", ".join(request["skipped"]),
        )
    if kind == "free_space":
        return say("The database is compacted and defragmented, and has no alarm.")
    return say("The cluster has no alarm.") if kind == "clear_alarms" else NOTHING


def _leader_problems(
    member: MemberSpec, observed: ObservedMembers
) -> Iterator[Problem]:
    if member.role == Role.VOTER and not member.external_url:
        text = say(
            "{name} is not reachable from here, so the panel cannot check that it can "
            "lead. Add an endpoint for it.",
            name=member.name,
        )
        yield Problem(field="member", code="member_not_reachable", text=text)
    elif problems := tuple(move_leader_problems(member, observed)):
        yield from problems
    elif not observed.leader:
        yield Problem(
            field="member", code="leader_not_reachable", text=LEADER_NOT_REACHABLE
        )


def _skip_warnings(spec: ClusterSpec, skipped: tuple[str, ...]) -> Iterator[Problem]:
    members = [spec.member(name) for name in skipped]
    if not members:
        return
    text = say(
        "These members will not be defragmented: {names}. The panel can defragment "
        "only voters that answer at one of its endpoints.",
        names=", ".join(skipped),
    )
    if any(member.role == Role.VOTER for member in members):
        risk = say("If they are down, writes can pause while another is defragmented.")
        text = say("{first} {then}", first=text, then=risk)
    yield Problem(field="members", code=MEMBERS_SKIPPED, text=text, can_accept=True)


def kubernetes_warning(*, is_advisory: bool) -> Problem:
    text = say(
        "Kubernetes uses this cluster, and its API server compacts it every 5 minutes. "
        "Compacting now can end watches and paginated lists, which must then start "
        "over. Defragmenting alone is usually enough."
    )
    return Problem(
        field="name",
        code=KUBERNETES_COMPACTS,
        text=text,
        can_accept=True,
        is_advisory=is_advisory,
    )

"""Choice of the member to take a snapshot from."""

from collections.abc import Collection, Mapping

from clusters.core.observed import MemberReport
from clusters.core.spec import ClusterSpec, MemberSpec


def choose_snapshot_source(
    spec: ClusterSpec,
    reports: Mapping[str, MemberReport],
    failed: Collection[str] = (),
) -> MemberSpec | None:
    """Return a voter, preferring followers to keep load off the leader.

    Without a quorum, the voter with the most recent raft log is chosen. Members that
    `failed` before are a last resort. Return None if no voter is reachable.
    """

    def rank(member: MemberSpec) -> tuple[bool, bool, bool, int, int]:
        report = reports[member.name]
        return (
            member.name not in failed,
            report.serves,
            report.leader_id != report.member_id,
            report.raft_term,
            report.raft_index,
        )

    reachable = [
        member
        for member in spec.voters
        if member.name in reports and reports[member.name].reachable
    ]
    return max(reachable, key=rank, default=None)

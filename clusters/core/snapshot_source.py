"""Which member gives a snapshot."""

from collections.abc import Collection, Mapping

from clusters.core.observed import MemberReport
from clusters.core.spec import ClusterSpec, MemberSpec


def choose_snapshot_source(
    spec: ClusterSpec,
    reports: Mapping[str, MemberReport],
    failed: Collection[str] = (),
) -> MemberSpec | None:
    """A voter that follows, for the leader has enough to do.

    Without a quorum it is the voter that has seen the most. One that `failed` before is
    only asked when there is no other; None when nobody answers.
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

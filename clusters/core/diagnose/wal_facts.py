"""What a member's WAL adds to the summary of its database."""

from dataclasses import replace

from clusters.core.cluster_finding import Severity
from clusters.core.diagnose.raft_files import AppliedState, RaftFiles
from clusters.core.diagnose.startup import (
    find_pending,
    judge_startup,
    with_raft_members,
)
from clusters.core.etcd.ids import as_hex_or_empty
from clusters.core.repair.copies import DataCopy
from clusters.core.text import say

# With any other fault, the WAL's writes are still known.
_HIDES_WRITES = {"wal_damaged", "wal_incomplete"}


def with_wal_facts(
    data: DataCopy, files: RaftFiles, applied: AppliedState | None
) -> DataCopy:
    """Add the IDs, the unread entries, and the faults that stop etcd."""
    segments = files.segments or ()
    member, cluster = next((one.owner for one in segments if one.owner), (0, 0))
    last = next((one for one in reversed(segments) if one.runs), None)
    data = replace(
        data,
        member_id=as_hex_or_empty(member),
        cluster_id=as_hex_or_empty(cluster),
        position=(last.last_term, last.runs[-1][1]) if last else None,
    )
    if applied is None:
        return data
    if not segments:
        return replace(data, can_start=False, damage=say("It is missing."))
    written = max(one.last_write for one in segments)
    unread = max(written, find_pending(files, applied) or 0) - applied.index
    members = with_raft_members(files, applied).listed
    data = replace(data, unread=max(unread, 0), members=members)
    for fault in judge_startup(files, applied):
        if fault.severity == Severity.CRITICAL:
            damage = fault.cause if fault.code in _HIDES_WRITES else data.damage
            return replace(data, can_start=False, damage=damage)
    return data

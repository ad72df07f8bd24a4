"""Judge whether etcd can start from a data directory, in the steps that etcd takes.

etcd verifies the whole WAL, chooses a snapshot that the WAL records as committed, and
replays the entries after it. The database must have applied at least that snapshot.
Source: https://github.com/etcd-io/etcd, `server/etcdserver/bootstrap.go`.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import pairwise

from clusters.core.cluster_finding import Finding, Remedy, Severity
from clusters.core.diagnose.raft_files import (
    AppliedState,
    ChangeKind,
    Ending,
    HardState,
    MemberChange,
    RaftFiles,
    Segment,
    SnapshotId,
)
from clusters.core.text import Text, say

# From this version on, etcd takes the members from the database,
_MEMBERS_IN_DATABASE = (3, 6)
# and from this one on, it reads no `.snap` file.
_WITHOUT_SNAP_FILES = (3, 7)
_BEGINNING = SnapshotId(0, 0)

REPLACE_MEMBER = say(
    "Keep a copy of the data directory. If the other members have a quorum, replace "
    "this one: diagnose with --endpoints prints the steps."
)
RESTORE_SNAPSHOT = say("Otherwise, use another member's data, or restore a snapshot.")
CHECK_DISK = Remedy(text=say("Check the disk, and take a snapshot once etcd runs."))
_REBUILD = (
    Remedy(text=REPLACE_MEMBER),
    Remedy(text=RESTORE_SNAPSHOT),
    Remedy(
        text=say(
            "As a last resort, restore this database with etcdutl snapshot restore "
            "--skip-hash-check. That loses the writes that are only in the WAL."
        )
    ),
)
_WAL_NOT_FOUND = Finding(
    code="wal_not_found",
    severity=Severity.INFO,
    text=say("There is no folder member/wal, so it is unknown whether etcd can start."),
    remedies=(
        Remedy(
            text=say(
                "This is normal with --wal-dir, and for a copy of the database. "
                "Otherwise the WAL is lost: do not start etcd on this directory, but "
                "replace the member or restore a snapshot."
            )
        ),
    ),
)
_WAL_REMOVED = replace(
    _WAL_NOT_FOUND,
    severity=Severity.WARNING,
    cause=say("Something was removed from the folder member after etcd last ran."),
)


def judge_startup(files: RaftFiles, applied: AppliedState) -> Iterator[Finding]:
    """Yield the first fault that stops etcd, or else those that it gets past."""
    if fatal := next(_iter_fatal_faults(files, applied), None):
        yield fatal
    else:
        yield from _iter_unusable_snap_files(files, applied)
    if files.segments is None:
        yield _WAL_REMOVED if files.was_wal_removed else _WAL_NOT_FOUND


def find_pending(files: RaftFiles, applied: AppliedState) -> int | None:
    """Return the index of the `.snap.db` that will replace the database, if any."""
    index = _choose_snapshot(files, applied).entry
    return index if index > applied.index and index in files.received else None


def with_raft_members(files: RaftFiles, applied: AppliedState) -> AppliedState:
    """Take the members, their roles and their names from the `.snap` file and the WAL.

    In the database, a restore by etcd 3.4 leaves the former members, and etcd 3.5
    before 3.5.20 may store neither the name nor the promotion of an added one.
    """
    is_authoritative = applied.version >= _MEMBERS_IN_DATABASE
    if (
        is_authoritative
        or not files.segments
        or any(_iter_fatal_faults(files, applied))
    ):
        return applied
    start, changes = _choose_snapshot(files, applied), list[MemberChange]()
    for segment in files.segments:
        replaced = min(segment.runs, default=(math.inf,))[0]
        changes = [*(one for one in changes if one.entry < replaced), *segment.changes]
    last = max(applied.index, _find_last_state(files.segments).commit)
    later = (one for one in changes if one.entry > start.entry)
    changes = [*files.snap_members.get(start, ()), *later]
    known = {c.member: c.kind != ChangeKind.REMOVE for c in changes if c.entry <= last}
    members = frozenset(filter(known.get, applied.members))
    # The commit index is written lazily, so a later promotion counts too.
    voters = {one.member for one in changes if one.kind == ChangeKind.ADD_VOTER}
    names = {one.member: one.name for one in changes if one.name}
    listed = tuple(
        replace(
            one,
            name=names.get(
                key, "" if one.name == one.id and key not in voters else one.name
            ),
            is_learner=key not in voters,
        )
        for one in applied.listed
        if (key := int(one.id, 16)) in members
    )
    # A restored member that has never started lists only the former ones.
    return replace(applied, members=members, listed=listed) if members else applied


def _choose_snapshot(files: RaftFiles, applied: AppliedState) -> SnapshotId:
    valid = [one for _, one in sorted(files.snaps.items()) if one]
    if files.segments is not None:
        recorded = _list_committed_snapshots(files.segments)
        needs_file = applied.version < _WITHOUT_SNAP_FILES
        valid = [one for one in valid if one in recorded] if needs_file else recorded
    return valid[-1] if valid else _BEGINNING


def _list_committed_snapshots(segments: Sequence[Segment]) -> list[SnapshotId]:
    commit = _find_last_state(segments).commit
    return [s for one in segments for s in one.snapshots if s.entry <= commit]


def _find_last_state(segments: Sequence[Segment]) -> HardState:
    return next((one.state for one in reversed(segments) if one.state), HardState())


def _iter_fatal_faults(files: RaftFiles, applied: AppliedState) -> Iterator[Finding]:
    """Yield them in etcd's order. Each step assumes that the earlier ones passed."""
    start, segments = _choose_snapshot(files, applied), files.segments
    is_pending = find_pending(files, applied) is not None
    if segments is not None:
        yield from _iter_damaged_segments(segments)
        yield from _iter_broken_links(segments)
    if applied.index < start.entry and not is_pending:
        yield _mismatch(
            say("The database is older than the member's last snapshot."),
            say(
                "It has applied entry {applied}, but etcd starts from entry {index}. A "
                "power loss or a copy of an older db causes this.",
                applied=applied.index,
                index=start.entry,
            ),
        )
    if segments is None:
        return
    last, gap = _replay(segments, start.entry)
    if gap:
        yield _explain_gap(files, applied, gap)
    if not is_pending:
        yield from _iter_foreign_data(segments, applied, start.entry)
    if applied.index > last:
        yield _explain_short_log(applied, last)


def _iter_damaged_segments(segments: Sequence[Segment]) -> Iterator[Finding]:
    if not segments:
        yield _incomplete(say("The folder member/wal has no WAL file."))
    for one in segments:
        is_cut = one.ending is Ending.TORN_RECORD and one is not segments[-1]
        if one.ending is Ending.LATER_RECORDS:
            cause = say(
                "{path} is unreadable at byte {offset}, but has records after it. etcd "
                "may start, and then discards those writes.",
                path=one.name,
                offset=one.offset,
            )
            yield _damaged(cause)
        elif one.ending is Ending.INVALID_RECORD or is_cut or one.owner is None:
            cause = say(
                "{path} has no valid record at byte {offset}.",
                path=one.name,
                offset=one.offset,
            )
            yield _damaged(cause)


def _iter_broken_links(segments: Sequence[Segment]) -> Iterator[Finding]:
    for before, after in pairwise(segments):
        if after.sequence > before.sequence + 1:
            yield _incomplete(
                say("The file after {path} is missing.", path=before.name)
            )
        expected = (before.sequence + 1, before.last_crc, before.owner)
        if (after.sequence, after.first_crc, after.owner) != expected:
            cause = say(
                "{path} does not continue the file before it. That one has lost its "
                "end, or one of them is from another WAL.",
                path=after.name,
            )
            yield _damaged(cause)


def _replay(segments: Sequence[Segment], start: int) -> tuple[int, int]:
    """Return the index of the last entry, and that of the first missing one or 0."""
    usable = [n for n, one in enumerate(segments) if one.first_index <= start]
    if not usable:
        return start, start + 1
    last = start
    for first, final in (run for one in segments[usable[-1] :] for run in one.runs):
        if first > last + 1:
            return last, last + 1
        if final > start:
            last = final
    return last, last + 1 if _find_last_state(segments).commit > last else 0


def _explain_gap(files: RaftFiles, applied: AppliedState, gap: int) -> Finding:
    """Blame a `.snap` file if etcd would not need the entry with it."""
    cause = say("etcd needs entry {index}, which the WAL does not have.", index=gap)
    needed = _find_unusable_snapshot(files, applied)
    if needed is None or needed.entry < gap:
        return _incomplete(cause)
    return Finding(
        code="snap_file_damaged",
        severity=Severity.CRITICAL,
        text=_describe_snap_file(needed.file_name, files),
        cause=say("Without it, etcd needs entries that the WAL no longer has."),
        remedies=_REBUILD,
    )


def _explain_short_log(applied: AppliedState, last: int) -> Finding:
    cause = say(
        "The database has applied entry {applied}, but the WAL ends at entry {index}. "
        "etcd may start, and then ignores new writes or panics.",
        applied=applied.index,
        index=last,
    )
    if len(applied.members) <= 1:
        return _incomplete(cause)
    # A follower may apply an entry before it has written it.
    advice = say(
        "After a crash, a follower can get these entries from the leader again. Start "
        "it only while the others have a quorum, and replace it if it fails."
    )
    return Finding(
        code="wal_incomplete",
        text=say("The WAL is incomplete."),
        cause=cause,
        remedies=(Remedy(text=advice), *_REBUILD[1:]),
    )


def _iter_foreign_data(
    segments: Sequence[Segment], applied: AppliedState, start: int
) -> Iterator[Finding]:
    member, _ = segments[-1].owner or (0, 0)
    # A member that is still joining has not applied its own addition. Nor has one that
    # etcdctl 3.4 has restored, until it starts.
    is_joining = not start and not _find_last_state(segments).vote
    is_restored = applied.index == start and applied.version < _MEMBERS_IN_DATABASE
    is_listed = member in applied.members
    if is_listed or is_restored or not applied.index:
        return
    if member in applied.removed:
        text = say("This member was removed from its cluster.")
    elif is_joining:
        return
    else:
        text = say("The database and the WAL are not from the same member.")
    cause = say("The database does not list the member {id}.", id=f"{member:x}")
    yield _mismatch(text, cause)


def _find_unusable_snapshot(
    files: RaftFiles, applied: AppliedState
) -> SnapshotId | None:
    """Return the newest snapshot if etcd has to pass over it."""
    recorded = _list_committed_snapshots(files.segments or ())
    is_usable = not recorded or recorded[-1] == _choose_snapshot(files, applied)
    return None if is_usable else recorded[-1]


def _iter_unusable_snap_files(
    files: RaftFiles, applied: AppliedState
) -> Iterator[Finding]:
    """Ignore a file that the WAL does not record, because a crash can leave one."""
    invalid = {name for name, one in files.snaps.items() if not one and name[0] != "."}
    cause = say("etcd may not start without it.")
    if files.segments is not None:
        invalid &= {one.file_name for one in _list_committed_snapshots(files.segments)}
        cause = say("etcd can start without it.")
    if newest := _find_unusable_snapshot(files, applied):
        invalid.add(newest.file_name)
    if invalid:
        text = _describe_snap_file(max(invalid), files)
        yield Finding(
            code="snap_file_damaged", text=text, cause=cause, remedies=(CHECK_DISK,)
        )


def _describe_snap_file(name: str, files: RaftFiles) -> Text:
    if name in files.snaps:
        return say("The file {path} in member/snap is damaged.", path=name)
    return say("The file {path} in member/snap is missing.", path=name)


def _damaged(cause: Text) -> Finding:
    return _fatal("wal_damaged", say("The WAL is damaged."), cause)


def _incomplete(cause: Text) -> Finding:
    return _fatal("wal_incomplete", say("The WAL is incomplete."), cause)


def _mismatch(text: Text, cause: Text) -> Finding:
    return _fatal("database_mismatch", text, cause)


def _fatal(code: str, text: Text, cause: Text) -> Finding:
    return Finding(
        code=code, severity=Severity.CRITICAL, text=text, cause=cause, remedies=_REBUILD
    )

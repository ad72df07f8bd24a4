"""Find the deletes under a prefix, in etcd's history and the change log."""

import math
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import islice

from clusters.actions.backups.downloads import after_downloads
from clusters.actions.key_requests import find_authorized, request_briefly
from clusters.actions.submission import AccessLevel, Actor
from clusters.core.errors import ConflictError
from clusters.core.keyspace.delete_loops import (
    MAX_GAP,
    MAX_PAUSE_SECONDS,
    MIN_LOOP_KEYS,
)
from clusters.core.keyspace.parameters import parse_prefix
from clusters.core.keyspace.results import PastDeletes
from clusters.core.keyspace.revisions import Revisions
from clusters.core.keyspace.undo import (
    MAX_LISTED_DELETES,
    DeleteView,
    FoundDeletes,
    take_sample,
)
from clusters.core.keyspace.wire import KeyRequest
from clusters.models import Cluster, Snapshot
from clusters.models.backups.history import load_history
from clusters.queries.backups.past_deletes import (
    DeleteRecords,
    join_renames,
    mark_undone,
)
from clusters.queries.backups.recorded_changes import Change, ChangeFilter, list_changes
from clusters.queries.key_times import find_revisions

# The search for the start of a recorded loop
_LOOP_DELETES, _LOOP_SECONDS = 50_000, 1.0
# etcd is asked about the newest recorded deletes, since the log omits their leases.
_CHECKED_DELETES = 500


def list_past_deletes(
    actor: Actor, name: str, prefix: str, period: tuple[float, float] = (0, math.inf)
) -> FoundDeletes:
    """Return the last deletes in etcd's own history, with the ends of leases."""
    cluster = find_authorized(actor, name, AccessLevel.VIEW)
    records, (after, until) = DeleteRecords(cluster), find_revisions(cluster, *period)
    found = _search(
        cluster,
        parse_prefix(prefix),
        after=after,
        until=until,
        known=records.revisions,
        pauses=records.pauses,
    )
    both = sorted((*found.deletes, *found.lease_ends), key=lambda one: -one.last)
    deletes = list(records.describe(both[:MAX_LISTED_DELETES]))
    is_full = len(deletes) == MAX_LISTED_DELETES
    return FoundDeletes(
        deletes=join_renames(cluster, parse_prefix(prefix), deletes),
        is_complete=found.is_complete and (is_full or not found.has_more),
    )


def find_deletes(
    actor: Actor, name: str, prefix: str, *, joins_loops: bool = True
) -> FoundDeletes:
    """Return the last deletes, each with the number of its keys that are missing.

    The ends of leases count only if there is no other delete.
    """
    cluster = find_authorized(actor, name, AccessLevel.VIEW)
    start, records = parse_prefix(prefix), DeleteRecords(cluster)
    recorded, has_more = _list_recorded(cluster, start)
    known = [change.revision for change in recorded[:_CHECKED_DELETES]]
    pauses = records.pauses if joins_loops else None
    found = _search(cluster, start, known=[*known, *records.revisions], pauses=pauses)
    lease_ends = {one.last for one in found.lease_ends}
    recorded = [one for one in recorded if one.revision not in lease_ends]
    deletes = _merge(_join_loops(recorded, pauses), [*records.describe(found.deletes)])
    is_complete = found.is_complete and (bool(deletes) or not has_more)
    if is_complete and not deletes:
        deletes = list(records.describe(found.lease_ends))
    listed = join_renames(cluster, start, deletes[:MAX_LISTED_DELETES])
    return FoundDeletes(
        deletes=mark_undone(cluster, start, _count_missing(cluster, start, listed)),
        is_complete=is_complete,
        has_more=has_more or found.has_more or len(deletes) > MAX_LISTED_DELETES,
    )


def _merge(logged: Iterator[DeleteView], live: list[DeleteView]) -> list[DeleteView]:
    """Prefer the change log, which is exact, except for what it has yet to record."""
    recorded = list(islice(logged, MAX_LISTED_DELETES + 1))
    end = recorded[0].last if recorded else 0
    later = [one for one in live if one.last > end]
    first = [*later, *(r for r in recorded if not later or r.last <= later[-1].before)]
    rest = [
        one
        for one in live
        if not any(one.before < x.last and x.before < one.last for x in first)
    ]
    return sorted((*first, *rest), key=lambda one: -one.last)


def _count_missing(
    cluster: Cluster, prefix: bytes, deletes: Sequence[DeleteView]
) -> list[DeleteView]:
    """A key that was deleted several times counts for its last delete."""
    names = tuple({key for one in deletes for key in one.sample})
    found = names and request_briefly(
        cluster, KeyRequest.ABSENT, tuple[str, ...], prefix=prefix, names=names
    )
    absent, counted = set(names if found is None else found), []
    for delete in deletes:
        counted.append(delete.with_absent(absent))
        absent -= set(delete.sample)
    return counted


def _search(cluster: Cluster, prefix: bytes, **wanted: object) -> PastDeletes:
    kind = KeyRequest.DELETES
    wanted |= {"prefix": prefix, "limit": MAX_LISTED_DELETES}
    found = request_briefly(cluster, kind, PastDeletes, **wanted)
    return found or PastDeletes(deletes=(), is_complete=False, has_more=True)


def _list_recorded(cluster: Cluster, prefix: bytes) -> tuple[list[Change], bool]:
    """Return the log's last deletes, newest first, and whether it may have more."""
    wanted = ChangeFilter(prefix=prefix, only_deletes=True, limit=1)
    read = partial(list_changes, str(cluster.pk))
    try:
        changes, cursor = after_downloads(partial(read, wanted))
    except ConflictError:  # files that are elsewhere or damaged
        return [], True
    if not changes:
        return [], bool(cursor)
    with suppress(ConflictError):
        more = replace(
            wanted, cursor=cursor, limit=_LOOP_DELETES, seconds=_LOOP_SECONDS
        )
        earlier, cursor = after_downloads(partial(read, more))
        changes += earlier
    return _select_own(cluster, changes), bool(cursor)


def _select_own(cluster: Cluster, changes: Sequence[Change]) -> list[Change]:
    """Return the changes that led to the current data, also before a restore.

    The revisions of a discarded branch, or from before a reset, stand for other data.
    """
    branch = load_history(str(cluster.pk)).current
    since = branch.reset if branch else 0
    inherited = {
        str(Snapshot.id_of(base.key)): last
        for ancestor, last in (branch.iter_ancestors() if branch else ())
        for base in ancestor.snapshots
    }
    return [
        change
        for change in changes
        if change.base
        and (
            change.at.timestamp() >= since
            if change.etcd_id == cluster.etcd_id
            else change.revision <= inherited.get(change.base, 0)
        )
    ]


def _join_loops(
    changes: Sequence[Change], pauses: Collection[int] | None
) -> Iterator[DeleteView]:
    """Yield the deletes, newest first, and those that a loop made as one."""
    stops, start = set(pauses or ()), 0
    for end, newer in enumerate(changes, 1):
        older = changes[end] if end < len(changes) else None
        if older and pauses is not None and _is_loop(older, newer, stops):
            continue
        run, start = changes[start:end], end
        parts = [run] if len(run) >= MIN_LOOP_KEYS else ([one] for one in run)
        yield from map(_describe, parts)


def _is_loop(older: Change, newer: Change, pauses: Collection[int]) -> bool:
    return (
        older.deletes == newer.deletes == 1
        and 0 < newer.revision - older.revision <= MAX_GAP + 1
        and (newer.at - older.at).total_seconds() <= MAX_PAUSE_SECONDS
        and not any(one in pauses for one in range(older.revision, newer.revision))
    )


def _describe(run: Sequence[Change]) -> DeleteView:
    first, last = run[-1], run[0]
    return DeleteView(
        revisions=Revisions.of([(first.revision, last.revision)]),
        keys=sum(one.deletes for one in run),
        at=last.at,
        since=first.at,
        is_timed=last.is_timed,
        sample=take_sample([key for one in reversed(run) for key in one.deleted]),
    )

"""Snapshot retention: which snapshots expire, and which the disk cap may delete.

Only scheduled snapshots are thinned: the newest of each of the last N hours, days and
weeks that have any is kept. All times are Unix timestamps.
"""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from itertools import pairwise

from clusters.core.backups.manifest import SnapshotReason
from clusters.core.clock import MAX_SKEW, find_latest_times

_HOUR = 3600
_DAY = 24 * _HOUR
# 1970 began on a Thursday, weeks begin on a Monday.
_THURSDAY = 3 * _DAY
# Seven days are guaranteed after the change ends; the snapshot precedes its start.
SAFETY_SECONDS = 8 * _DAY
KEY_DROP_SECONDS = 30 * _DAY
ANALYSIS_SECONDS = _DAY
# After a wrong import, or a restore of only some keys, the snapshot before is needed.
_BEFORE_WRITES_SECONDS, _WRITES_KEPT = _DAY, 5
# Two, so that the next analysis can be compared with the last one.
_ANALYSES_KEPT = 2
_SAFETY = (
    SnapshotReason.BEFORE_CHANGE,
    SnapshotReason.BEFORE_RESTORE,
    SnapshotReason.AFTER_RESTORE,
    SnapshotReason.RECOVERY,
    SnapshotReason.BEFORE_POINT_IN_TIME,
    SnapshotReason.CLONE,
)


@dataclass(frozen=True, kw_only=True, slots=True)
class RetentionRule:
    """The number of hourly, daily and weekly snapshots to retain."""

    hourly: int = 24
    daily: int = 7
    weekly: int = 4

    @property
    def periods(self) -> tuple[tuple[int, int], ...]:
        """Return each period's length in seconds and its number of snapshots."""
        return ((_HOUR, self.hourly), (_DAY, self.daily), (7 * _DAY, self.weekly))


@dataclass(frozen=True, kw_only=True, slots=True)
class RetentionEntry:
    """One snapshot of a cluster; `size` is what it occupies on the panel's disk.

    `order` replaces `at` in deciding which is newer. `expires_at` is set for a
    snapshot that exists only for a restore or an analysis, and for a final one that
    nobody asked for. One that `is_for_users` would have expired, but has the users of
    some time in a change log.
    """

    key: str
    at: float
    reason: SnapshotReason = SnapshotReason.MANUAL
    size: int = 0
    after_writes: bool = False
    keys: int = 0
    keys_dropped_at: float = 0
    pinned: bool = False
    verified: bool = False
    in_use: bool = False
    order: float = 0
    expires_at: float = 0
    is_damaged: bool = False
    is_for_users: bool = False

    @property
    def position(self) -> float:
        return self.order or self.at


def is_sharp_drop(before: int, after: int) -> bool:
    """Return whether at least a third of the keys are gone."""
    return before > 0 and 3 * after <= 2 * before


def key_drops(snapshots: Collection[RetentionEntry]) -> dict[str, float]:
    """Map snapshots whose successor lost at least a third of the keys to that time."""
    found = {
        older.key: newer.at
        for newer, older in pairwise(_newest_first(snapshots))
        if is_sharp_drop(older.keys, newer.keys)
    }
    return found | {o.key: o.keys_dropped_at for o in snapshots if o.keys_dropped_at}


def select_expired(
    snapshots: Collection[RetentionEntry], rule: RetentionRule, now: float
) -> tuple[RetentionEntry, ...]:
    """Return one cluster's expired snapshots, oldest first."""
    retained = _protected(snapshots)
    for seconds, count in rule.periods:
        retained |= set(_newest_per_period(snapshots, seconds)[:count])
    earliest = _earliest_expiry(snapshots, now)
    return tuple(
        snapshot
        for snapshot in reversed(_newest_first(snapshots))
        if snapshot.key in earliest
        and earliest[snapshot.key] <= now
        and snapshot.key not in retained
    )


def select_temporary(snapshots: Collection[RetentionEntry], now: float) -> list[str]:
    """Return the keys of the snapshots whose own expiry time has come."""
    analyzed = [
        one
        for one in snapshots
        if one.reason == SnapshotReason.ANALYSIS and not one.pinned
    ]
    surplus = sorted(analyzed, key=lambda one: one.position)[:-_ANALYSES_KEPT]
    free = (one for one in snapshots if not (one.pinned or one.in_use))
    return [one.key for one in free if 0 < one.expires_at <= now or one in surplus]


def predict_expiry(
    snapshots: Collection[RetentionEntry], rule: RetentionRule, hours: int, now: float
) -> dict[str, float]:
    """Return when each snapshot expires if one is taken every `hours`.

    Permanent snapshots are omitted. The newest one, the newest verified one and those
    in use are retained beyond that time.
    """
    times = {key: max(at, now) for key, at in _earliest_expiry(snapshots, now).items()}
    scheduled = _scheduled(snapshots)
    if not scheduled:
        return times
    interval = hours * _HOUR
    last = max((one.at for one in snapshots if one.at <= now + MAX_SKEW), default=0)
    due = max(now, last + interval)
    ends = [(scheduled[0].key, due)]
    for seconds, count in rule.periods:
        is_open = _period(due, seconds) == _period(scheduled[0].at, seconds)
        for rank, key in enumerate(_newest_per_period(snapshots, seconds)[:count]):
            # The next snapshot replaces the newest one, or begins a new period.
            left = (count - rank if rank else 0) if is_open else count - rank - 1
            ends.append((key, _after_periods(due, interval, seconds, left)))
    for key, end in ends:
        if key in times:
            times[key] = max(times[key], end)
    return times


def select_expendable(
    snapshots: Collection[RetentionEntry], now: float
) -> list[RetentionEntry]:
    """Return one cluster's snapshots that the disk cap may delete, oldest first.

    Of those before a drop in keys, only the latest and the fullest are spared, so a
    cluster whose key count fluctuates cannot fill the cap for all others.
    """
    retained, drops = _protected(snapshots), key_drops(snapshots)
    before_drop = [
        snapshot
        for snapshot in _scheduled(snapshots)
        if snapshot.key in drops and now < drops[snapshot.key] + KEY_DROP_SECONDS
    ]
    if before_drop:
        retained |= {
            before_drop[0].key,
            max(before_drop, key=lambda snapshot: snapshot.keys).key,
        }
    oldest_first = reversed(_scheduled(snapshots))
    return [one for one in oldest_first if one.size and one.key not in retained]


def _order_for_cap(
    snapshots: Collection[RetentionEntry], rule: RetentionRule, now: float
) -> list[RetentionEntry]:
    """Return the expendable snapshots in the order in which the cap deletes them.

    Those that are kept only for their users go first, then the hourly, daily and weekly
    ones, each from the oldest. The oldest within the rule's longest span goes last.
    """
    if not (expendable := select_expendable(snapshots, now)):
        return []
    ranks = {
        key: rank
        for rank, (seconds, count) in enumerate(rule.periods)
        for key in _newest_per_period(snapshots, seconds)[:count]
    }
    # Periods without a snapshot do not count, so an old one could stay forever.
    scheduled = _scheduled(snapshots)
    since = scheduled[0].at - max(seconds * count for seconds, count in rule.periods)
    usable = (o for o in scheduled if o.size and not (o.is_for_users or o.is_damaged))
    if in_span := [one for one in usable if one.at >= since]:
        ranks[in_span[-1].key] = len(rule.periods)
    return sorted(expendable, key=lambda o: (not o.is_for_users, ranks.get(o.key, 0)))


def select_over_cap(
    clusters: Mapping[str, Collection[RetentionEntry]],
    cap: int,
    now: float,
    exempt: Collection[str] = (),
    rules: Mapping[str, RetentionRule] | None = None,
) -> tuple[RetentionEntry, ...]:
    """Return the snapshots to delete to get below `cap` bytes.

    The cluster that uses the most space is thinned first, by its rule or the default
    one. If the cap cannot be met anyway, clusters within an equal share of it lose
    nothing.
    """
    used = {cluster: total_size(snapshots) for cluster, snapshots in clusters.items()}
    excess = sum(used.values()) - cap
    if excess <= 0:
        return ()
    queues = {
        c: _order_for_cap(clusters[c], (rules or {}).get(c, RetentionRule()), now)
        for c in clusters
        if c not in exempt
    }
    is_reachable = sum(map(total_size, queues.values())) >= excess
    share = 0 if is_reachable else cap // len(used)
    deleted = []
    while excess > 0 and (
        users := [c for c in queues if queues[c] and used[c] > share]
    ):
        largest = max(users, key=lambda cluster: (used[cluster], cluster))
        deleted.append(queues[largest].pop(0))
        used[largest] -= deleted[-1].size
        excess -= deleted[-1].size
    return tuple(deleted)


def total_size(snapshots: Iterable[RetentionEntry]) -> int:
    return sum(snapshot.size for snapshot in snapshots)


def _protected(snapshots: Collection[RetentionEntry]) -> set[str]:
    """Return the keys that neither retention nor the cap may delete."""
    ordered = _newest_first(snapshots)
    verified = [snapshot for snapshot in ordered if snapshot.verified]
    held = [snapshot for snapshot in snapshots if snapshot.pinned or snapshot.in_use]
    return {
        o.key for o in (*ordered[:1], *_scheduled(snapshots)[:1], *verified[:1], *held)
    }


def _earliest_expiry(
    snapshots: Collection[RetentionEntry], now: float
) -> dict[str, float]:
    """Return the earliest expiry time of each snapshot that can expire."""
    drops, ordered = key_drops(snapshots), _newest_first(snapshots)[::-1]
    times = find_latest_times([one.at for one in ordered], now)
    taken_at = {one.key: at for one, at in zip(ordered, times, strict=True)}
    # The snapshot after a write stays too: it is the only record of that write.
    around_writes = {
        one.key: taken_at[after.key] + _BEFORE_WRITES_SECONDS
        for before, after in _find_recent_writes(snapshots)
        for one in (before, after)
    }
    return {
        snapshot.key: max(
            at + SAFETY_SECONDS if snapshot.reason in _SAFETY else 0,
            around_writes.get(snapshot.key, 0),
            max(drops[snapshot.key], at) + KEY_DROP_SECONDS
            if snapshot.key in drops
            else 0,
        )
        for snapshot, at in zip(ordered, times, strict=True)
        if snapshot.reason in (SnapshotReason.SCHEDULED, *_SAFETY)
        and not snapshot.pinned
    }


def _find_recent_writes(
    snapshots: Collection[RetentionEntry],
) -> list[tuple[RetentionEntry, RetentionEntry]]:
    """Return the snapshots before and after the last few writes, oldest first.

    A write that begins a series is counted apart, so the series cannot displace it.
    """
    pairs = pairwise(reversed(_scheduled(snapshots)))
    writes = [(before, after) for before, after in pairs if after.after_writes]
    first = [(before, after) for before, after in writes if not before.after_writes]
    kept = first[-_WRITES_KEPT:] + writes[-_WRITES_KEPT:]
    return [write for write in writes if write in kept]


def _newest_first(snapshots: Iterable[RetentionEntry]) -> list[RetentionEntry]:
    """Omit point-in-time snapshots and those for analyses, which replace no other."""
    omitted = (SnapshotReason.POINT_IN_TIME, SnapshotReason.ANALYSIS)
    taken = (one for one in snapshots if one.reason not in omitted)
    return sorted(taken, key=lambda one: (one.position, one.key), reverse=True)


def _scheduled(snapshots: Iterable[RetentionEntry]) -> list[RetentionEntry]:
    return _newest_first(
        snapshot
        for snapshot in snapshots
        if snapshot.reason == SnapshotReason.SCHEDULED
    )


def _period(at: float, seconds: int) -> int:
    return int(at + _THURSDAY) // seconds


def _newest_per_period(
    snapshots: Collection[RetentionEntry], seconds: int
) -> list[str]:
    """A damaged snapshot is chosen only if its period has no other."""
    periods: dict[int, RetentionEntry] = {}
    for snapshot in _scheduled(snapshots):
        period = _period(snapshot.at, seconds)
        if periods.setdefault(period, snapshot).is_damaged and not snapshot.is_damaged:
            periods[period] = snapshot
    return [one.key for one in periods.values()]


def _after_periods(due: float, interval: int, seconds: int, count: int) -> float:
    """Return when the schedule has covered `count` periods after that of `due`."""
    if interval >= seconds or not count:
        return due + count * interval
    start = (_period(due, seconds) + count) * seconds - _THURSDAY
    return start + (due - start) % interval

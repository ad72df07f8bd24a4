"""Choose the snapshot that a cluster's name stands for, and the last before a loss.

A name never selects an abandoned branch, nor older data than the last restore gave.
Repeating a restore by name gives the same data, unless a newer backup exists.
"""

from collections.abc import Collection, Iterable

from clusters.core.backups.history import Branch, History
from clusters.core.backups.manifest import Manifest, SnapshotReason

_AROUND_RESTORE = (SnapshotReason.BEFORE_RESTORE, SnapshotReason.AFTER_RESTORE)


def find_named(history: History) -> Manifest | None:
    """Return None if the cluster has no backup of the data that it last served.

    A lost snapshot is returned only if there is no other, so that an error names it.
    """
    if found := _find_first(history.live, history.lost):
        return found
    state, current = history.state, history.current
    if state and current and (state.is_restored or current.reset):
        return None if current.reset else state.restored
    # Nothing is known to have replaced the data of the last branch with a backup.
    return _find_first(history.branches[::-1], history.lost)


def _find_first(branches: Iterable[Branch], lost: Collection[str]) -> Manifest | None:
    found = (_find_on(branch, lost) or _find_on(branch) for branch in branches)
    return next(filter(None, found), None)


def find_last_before_reset(history: History, snapshot: Manifest) -> Manifest | None:
    """Return the last snapshot before an unaccepted reset that this one follows."""
    if not history.before_resets:
        return None
    *later, first = history.live[0], *history.before_resets
    return first.snapshots[-1] if history.find_branch(snapshot) in later else None


def find_last_before_loss(history: History, snapshot: Manifest) -> Manifest | None:
    """Like `find_last_before_reset`, but also for a sharp drop in keys."""
    stored = (one for branch in history.branches for one in _backups(branch))
    previous = _last(one for one in stored if one.order < snapshot.order)
    dropped = previous if previous and previous.keys_dropped_at else None
    return find_last_before_reset(history, snapshot) or dropped


def _find_on(branch: Branch, lost: Collection[str] = ()) -> Manifest | None:
    own = [one for one in _backups(branch) if one.key not in lost]
    restored = [
        one
        for one in (_backups(branch.parent) if branch.parent else ())
        if one.revision == branch.fork
        and one.order <= branch.fork_order
        and one.key not in lost
    ]
    return (
        _newest([one for one in own if one.reason not in _AROUND_RESTORE])
        or _last(one for one in restored if one.reason != SnapshotReason.BEFORE_RESTORE)
        or _last(one for one in own if one.reason == SnapshotReason.AFTER_RESTORE)
        or _last([*restored, *own])
    )


def _newest(snapshots: list[Manifest]) -> Manifest | None:
    """Return the last. A recovery's survivor may lag, so it needs a higher revision."""
    newest = None
    for one in sorted(snapshots, key=lambda one: one.order):
        is_survivor = one.reason == SnapshotReason.RECOVERY
        if not (newest and is_survivor) or one.revision > newest.revision:
            newest = one
    return newest


def _backups(branch: Branch) -> list[Manifest]:
    return [one for one in branch.snapshots if one.reason != SnapshotReason.ANALYSIS]


def _last(snapshots: Iterable[Manifest]) -> Manifest | None:
    return max(snapshots, key=lambda one: one.order, default=None)

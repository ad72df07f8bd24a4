"""Copy the writes that a source has received since its cut-over."""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator

from clusters.actions.audit.context import get_running_name
from clusters.actions.audit.entries import build_entry
from clusters.actions.audit.pending import pending_change
from clusters.actions.external.migrated_source import check_source
from clusters.actions.key_counts import count_after_request
from clusters.actions.key_requests import request_once
from clusters.actions.policy import Policy, action
from clusters.actions.submission import Actor
from clusters.core.keyspace.parameters import check_number
from clusters.core.keyspace.wire import KeyRequest
from clusters.core.migration.late_writes import (
    HandledWrite,
    RecordedWrite,
    count_uncopied,
    history_replaced_error,
)
from clusters.core.migration.results import CopiedKey, CopyOutcome, LateCopy
from clusters.models import ClusterMigration
from clusters.models.clusters.key_rules import require_keys_writable
from clusters.models.external_clusters.late_writes import (
    find_replaced,
    get_checked_revision,
    load_writes,
    settle_writes,
    store_resets,
)
from clusters.models.guards.takeovers import require_not_taken_over
from clusters.queries.migration.views import get_migration

# Keys that were written again, or that the target's higher limits let through.
_STAYS_OPEN = (None, CopyOutcome.TOO_LARGE)


@action("migration.preview_copy", Policy.CHANGE_PANEL, cluster="name")
def preview_late_copy(actor: Actor, name: str) -> LateCopy:
    """Return what copying would do. `name` is the source or the target."""
    row = _prepare_copy(name)
    revision = get_checked_revision(row)
    return _report(row, revision, list(_copy(row, KeyRequest.PREVIEW_COPY, revision)))


@action("migration.copy_writes", Policy.CHANGE_PANEL, cluster="name")
def copy_late_writes(actor: Actor, name: str, *, revision: int) -> LateCopy:
    """Copy the writes up to the preview's `revision`, but to no key that changed."""
    target = get_migration(name).target
    require_not_taken_over(target.name)
    require_keys_writable(target)
    row = _prepare_copy(name)
    check_number(revision, "revision", low=1, high=get_checked_revision(row))
    keys: list[HandledWrite] = []
    entry = build_entry(
        actor, get_running_name(), target=row.source_name, cluster=target
    )
    entry.new = {"revision": revision}
    with pending_change(entry) as change:
        try:
            keys.extend(_copy(row, KeyRequest.COPY, revision, change.renew))
        finally:
            if keys:  # etcd has applied these, even if the rest failed
                change.confirm(**Counter(str(key.outcome) for key in keys))
                count_after_request(target)
    # A health check may have found further writes meanwhile.
    return _report(
        ClusterMigration.objects.filter(pk=row.pk).first() or row, revision, keys
    )


def _report(row: ClusterMigration, revision: int, done: list[HandledWrite]) -> LateCopy:
    return LateCopy(
        revision=revision,
        keys=tuple(
            CopiedKey(key=one.write.key, outcome=one.outcome)
            for one in done
            if one.outcome
        ),
        has_unlisted_writes=row.has_unlisted_writes,
        may_recreate_keys=any(one.may_have_been_deleted for one in done),
        uncopied=count_uncopied(load_writes(row), done),
    )


def _prepare_copy(name: str) -> ClusterMigration:
    row = get_migration(name)
    store_resets(row)
    if replaced := find_replaced(row):
        raise history_replaced_error(replaced, is_source=replaced == row.source_name)
    return check_source(name)


def _copy(
    row: ClusterMigration,
    kind: KeyRequest,
    revision: int,
    before_part: Callable[[], None] = lambda: None,
) -> Iterator[HandledWrite]:
    """Have a worker handle the open writes, in as many parts as it needs."""
    transactions: dict[int, list[RecordedWrite]] = defaultdict(list)
    for _, write in sorted(load_writes(row).items()):
        if not write.is_settled:
            transactions[write.group].append(write)
    writes = tuple(
        write
        for group in transactions.values()
        if max(one.revision for one in group) <= revision
        for write in group
    )
    while writes:
        before_part()
        part = request_once(
            row.target, kind, tuple[HandledWrite, ...], writes=writes, revision=revision
        )
        yield from (one for one in part if one.outcome)
        if kind.is_write:
            settle_writes(row, (h for h in part if h.outcome not in _STAYS_OPEN))
        writes = writes[len(part) :]

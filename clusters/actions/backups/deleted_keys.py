"""Find the moment just before a prefix's keys were deleted."""

from contextlib import suppress

from clusters.actions.key_requests import find_authorized, request_briefly
from clusters.actions.submission import AccessLevel, Actor
from clusters.core.errors import ConflictError
from clusters.core.keyspace.parameters import parse_prefix
from clusters.core.keyspace.results import PastDeletes
from clusters.core.keyspace.wire import KeyRequest
from clusters.queries.backups.recorded_changes import ChangeFilter, list_changes
from clusters.queries.key_times import DeleteView, describe_deletes


def list_past_deletes(
    actor: Actor, name: str, prefix: str, limit: int
) -> list[DeleteView] | None:
    """Return the last deletes in etcd's own history; None if it does not answer."""
    cluster = find_authorized(actor, name, AccessLevel.VIEW)
    start = parse_prefix(prefix)
    found = request_briefly(
        cluster, KeyRequest.DELETES, PastDeletes, prefix=start, limit=limit
    )
    return describe_deletes(cluster, found.deletes) if found else None


def find_last_delete(actor: Actor, name: str, prefix: str) -> DeleteView | None:
    """Return the later of the last deletes in etcd's history and the change log."""
    cluster = find_authorized(actor, name, AccessLevel.VIEW)
    live = next(iter(list_past_deletes(actor, name, prefix, 1) or ()), None)
    wanted = ChangeFilter(prefix=parse_prefix(prefix), only_deletes=True, limit=1)
    with suppress(ConflictError):  # files that are elsewhere or damaged
        for change in list_changes(str(cluster.pk), wanted)[0]:
            is_current = change.etcd_id == cluster.etcd_id
            is_later = not live or change.revision > live.before + live.keys
            if change.base and is_current and is_later:
                before = change.revision - 1
                return DeleteView(before=before, keys=change.deletes, at=change.at)
    return live

"""When the versions of a key were written, and when it was deleted."""

import math
from dataclasses import dataclass, replace
from datetime import UTC, datetime

from clusters.core.keyspace.results import KeyHistory, KeyValue
from clusters.models import Cluster, RevisionTime
from clusters.queries.backups.recorded_changes import ChangeFilter, list_changes
from clusters.queries.backups.restore_window import to_datetime


@dataclass(frozen=True, slots=True)
class Deletion:
    """The revision that deleted a key, and the times around it."""

    revision: int
    after: datetime | None
    before: datetime | None


def find_revisions(cluster: Cluster, since: float, until: float) -> tuple[int, int]:
    """Return revisions between which all writes of that time are; 0 is no bound."""
    times = RevisionTime.read(cluster)
    current = times.find_lineage(cluster.etcd_id, math.inf)
    own = [one for one in times.sightings if one.lineage == current]
    return (
        max((one.revision for one in own if one.since <= since), default=0),
        min((one.revision for one in own if one.until >= until), default=0),
    )


def describe_deletion(cluster: Cluster, key: bytes, revision: int) -> Deletion | None:
    """Prefer the change log's last delete, unless `revision` from etcd is later."""
    times = RevisionTime.read(cluster)
    current = times.find_lineage(cluster.etcd_id, math.inf)
    wanted = ChangeFilter(prefix=key, is_exact=True, only_deletes=True, limit=1)
    for change in list_changes(str(cluster.pk), wanted)[0]:
        if change.revision >= max(revision, 1) and change.at.timestamp() >= current:
            at = math.floor(change.at.timestamp())
            start = to_datetime(at - 1) if change.is_timed else None
            return Deletion(change.revision, start, to_datetime(at + 1))
    after, before = times.written_between(current, revision)
    bounds = (after and math.floor(after), before and math.ceil(before))
    start, end = (to_datetime(bound) if bound else None for bound in bounds)
    return Deletion(revision, start, end) if revision else None


def with_write_times(cluster: Cluster, history: KeyHistory) -> KeyHistory:
    """Give each version the whole seconds between which it was written."""
    times = RevisionTime.read(cluster)
    current = times.find_lineage(cluster.etcd_id, math.inf)

    def with_times(version: KeyValue) -> KeyValue:
        after, before = times.written_between(current, version.mod_revision)
        return replace(
            version,
            written_after=_format(math.floor(after)) if after else None,
            written_before=_format(math.ceil(before)) if before else None,
        )

    return replace(history, versions=tuple(map(with_times, history.versions)))


def _format(seconds: int) -> str:
    return f"{datetime.fromtimestamp(seconds, UTC):%Y-%m-%dT%H:%M:%SZ}"

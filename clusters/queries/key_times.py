"""Add the times of health checks to the versions of a key."""

import math
from dataclasses import replace
from datetime import UTC, datetime

from clusters.core.keyspace.results import KeyHistory, KeyValue
from clusters.models import Cluster, RevisionTime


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

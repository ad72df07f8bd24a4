"""Compare a snapshot with a running cluster, through a worker."""

import time
import uuid
from collections import Counter
from collections.abc import Mapping
from contextlib import closing
from dataclasses import asdict, replace
from functools import partial
from typing import Any

from clusters.actions.audit import record
from clusters.actions.backups.downloads import after_downloads
from clusters.actions.enqueue import enqueue_snapshot_maintenance
from clusters.actions.lookup import explain_if_stopped, find_cluster
from clusters.actions.policy import Policy, action
from clusters.actions.submission import Actor
from clusters.actions.token_scope import TokenScope, require_token_scope
from clusters.actions.waiting import count_waiting_read
from clusters.core.backups.key_comparison import (
    COMPARE_KEYS,
    COMPARE_VALUES,
    SNAPSHOT_DOWNLOADING,
    ComparedKey,
    ComparedValues,
    Comparison,
    ComparisonPart,
    ComparisonQuery,
    KeyCounts,
    ValueDiff,
)
from clusters.core.backups.key_validation import query_problems
from clusters.core.backups.kubernetes_keys import KubernetesTally
from clusters.core.backups.value_diff import build_value_diff
from clusters.core.errors import ConflictError, SpecError
from clusters.core.keyspace.encoding import NUL, key_from_text
from clusters.core.keyspace.wire import from_wire, to_wire
from clusters.core.text import say
from clusters.live_reads.errors import no_worker_error
from clusters.live_reads.reader import FIND_SECONDS, RESULT_SECONDS, LiveReader
from clusters.models import Cluster, Installation, Snapshot
from clusters.queries.backups.snapshots import get_snapshot

SnapshotId = uuid.UUID | str

_MAX_SECONDS = 600


@action("snapshot.compare", Policy.READ_VALUES, cluster="name", target="snapshot_id")
def compare_snapshot(
    actor: Actor, name: str, snapshot_id: SnapshotId, query: ComparisonQuery
) -> Comparison:
    """Return one page of the keys that differ; the first page also counts them.

    Raises ConflictError if the snapshot takes long to come from a destination.
    """
    cluster, row = find_subjects(actor, name, snapshot_id)
    if problems := list(query_problems(query)):
        raise SpecError(problems)
    comparison = run_comparison(cluster, row, query)
    scope = {"keys": query.keys} if query.keys else {"prefix": query.prefix}
    details = {**scope, "revision": comparison.revision}
    record(actor, cluster=cluster, target=str(row.pk), new=details)
    return comparison


@action("snapshot.read_value", Policy.READ_VALUES, cluster="name", target="key")
def diff_snapshot_key(
    actor: Actor, name: str, snapshot_id: SnapshotId, key: str, revision: int = 0
) -> ValueDiff:
    """Return how one key's value in the snapshot differs from that in the cluster."""
    cluster, row = find_subjects(actor, name, snapshot_id)
    query = ComparisonQuery(keys=(key,), revision=revision)
    if problems := list(query_problems(query)):
        raise SpecError(problems)
    values = from_wire(
        ComparedValues,
        after_downloads(
            partial(_ask_worker, COMPARE_VALUES, cluster, {"snapshot": row.key}, query)
        ),
    )
    details = {"snapshot": str(row.pk), "revision": values.revision}
    record(actor, cluster=cluster, target=key, new=details)
    return build_value_diff(values)


def find_subjects(
    actor: Actor, name: str, snapshot_id: SnapshotId
) -> tuple[Cluster, Snapshot]:
    """Return the cluster and the snapshot, which a limited token must reach too."""
    cluster, row = find_cluster(name), get_snapshot(snapshot_id)
    require_token_scope(actor, TokenScope.SNAPSHOT, row.pk)
    return cluster, row


def run_comparison(
    cluster: Cluster, row: Snapshot, query: ComparisonQuery, seconds: int = _MAX_SECONDS
) -> Comparison:
    return compare_source(
        cluster, {"snapshot": row.key}, query, ComparisonPart, seconds
    )[0]


def compare_source[PartT: ComparisonPart](
    cluster: Cluster,
    source: Mapping[str, Any],
    query: ComparisonQuery,
    part_type: type[PartT],
    seconds: int = _MAX_SECONDS,
) -> tuple[Comparison, list[PartT]]:
    """Join the worker's parts, which all read the revision of the first.

    `source` names a `snapshot`, or a staged `file` and its `options`. The parts are
    returned too.
    """
    parts: list[PartT] = []
    start: bytes | None = key_from_text(query.after) + NUL if query.after else b""
    counts: Counter[str] = Counter()
    keys: list[ComparedKey] = []
    kubernetes = KubernetesTally()
    deadline = time.monotonic() + seconds
    while True:
        # One more key than the page holds shows whether another page follows.
        wanted = replace(query, limit=query.limit + 1 - len(keys))
        answer = after_downloads(
            partial(_ask_worker, COMPARE_KEYS, cluster, source, wanted, start)
        )
        parts.append(part := from_wire(part_type, answer))
        counts.update(asdict(part.counts))
        keys += part.keys
        kubernetes.add(*part.kubernetes)
        query, start = replace(query, revision=part.revision), part.resume_at
        if start is None:
            break
        if time.monotonic() > deadline:
            raise ConflictError(
                say("The comparison did not finish within 10 minutes."),
                code="comparison_too_long",
                advice=say("Use a longer prefix."),
            )
    if part.live_count is not None:
        counts["added"] = part.live_count - counts["changed"] - counts["unchanged"]
    page = tuple(keys[: query.limit])
    comparison = Comparison(
        revision=part.revision,
        cluster_id=part.cluster_id,
        counts=None if query.after else KeyCounts(**counts),
        keys=page,
        next=page[-1].key if len(keys) > len(page) else None,
        kubernetes=kubernetes.groups,
    )
    return comparison, parts


def _ask_worker(
    kind: str,
    cluster: Cluster,
    source: Mapping[str, Any],
    query: ComparisonQuery,
    start: bytes | None = b"",
) -> Any:
    params = {
        "cluster": str(cluster.pk),
        **source,
        "query": to_wire(query),
        "start": to_wire(start),
    }
    # Only some workers can reach the members of a process host.
    host = cluster.members.values_list("host__name", flat=True).first() or ""
    wanted = Snapshot.objects.requested().filter(key=source.get("snapshot", ""))
    was_wanted = wanted.exists()
    with count_waiting_read(), closing(LiveReader(Installation.get_id())) as reader:
        read = reader.start(kind, host, params, uses_host=False)
        reader.wait(FIND_SECONDS + RESULT_SECONDS)
    error = read.error if read.is_done else no_worker_error()
    if error is None:
        return read.result
    if error.code == SNAPSHOT_DOWNLOADING and not was_wanted:
        enqueue_snapshot_maintenance()
    raise explain_if_stopped(str(cluster.pk), error)

"""What the panel's own records say about deletes: their times, renames and undos."""

import math
import uuid
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from itertools import pairwise

from clusters.core.backups.key_restore import KeyOutcome
from clusters.core.keyspace.delete_loops import MAX_PAUSE_SECONDS
from clusters.core.keyspace.encoding import key_from_text
from clusters.core.keyspace.results import PastDelete
from clusters.core.keyspace.revisions import Revisions
from clusters.core.keyspace.undo import DELETED_AT, DeleteView
from clusters.core.plan import StepKind
from clusters.models import AuditEntry, Cluster, Operation, RevisionTime, StepRecord
from clusters.models.operation import OperationKind, OperationState, Via
from clusters.queries.backups.restore_window import to_datetime

_MAX_RECORDS, _MAX_OPERATIONS = 500, 50


@dataclass(frozen=True, kw_only=True, slots=True)
class Rename:
    """The `keys` under `prefix` that an operation deleted in the etcd `etcd_id`."""

    id: str
    etcd_id: str
    prefix: str
    revisions: Revisions
    keys: int
    at: datetime | None


class DeleteRecords:
    """The health checks and the audit entries of the cluster's current data."""

    def __init__(self, cluster: Cluster) -> None:
        self._times = RevisionTime.read(cluster)
        self._lineage = self._times.find_lineage(cluster.etcd_id, math.inf)
        entries = AuditEntry.objects.filter(
            cluster_id=cluster.pk,
            action__in=("key.delete", "key.delete_prefix"),
            at__gte=to_datetime(self._lineage),
            new__has_key="revision",
        )
        rows = list(entries.values_list("new", "at", "via")[:_MAX_RECORDS])
        self._made_at = {new["revision"]: at for new, at, _ in rows}
        self._by_hand = {new["revision"] for new, _, via in rows if via == Via.FORM}

    @property
    def revisions(self) -> list[int]:
        """Return the revisions of the deletes that the panel made."""
        return list(self._made_at)

    @property
    def pauses(self) -> list[int]:
        """Return the revisions after which no loop went on."""
        rests = (
            one.revision
            for one in self._times.sightings
            if one.lineage == self._lineage
            and one.until - one.since > MAX_PAUSE_SECONDS
        )
        by_hand = (one - step for one in self._by_hand for step in (0, 1))
        timed = (
            revision
            for (revision, at), (_, later) in pairwise(sorted(self._made_at.items()))
            if (later - at).total_seconds() > MAX_PAUSE_SECONDS
        )
        return [*sorted(rests)[-_MAX_RECORDS:], *by_hand, *timed]

    def describe(self, found: Iterable[PastDelete]) -> Iterator[DeleteView]:
        for one in found:
            yield DeleteView(
                revisions=Revisions.of([(one.before + 1, one.last)]),
                keys=one.keys,
                at=self._find_time(one.last),
                since=self._find_time(one.before + 1),
                is_timed=one.last in self._made_at,
                sample=one.sample,
            )

    def _find_time(self, revision: int) -> datetime | None:
        seen = self._times.written_between(self._lineage, revision)[1]
        before = to_datetime(math.ceil(seen)) if seen else None
        return self._made_at.get(revision, before)


def list_renames(cluster: Cluster, operation: uuid.UUID | None = None) -> list[Rename]:
    """Return the last renames that deleted keys, or only this one."""
    steps = StepRecord.objects.filter(
        operation__cluster=cluster,
        kind=StepKind.IMPORT_KEYS,
        progress__has_key=DELETED_AT,
    ).order_by("-operation__created_at")
    if operation:
        steps = steps.filter(operation__pk=operation)
    return [
        Rename(
            id=str(step.operation.pk),
            etcd_id=step.operation.request["cluster_id"],
            prefix=step.operation.request["options"]["prefix"],
            revisions=Revisions.parse(step.progress[DELETED_AT]),
            keys=step.progress.get(KeyOutcome.SOURCE_DELETED, 0),
            at=step.finished_at,
        )
        for step in steps.select_related("operation")[:_MAX_OPERATIONS]
    ]


def join_renames(
    cluster: Cluster, prefix: bytes, deletes: Sequence[DeleteView]
) -> list[DeleteView]:
    """Show the transactions of a rename as one delete."""
    renames = [one for one in list_renames(cluster) if one.etcd_id == cluster.etcd_id]
    joined: dict[str, DeleteView] = {}
    for delete in deletes:
        own = (one for one in renames if one.revisions.covers(delete.revisions))
        if (rename := next(own, None)) is None:
            joined[delete.id] = delete
        elif later := joined.get(rename.id):
            keys, sample = later.keys + delete.keys, (*delete.sample, *later.sample)
            joined[rename.id] = replace(later, keys=keys, sample=sample)
        else:
            joined[rename.id] = replace(
                delete,
                revisions=rename.revisions,
                rename=rename.id,
                at=rename.at or delete.at,
                is_timed=bool(rename.at) or delete.is_timed,
            )
    for rename in renames:  # the search may not have reached its first transactions
        if rename.id in joined and key_from_text(rename.prefix).startswith(prefix):
            joined[rename.id] = replace(joined[rename.id], keys=rename.keys)
    return list(joined.values())


def mark_undone(
    cluster: Cluster, prefix: bytes, deletes: Sequence[DeleteView]
) -> list[DeleteView]:
    """Count no missing keys after an undo, which leaves those with an ended lease."""
    undos = Operation.objects.filter(
        cluster=cluster,
        kind=OperationKind.RESTORE_KEYS,
        state=OperationState.SUCCEEDED,
        request__has_key="past",
        request__cluster_id=cluster.etcd_id,
    ).order_by("-created_at")
    done = [
        (
            key_from_text(one["selection"]["prefix"]),
            Revisions.parse(one["past"]["deletes"]),
        )
        for one in undos.values_list("request", flat=True)[:_MAX_OPERATIONS]
        if not one["selection"]["keys"]
    ]

    def is_undone(delete: DeleteView) -> bool:
        keys = list(map(key_from_text, delete.absent)) or [prefix]
        return any(
            revisions.covers(delete.revisions)
            and all(key.startswith(scope) for key in keys)
            for scope, revisions in done
        )

    return [replace(one, missing=0) if is_undone(one) else one for one in deletes]

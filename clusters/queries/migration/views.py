"""A migration as pages, REST and commands show it."""

import uuid
from dataclasses import dataclass, replace
from datetime import datetime

from django.db.models import Q

from clusters.core.backups.revisions import MARGIN
from clusters.core.errors import (
    NotFoundError,
    Problem,
    warning_problem,
)
from clusters.core.health.trend import read_trend, write_rate
from clusters.core.health.watermark import RevisionWatermark
from clusters.core.keyspace.wire import from_wire
from clusters.core.migration.late_writes import COPY_UNLISTED, history_replaced_error
from clusters.core.migration.results import (
    CONFLICTS,
    CopiedKey,
    CopyOutcome,
    LateWrite,
    Proof,
    Rehearsal,
    Stage,
)
from clusters.core.migration.rules import UNCOPIED
from clusters.core.plan import StepKind
from clusters.core.text import NOTHING, Text, join_sentences, say
from clusters.models import Cluster, ClusterMigration, Snapshot
from clusters.models.clusters.restores import read_cut_over_result
from clusters.models.external_clusters.late_writes import find_replaced
from clusters.queries.cluster_rows import find_cluster, fresh_facts, observed_facts


@dataclass(frozen=True, kw_only=True, slots=True)
class MigrationView:
    """A migration. `operation` is its last rehearsal or cut-over.

    `revision` is the source's at the cut-over. Going back to the source loses
    `target_writes` revisions, as of the target's last health check and without the
    panel's copies. `late_writes` are the source's that have not been copied; with
    `has_unlisted_writes`, there are more. None can be copied once `replaced_cluster`
    names the source or the target, which was reset or restored. `skipped_writes` wait
    for a user to keep or overwrite the target's keys.
    """

    source: str
    target: str
    is_source_connected: bool
    stage: Stage
    operation: uuid.UUID | None
    rehearsal: Rehearsal | None
    proof: Proof | None
    switched_at: datetime | None
    revision: int | None
    target_writes: int | None
    late_writes: tuple[LateWrite, ...]
    has_unlisted_writes: bool
    skipped_writes: tuple[CopiedKey, ...] = ()
    is_source_unreadable: bool = False
    replaced_cluster: str = ""
    source_writes_per_second: float | None = None


def find_migration(name: str) -> ClusterMigration | None:
    """Return the migration whose source or target a cluster is."""
    cluster = find_cluster(name)
    rows = ClusterMigration.objects.select_related("source", "target", "operation")
    return rows.filter(Q(source=cluster) | Q(target=cluster)).first()


def get_migration(name: str) -> ClusterMigration:
    if (row := find_migration(name)) is None:
        text = say("{name} is part of no migration.", name=name)
        raise NotFoundError(text, code="no_migration")
    return row


def migration_view(row: ClusterMigration) -> MigrationView:
    latest = RevisionWatermark.from_facts(observed_facts(row.target)).highest_revision
    # A later restore of the target raises its revision by MARGIN.
    is_known = row.switched_at and 0 <= latest - row.target_revision < MARGIN
    late = sorted(row.late_writes.items()) if row.switched_at else []  # kept for a redo
    copies = {
        revision
        for _, one in late
        for revision in (one.get("copied_revision", 0), *one.get("earlier_copies", ()))
    }
    own = sum(row.target_revision < revision <= latest for revision in copies)
    return MigrationView(
        source=row.source_name,
        target=row.target.name,
        is_source_connected=row.source is not None,
        stage=_get_stage(row),
        operation=row.operation_id,
        rehearsal=_load_rehearsal(row),
        proof=from_wire(Proof, row.proof) if row.proof else None,
        switched_at=row.switched_at,
        revision=row.source_revision if row.switched_at else None,
        target_writes=latest - row.target_revision - own if is_known else None,
        late_writes=tuple(
            LateWrite(key=key, revision=one["revision"], is_delete=one["is_delete"])
            for key, one in late
            if not one.get("is_settled")
        ),
        has_unlisted_writes=bool(row.switched_at and row.has_unlisted_writes),
        is_source_unreadable=_is_source_unreadable(row),
        replaced_cluster=find_replaced(row),
        source_writes_per_second=find_write_rate(row.source) if row.source else None,
        skipped_writes=tuple(
            CopiedKey(key=key, outcome=CopyOutcome(one["outcome"]))
            for key, one in late
            if one.get("outcome") in CONFLICTS
        ),
    )


def find_write_rate(source: Cluster) -> float | None:
    """Return the rate between the last two health checks: stopped writers show soon."""
    return write_rate(read_trend(fresh_facts(find_cluster(source.name)))[-2:])


def _load_rehearsal(row: ClusterMigration) -> Rehearsal | None:
    if not row.rehearsal:
        return None
    hosts = [member.host for member in row.target.to_spec().voters]
    is_outdated = sorted(row.rehearsal.get("hosts", hosts)) != sorted(hosts)
    return replace(from_wire(Rehearsal, row.rehearsal), is_outdated=is_outdated)


def _is_source_unreadable(row: ClusterMigration) -> bool:
    """Return whether a health check after the cut-over has found no revision."""
    facts = observed_facts(row.source) if row.source and row.switched_at else {}
    return facts.get("revision", 0) is None


def _get_stage(row: ClusterMigration) -> Stage:
    if row.operation and not row.operation.is_over:
        return Stage.CUTTING_OVER if row.operation.is_cut_over else Stage.REHEARSING
    if row.switched_at:
        return Stage.FINISHED if row.proof else Stage.SWITCHED
    return Stage.REHEARSED if row.rehearsal else Stage.PREPARED


def uncopied_write_warnings(name: str, *, is_unread: bool = False) -> list[Problem]:
    """Warn before a migration or its source's connection ends.

    With `is_unread`, the last read of the source has failed.
    """
    if (row := find_migration(name)) is None:
        return []
    view = migration_view(row)
    if view.late_writes or view.skipped_writes or view.has_unlisted_writes:
        text = say(
            "{name} has writes that were not copied to the migration's target. Without "
            "its connection and the migration, the panel cannot copy them.",
            name=view.source,
        )
    elif is_unread or view.is_source_unreadable:
        text = describe_unreadable_source(view)
    else:
        return []
    return [warning_problem("accept", UNCOPIED, text)]


def describe_copy_refusal(view: MigrationView) -> Text:
    """Say why late writes cannot be copied anymore; empty if they can."""
    if not view.replaced_cluster:
        return NOTHING
    is_source = view.replaced_cluster == view.source
    error = history_replaced_error(view.replaced_cluster, is_source=is_source)
    return join_sentences(error.text, error.advice)


def describe_unlisted_advice(view: MigrationView) -> Text:
    """Say how to find the writes that are not listed; empty if there are none."""
    if not view.has_unlisted_writes:
        return NOTHING
    if view.replaced_cluster == view.source:  # it has nothing to copy
        return describe_copy_refusal(view)
    copy = read_cut_over_result(find_cluster(view.target), StepKind.COPY_SOURCE)
    row = Snapshot.objects.filter(key=copy.get("key", ""), deleted_at=None).first()
    if row is None:
        return COPY_UNLISTED
    since_cut_over = say(
        "`etcdpanel snapshot compare {id} --cluster {name}` lists every key that has "
        "changed on the source since the cut-over.",
        id=str(row.pk)[:8],
        name=view.source,
    )
    return join_sentences(COPY_UNLISTED, since_cut_over)


def describe_unreadable_source(view: MigrationView) -> Text:
    return say(
        "The panel cannot read {name}, so it may have writes that are not listed.",
        name=view.source,
    )

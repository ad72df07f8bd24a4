"""The evidence and the causes that recent analyses supply."""

import uuid
from collections.abc import Collection
from dataclasses import dataclass
from datetime import datetime, timedelta

from django.db.models import Exists, OuterRef
from django.db.models.functions import Now

from clusters.core.advice.space_facts import SpaceEvidence
from clusters.core.analysis.finding import CAUSE_UNKNOWN
from clusters.core.analysis.results import AnalysisFinding
from clusters.core.keyspace.wire import from_wire
from clusters.core.text import NOTHING, Text
from clusters.models import Analysis, Operation
from clusters.models.analysis import LATEST, NEW
from clusters.models.operation import READ_ONLY_KINDS

FINDING_LIFETIME = timedelta(minutes=10)


@dataclass(frozen=True, kw_only=True, slots=True)
class RecentFinding:
    """A finding that a Viewer may read, possibly of an analysis that still runs."""

    analysis: uuid.UUID
    at: datetime
    finding: AnalysisFinding
    compactable_bytes: int | None
    evidence: SpaceEvidence

    @property
    def space_cause(self) -> Text:
        """Return what takes space, if that is known."""
        return NOTHING if self.finding.code == CAUSE_UNKNOWN else self.finding.cause


def _is_outdated() -> Exists:
    """Select analyses after which the cluster was changed, as by one of their cures."""
    later = Operation.objects.filter(
        cluster=OuterRef("cluster"), finished_at__gt=OuterRef("updated_at")
    )
    return Exists(later.exclude(kind__in=READ_ONLY_KINDS))


def is_outdated(analysis_id: uuid.UUID) -> bool:
    return Analysis.objects.filter(_is_outdated(), pk=analysis_id).exists()


def recent_findings(
    cluster_ids: Collection[uuid.UUID], lifetime: timedelta = FINDING_LIFETIME
) -> dict[uuid.UUID, RecentFinding]:
    """Return each cluster's newest finding, in one query. Discovery stores have none.

    A finished analysis takes precedence over a running one, which lacks the history.
    """
    rows = Analysis.objects.filter(
        ~_is_outdated(),
        cluster__in=cluster_ids,
        cluster__serves="",
        snapshot__in=(NEW, LATEST),
        prefix="",  # otherwise the writer may be outside it
        updated_at__gt=Now() - lifetime,
        result__finding__has_key="code",
    )
    columns = ("pk", "updated_at", "result__finding", "result__compactable_bytes")
    values = rows.order_by("progress", "updated_at").values_list(
        "cluster", *columns, "result__evidence"
    )
    return {
        cluster: RecentFinding(
            analysis=pk,
            at=at,
            finding=from_wire(AnalysisFinding, found),
            compactable_bytes=old,
            evidence=from_wire(SpaceEvidence, evidence or {"old_bytes": old or 0}),
        )
        for cluster, pk, at, found, old, evidence in values
    }

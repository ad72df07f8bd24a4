"""Warnings about superseded members, for their cluster and for their host."""

from collections.abc import Iterator

from django.db.models import Exists, OuterRef, Q, QuerySet

from clusters.core.health.reachability import HostWarning
from clusters.core.health.superseded import (
    SupersededData,
    describe_enabled_member,
    describe_unknown_writes,
    describe_unread_data,
)
from clusters.core.spec import HostKind
from clusters.core.text import Text
from clusters.models import SupersededMember
from clusters.models.operation import OperationKind
from clusters.models.superseded import SupersededState


def has_superseded_members() -> Exists:
    """Return an annotation that saves a query for clusters without warnings."""
    return Exists(_reportable().filter(cluster=OuterRef("pk")))


def superseded_warnings(where: Q) -> Iterator[tuple[SupersededMember, HostWarning]]:
    """Yield the warning for each selected member that needs one."""
    rows = _reportable().filter(where).select_related("host", "operation")
    for row in rows.defer("operation__plan"):
        data = SupersededData(
            cluster=row.operation.cluster_name,
            is_deleted=row.operation.kind == OperationKind.DELETE,
            member=row.member,
            host=row.host.name,
            host_kind=HostKind(row.host.kind),
            volume=row.volume,
            known_revision=row.known_revision,
            revision=row.revision,
            snapshot=row.snapshot,
            error=Text.from_json(row.error),
        )
        describe = {
            SupersededState.ENABLED: describe_enabled_member,
            SupersededState.UNREAD: describe_unread_data,
            SupersededState.READ: describe_unknown_writes,
        }[SupersededState(row.state)]
        yield row, describe(data)


def _reportable() -> QuerySet[SupersededMember]:
    """Select the unresolved members, except those being read for the first time."""
    rows = SupersededMember.unresolved()
    return rows.exclude(state=SupersededState.UNREAD, error__isnull=True)

"""Warnings about superseded members, for their cluster and for their host."""

from collections.abc import Iterator

from django.db.models import Exists, OuterRef, Q, QuerySet

from clusters.core.cluster_finding import Finding
from clusters.core.errors import Problem
from clusters.core.health.superseded import (
    MAY_SERVE,
    SupersededData,
    describe_enabled_member,
    describe_unknown_writes,
    describe_unreached_member,
    describe_unread_data,
)
from clusters.core.spec import HostKind
from clusters.core.text import Text, say
from clusters.models import Member, SupersededMember
from clusters.models.operation import OperationKind
from clusters.models.superseded import NOT_DISABLED, SupersededState


def has_superseded_members() -> Exists:
    """Return an annotation that saves a query for clusters without warnings."""
    return Exists(_reportable().filter(cluster=OuterRef("pk")))


def superseded_warnings(where: Q) -> Iterator[tuple[SupersededMember, Finding]]:
    """Yield the warning for each selected member that needs one."""
    rows = _reportable().filter(where).select_related("host", "operation")
    in_use = Exists(Member.objects.filter(host=OuterRef("host")))
    for row in rows.annotate(is_host_in_use=in_use).defer("operation__plan"):
        data = SupersededData(
            cluster=row.operation.cluster_name,
            is_deleted=row.operation.kind == OperationKind.DELETE,
            has_cluster=row.cluster_id is not None,
            is_host_in_use=row.is_host_in_use,
            member=row.member,
            host=row.host.name,
            host_kind=HostKind(row.host.kind),
            volume=row.volume,
            data_folder=row.host.data_folder,
            known_revision=row.known_revision,
            revision=row.revision,
            snapshot=row.snapshot,
            error=Text.from_json(row.error),
        )
        describe = {
            SupersededState.UNREACHED: describe_unreached_member,
            SupersededState.ENABLED: describe_enabled_member,
            SupersededState.UNREAD: describe_unread_data,
            SupersededState.READ: describe_unknown_writes,
        }[SupersededState(row.state)]
        yield row, describe(data)


def find_revocation_warning(cluster_name: str) -> Problem | None:
    """Name the old members that may still serve: they get no revocation list."""
    rows = SupersededMember.objects.filter(
        cluster__name=cluster_name, state__in=NOT_DISABLED
    )
    names = [f"{m} ({host})" for m, host in rows.values_list("member", "host__name")]
    if not names:
        return None
    text = say(
        "These old members may still be running, and would still accept the "
        "certificate: {names}.",
        names=", ".join(names),
    )
    return Problem(
        field="serial", code=MAY_SERVE, text=text, can_accept=True, is_advisory=True
    )


def _reportable() -> QuerySet[SupersededMember]:
    """Select the unresolved members, except those being read for the first time."""
    rows = SupersededMember.unresolved()
    return rows.exclude(state=SupersededState.UNREAD, error__isnull=True)

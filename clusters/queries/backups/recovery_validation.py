"""Validate a recovery and choose the snapshot that it would start from."""

from collections.abc import Iterator
from dataclasses import dataclass

from django.db.models import Q

from clusters.core.backups.manifest import Manifest
from clusters.core.backups.rewind import describe_leases, describe_recorded_source
from clusters.core.errors import Problem
from clusters.core.health.superseded import MAY_SERVE
from clusters.core.members.relocation import Relocation
from clusters.core.members.relocation_validation import relocation_problems
from clusters.core.text import Text, say
from clusters.models import Cluster, Operation, Snapshot
from clusters.models.operation import OperationKind
from clusters.queries.backups.recorded_points import find_continuation
from clusters.queries.backups.restore_validation import in_place_problems
from clusters.queries.backups.rewind_sources import RewindPoint
from clusters.queries.past_times import format_time

_DAMAGED_SNAPSHOT = ("restore_failed", "snapshot_differs", "snapshot_useless")


@dataclass(frozen=True, kw_only=True, slots=True)
class SurvivorSummary:
    """The number of serving members and whether any data can be retrieved."""

    serving: int
    needed: int
    has_data: bool
    can_return: bool


def newest_snapshot(cluster: Cluster) -> Snapshot | None:
    """Return the latest snapshot of the data that the cluster last served.

    After a restore, that is the restored snapshot or one taken since; those in between
    hold data that the user discarded. One that failed verification comes last.
    """
    rows = Snapshot.objects.filter(cluster_uuid=str(cluster.pk), deleted_at=None)
    rows = rows.filter(Q(is_point_in_time=False) | Q(key=cluster.snapshot))
    ranked = sorted(
        rows.order_by("-taken_at", "-revision"),
        key=lambda row: (
            row.manifest["cluster_id"] != cluster.etcd_id,
            row.key != cluster.snapshot,
        ),
    )
    damaged = Operation.objects.filter(cluster=cluster, code__in=_DAMAGED_SNAPSHOT)
    tests = damaged.filter(kind=OperationKind.PROVE).order_by("created_at")
    failed = {test.request["snapshot"]: test.created_at for test in tests}
    usable = (
        row
        for row in ranked
        if row.key not in failed or (row.proven_at and row.proven_at > failed[row.key])
    )
    return next(usable, ranked[0] if ranked else None)


def find_recovery_point(cluster: Cluster, snapshot: Snapshot) -> RewindPoint | None:
    """Return the newest recorded revision, unless it has failed its test restore."""
    point = find_continuation(snapshot)
    # After a restore, the old log has the writes that the user discarded.
    if point is None or point.etcd_id != cluster.etcd_id:
        return None
    failed = cluster.operations.filter(code__in=_DAMAGED_SNAPSHOT)
    return None if failed.filter(request__point__revision=point.revision) else point


def recovery_problems(
    cluster: Cluster,
    remaining: SurvivorSummary,
    snapshot: Snapshot | None,
    relocation: Relocation,
    point: RewindPoint | None = None,
) -> Iterator[Problem]:
    """Yield the problems; `snapshot` is the source if no member has data."""
    name = cluster.name
    if remaining.serving >= remaining.needed:
        text = say("{name} has a quorum, so it needs no recovery.", name=name)
        yield Problem(field="name", code="has_quorum", text=text)
        return
    if not remaining.has_data and snapshot is None:
        yield Problem(
            field="name", code="nothing_left", text=_no_data_message(name, relocation)
        )
        return
    if remaining.can_return:
        text = say(
            "Enough members still have their data. Start them, and nothing is lost."
        )
        yield Problem(field="name", code="can_return", text=text, can_accept=True)
    if snapshot is not None:
        yield from in_place_problems(cluster, snapshot)
        yield _snapshot_warning(name, snapshot, point)
    yield from relocation_problems(relocation)
    yield from _old_quorum_warnings(relocation, remaining.needed)


def _old_quorum_warnings(relocation: Relocation, needed: int) -> Iterator[Problem]:
    away = [m for m in relocation.spec.voters if m.host in relocation.unreachable]
    if len(away) < needed:
        return
    text = say(
        "Unless the members on {hosts} are off, clients can write to two clusters. The "
        "panel warns of them until it has disabled them, or you remove their hosts.",
        hosts=", ".join(dict.fromkeys(member.host for member in away)),
    )
    yield Problem(
        field="name", code=MAY_SERVE, text=text, can_accept=True, is_advisory=True
    )


def _no_data_message(name: str, relocation: Relocation) -> Text:
    if not relocation.unreachable:
        return say("No member of {name} has any data left.", name=name)
    return say(
        "No data of {name} is available: cannot reach {hosts}, and there is no "
        "snapshot. The data can be recovered only if the host returns.",
        name=name,
        hosts=", ".join(sorted(relocation.unreachable)),
    )


def _snapshot_warning(
    name: str, snapshot: Snapshot, point: RewindPoint | None
) -> Problem:
    text = say(
        "No member of {name} has reachable data. Recovery would use the newest "
        "snapshot, from {when} UTC ({keys} keys), which lacks all later writes.",
        name=name,
        when=snapshot.taken_at.strftime("%Y-%m-%d %H:%M"),
        keys=f"{Manifest.from_json(snapshot.manifest).keys:,}",
    )
    if point:
        when = format_time(snapshot.taken_at.timestamp())
        text = say(
            "No member of {name} has reachable data. {timing} {source} {leases}",
            name=name,
            timing=point.timing,
            source=describe_recorded_source(when),
            leases=describe_leases(None),
        )
    return Problem(field="name", code="from_snapshot", text=text, can_accept=True)

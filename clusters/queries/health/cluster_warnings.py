"""Problems of a cluster that its members' health does not show, such as late backups.

Every interface shows them beside the state, and `list-clusters --check` fails on any.
To add one, write a function like `_missing_backups` and list it in `find_warnings`.
It also raises an alert (queries/alerts/conditions/warnings.py).
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import timedelta

from django.db.models import Max, Q, QuerySet, Subquery
from django.utils import timezone

from clusters.core.advice.finding import (
    Finding,
    RemedyKind,
    build_warning,
)
from clusters.core.backups.storage_warnings import MESSAGES
from clusters.core.health.issue import IssueCode
from clusters.core.health.status import ClusterState
from clusters.core.members.tls_notes import describe_unfinished
from clusters.core.text import Text, say
from clusters.models import Cluster, Host, Installation, Operation, Place, Snapshot
from clusters.models.compiled import compiled_once
from clusters.models.folder_identity import ForeignFolderError
from clusters.queries.advice.space import find_shortages
from clusters.queries.health.certificate_warnings import certificate_warnings
from clusters.queries.health.change_log_warnings import change_log_warnings
from clusters.queries.health.snapshot_failures import (
    describe_failure,
    snapshot_failures,
)
from clusters.queries.health.superseded import superseded_warnings
from clusters.queries.texts import translate

# A scheduled snapshot waits for a running operation, and takes time itself.
BACKUP_GRACE = timedelta(hours=1)
# Workers take turns at the check, so one with another folder shows up only at times.
FOREIGN_FOLDER_SHOWN = timedelta(minutes=5)
COPY_GRACE = timedelta(hours=6)


@dataclass(frozen=True, kw_only=True, slots=True)
class ClusterWarning:
    """One problem: a stable `code`, a short `label`, what is wrong and what to do.

    `operation` is the ID of the failed operation, if the problem is one.
    """

    code: str
    label: str
    what: str
    do: str
    operation: str = ""


WarningIterator = Iterator[tuple[Cluster, Finding]]


def warning_view(found: Finding) -> ClusterWarning:
    return ClusterWarning(
        code=str(found.code),
        label=translate(found.label),
        what=translate(found.summary),
        do=translate(found.advice),
        operation=found.operation,
    )


def cluster_findings(
    clusters: Sequence[Cluster], running: Mapping[str, Operation]
) -> dict[str, list[Finding]]:
    """Return findings by cluster name, worst first, for rows from `with_observation`.

    The number of queries does not depend on the number of clusters.
    """
    by_name: dict[str, list[Finding]] = {c.name: [] for c in clusters}
    remaining = (c for c in clusters if not _is_being_deleted(running.get(c.name)))
    pairs = [*find_shortages(remaining), *find_warnings(clusters, running)]
    for cluster, found in sorted(pairs, key=lambda pair: -pair[1].severity.rank):
        by_name[cluster.name].append(found)
    return by_name


def find_warnings(
    clusters: Sequence[Cluster], running: Mapping[str, Operation]
) -> WarningIterator:
    remaining = [c for c in clusters if not _is_being_deleted(running.get(c.name))]
    yield from (
        *_paused_operations(clusters, running),
        *_unusable_hosts(remaining),
        *_superseded_members(remaining),
        *_problems_by_id(remaining),
        *_unfinished_tls_changes(remaining, running),
        *_missing_backups(remaining),
        *_storage_problems(remaining),
        *_destination_problems(remaining),
    )


def _is_being_deleted(operation: Operation | None) -> bool:
    return operation is not None and operation.rules.state == ClusterState.DELETING


def _paused_operations(
    clusters: Sequence[Cluster], running: Mapping[str, Operation]
) -> WarningIterator:
    what = say("A paused operation blocks automatic repair and scheduled snapshots.")
    label, do = say("operation paused"), say("Resume or cancel the operation.")
    for cluster in clusters:
        operation = running.get(cluster.name)
        if operation is not None and operation.paused_at is not None:
            yield cluster, build_warning("operation_paused", label, what, do)


def _unusable_hosts(clusters: Sequence[Cluster]) -> WarningIterator:
    for cluster in clusters:
        facts = (
            cluster.observation.cluster_facts if vars(cluster).get("is_fresh") else {}
        )
        for stored in facts.get("host_warnings", ()):
            label, what, do = (
                Text.from_json(stored[key]) for key in ("label", "what", "do")
            )
            has_no_access = stored["code"] == IssueCode.AUTH_ON
            kind = RemedyKind.CHANGE_CONNECTION if has_no_access else RemedyKind.MANUAL
            yield cluster, build_warning(stored["code"], label, what, do, kind)


def _superseded_members(clusters: Sequence[Cluster]) -> WarningIterator:
    affected = {c.pk: c for c in clusters if vars(c).get("has_superseded")}
    if not affected:
        return
    for row, found in superseded_warnings(Q(cluster__in=affected)):
        if row.cluster_id is not None:
            yield affected[row.cluster_id], found


def _problems_by_id(clusters: Sequence[Cluster]) -> WarningIterator:
    by_id = {cluster.pk: cluster for cluster in clusters}
    for cluster_id, found in (
        *certificate_warnings(clusters),
        *change_log_warnings(clusters),
    ):
        yield by_id[cluster_id], found


def host_warnings(host: Host) -> tuple[ClusterWarning, ...]:
    """Return a host's warnings, which also cover the members of deleted clusters."""
    found = superseded_warnings(Q(host=host))
    return tuple(warning_view(warning) for _, warning in found)


def _unfinished_tls_changes(
    clusters: Sequence[Cluster], running: Mapping[str, Operation]
) -> WarningIterator:
    for cluster in clusters:
        operation, members = running.get(cluster.name), cluster.members.all()
        if operation is not None and "tls_then" in operation.request:
            continue
        has_tls = cluster.tls or any(member.tls for member in members)
        if has_tls and (found := describe_unfinished(cluster.to_spec(members))):
            yield cluster, found


def _missing_backups(clusters: Sequence[Cluster]) -> WarningIterator:
    scheduled = {str(c.pk): c for c in clusters if hasattr(c, "snapshot_schedule")}
    if not scheduled:
        return
    snapshots = Snapshot.taken.plausible().filter(
        cluster_uuid__in=scheduled, deleted_at=None
    )
    newest = dict(snapshots.values_list("cluster_uuid").annotate(Max("taken_at")))
    failures = snapshot_failures(clusters, newest)
    for key, cluster in scheduled.items():
        if failed := failures.get(cluster.pk):
            label = say("backup failed")
            found = build_warning("backup_failed", label, *describe_failure(failed))
            yield cluster, replace(found, operation=str(failed.pk))
        interval = timedelta(hours=cluster.snapshot_schedule.hours)
        due = newest.get(key, cluster.created_at) + interval
        if timezone.now() > due + BACKUP_GRACE:
            what = say(
                "The snapshot that was due at {when} UTC has not been taken.",
                when=f"{due:%Y-%m-%d %H:%M}",
            )
            do = say("Take a snapshot now. If that fails, the operation says why.")
            yield (
                cluster,
                build_warning("backup_overdue", say("backup overdue"), what, do),
            )


def storage_state() -> dict[str, Subquery]:
    """Return annotations that save `_storage_problems` a query of its own.

    They must not depend on the time, because `find_cluster` compiles them once.
    """
    panel = Installation.objects.all()
    return {
        "foreign_folder": Subquery(panel.values("foreign_folder_location")),
        "foreign_folder_seen_at": Subquery(panel.values("foreign_folder_seen_at")),
        "snapshot_warnings": Subquery(panel.values("snapshot_warnings")),
    }


def _storage_problems(clusters: Sequence[Cluster]) -> WarningIterator:
    """Yield the snapshot folder, retention and cap problems that workers recorded."""
    since = timezone.now() - FOREIGN_FOLDER_SHOWN
    for cluster in clusters:
        location = getattr(cluster, "foreign_folder", None)
        seen_at = getattr(cluster, "foreign_folder_seen_at", None)
        if location and seen_at and seen_at > since:
            error, label = ForeignFolderError(location), say("wrong snapshot folder")
            yield cluster, build_warning(error.code, label, error.text, error.advice)
        recorded = getattr(cluster, "snapshot_warnings", None) or {}
        for code, texts in MESSAGES.items():
            if str(cluster.pk) in recorded.get(code, ()):
                yield cluster, build_warning(code, *texts)


@compiled_once
def _destinations() -> QuerySet[Place]:
    return Place.objects.all()


def _destination_problems(clusters: Sequence[Cluster]) -> WarningIterator:
    for destination in _destinations():
        if destination.approved_for_keys:
            yield from _newer_key_copies(destination, clusters)
        if destination.code:
            yield from _failing_destination(destination, clusters)
        elif destination.created_at < timezone.now() - COPY_GRACE:
            yield from _overdue_copies(destination, clusters)


def _newer_key_copies(
    destination: Place, clusters: Sequence[Cluster]
) -> WarningIterator:
    what = say(
        "The destination {name} has CA keys of this cluster that the panel lacks, so "
        "the file is not updated. The panel's database may be older than the last CA "
        "rotation.",
        name=destination.name,
    )
    foreign = destination.key_copies.filter(is_foreign=True)
    read_only = set(foreign.values_list("cluster_uuid", flat=True))
    managed = (one for one in clusters if not one.taken_over_by)
    for cluster in (one for one in managed if str(one.pk) in read_only):
        do = say(
            "Restore a newer backup of the panel. If you have replaced the CAs since, "
            "delete {uuid}/tls-keys.age at the destination.",
            uuid=str(cluster.pk),
        )
        yield (
            cluster,
            build_warning("key_copy_newer", say("CA keys not saved"), what, do),
        )


def describe_failing_destination(destination: Place) -> Text:
    return say(
        "The backup destination {name} is failing. {why}",
        name=destination.name,
        why=Text.from_json(destination.reason),
    )


def _failing_destination(
    destination: Place, clusters: Sequence[Cluster]
) -> WarningIterator:
    """Warn every cluster that has snapshots or a schedule."""
    what = describe_failing_destination(destination)
    do = Text.from_json(destination.cure)
    found = build_warning(
        "destination_failing",
        say("destination failing"),
        what,
        do,
        RemedyKind.LIST_DESTINATIONS,
    )
    snapshots = Snapshot.objects.filter(deleted_at=None).order_by()
    backed_up = set(snapshots.values_list("cluster_uuid", flat=True).distinct())
    for cluster in clusters:
        if str(cluster.pk) in backed_up or hasattr(cluster, "snapshot_schedule"):
            yield cluster, found


def _overdue_copies(destination: Place, clusters: Sequence[Cluster]) -> WarningIterator:
    """Warn about late copies, since a slow link or hung mount raises no error."""
    old = Snapshot.taken.filter(
        is_here=True, deleted_at=None, taken_at__lt=timezone.now() - COPY_GRACE
    )
    expected = dict(old.values_list("cluster_uuid").annotate(Max("taken_at")))
    copies = Snapshot.taken.plausible().filter(copies__place=destination)
    copied = dict(copies.values_list("cluster_uuid").annotate(Max("taken_at")))
    for cluster in clusters:
        key = str(cluster.pk)
        if key in expected and (key not in copied or copied[key] < expected[key]):
            what = say(
                "The snapshot of {when} UTC has not reached the destination {name}.",
                when=f"{expected[key]:%Y-%m-%d %H:%M}",
                name=destination.name,
            )
            do = say("Check the link to the destination and the panel's worker.")
            found = build_warning(
                "copy_overdue",
                say("copy overdue"),
                what,
                do,
                RemedyKind.LIST_DESTINATIONS,
            )
            yield cluster, replace(found, destination=destination.name)

"""Find in the journal the operation that left a member's volume behind on a host."""

from collections.abc import Collection

from django.db.models import QuerySet

from clusters.core.plan import StepKind
from clusters.core.spec import ClusterSpec
from clusters.models import Operation, SupersededMember
from clusters.models.operation import ACTIVE_STATES, OperationKind
from clusters.models.step import StepState
from clusters.models.superseded import SupersededState


def find_operation(
    cluster_name: str, host: str, volume: str, *, is_deleted: bool = False
) -> Operation | None:
    """Return the operation that rebuilt or deleted the cluster without this volume.

    A member that was replaced or removed has none: it cannot be part of a quorum.
    `is_deleted` selects a deleted cluster instead of the current one of that name.
    """
    committed = Operation.objects.filter(
        cluster_name=cluster_name,
        cluster__isnull=is_deleted,
        steps__kind__in=(StepKind.COMMIT_DATA, StepKind.FORGET_CLUSTER),
        steps__state=StepState.SUCCEEDED,
    )
    newest_first = committed.order_by("-created_at")
    return next((one for one in newest_first if leaves_behind(one, host, volume)), None)


def find_running_recoveries() -> QuerySet[Operation]:
    """Select the recoveries that have chosen their data and are not rolling back."""
    return Operation.objects.filter(
        kind=OperationKind.RECOVER,
        state__in=ACTIVE_STATES,
        ending="",
        steps__kind=StepKind.TAKE_OFFLINE_SNAPSHOT,
        steps__state=StepState.SUCCEEDED,
    )


def get_known_revision(operation: Operation) -> int:
    """Return the revision that a recovery restored, or the last one before a delete."""
    if snapshot_revision := operation.request.get("found", {}).get("revision"):
        return int(snapshot_revision)
    steps = operation.steps.filter(
        kind__in=(StepKind.TAKE_OFFLINE_SNAPSHOT, StepKind.FORGET_CLUSTER)
    )
    return max((int(step.result.get("revision") or 0) for step in steps), default=0)


def may_hold_unknown_writes(cluster_name: str, host: str, volume: str) -> bool:
    """Return whether an old volume must be kept beyond its retention period."""
    where = {"host__name": host, "volume": volume}
    if not SupersededMember.objects.filter(**where).exists():
        return find_operation(cluster_name, host, volume) is not None
    row = SupersededMember.unresolved().filter(**where).first()
    return row is not None and not _has_only_confirmed_losses(row)


def is_awaiting_first_read(host: str, volume: str) -> bool:
    """Return whether the search for writes in this volume is due or running."""
    return SupersededMember.objects.filter(
        host__name=host, volume=volume, state=SupersededState.UNREAD, error__isnull=True
    ).exists()


def get_saved_snapshots(volumes: Collection[str]) -> list[str]:
    """Return the IDs of the snapshots that were saved from these volumes."""
    rows = SupersededMember.objects.filter(volume__in=volumes).exclude(snapshot="")
    return list(rows.values_list("snapshot", flat=True))


def _has_only_confirmed_losses(row: SupersededMember) -> bool:
    """Return whether the recovery reported all the member's extra writes as missing."""
    reached = row.operation.request.get("found", {}).get("reached", {})
    is_read = row.state == SupersededState.READ
    return is_read and row.revision <= reached.get("revision", 0)


def leaves_behind(operation: Operation, host: str, volume: str) -> bool:
    """Return whether the operation's plan abandons the member with this volume."""
    if operation.plan is None:
        return False
    planned = ClusterSpec.from_json(operation.plan["spec"])
    if operation.kind == OperationKind.DELETE:
        is_voter = any(
            m.host == host and planned.volume(m) == volume for m in planned.voters
        )
        return is_voter and "skip_unreachable" in operation.request
    staying = {member.name for member in planned.on(host)}
    return any(
        (old.host, old.volume) == (host, volume)
        and not old.since  # older data has a `since` already
        and old.member not in staying
        for old in planned.old_data
    )

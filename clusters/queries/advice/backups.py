"""Load the facts about backups. More clusters need no more queries."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import timedelta
from typing import Any
from uuid import UUID

from django.db.models import Exists, Max, OuterRef, Q, QuerySet, Subquery
from django.utils import timezone

from clusters.core.advice.backups import (
    COPY_GRACE,
    MAX_LAG_SECONDS,
    BackupFacts,
    DestinationFacts,
    Event,
    Offsite,
)
from clusters.core.advice.damaged_copies import DamagedCopy
from clusters.core.backups.change_log import GAP_CAUSES, GapReason
from clusters.core.backups.key_file import UNOPENABLE_CODES
from clusters.core.backups.sas_tokens import near_sas_expiry
from clusters.core.epochs import PanelState
from clusters.core.text import Text
from clusters.models import (
    ChangeRecorder,
    ChangeSegment,
    Cluster,
    Destination,
    DrillState,
    Installation,
    Operation,
    Snapshot,
    SnapshotCopy,
)
from clusters.models.backups.damaged_copies import load_damaged_copies
from clusters.models.backups.folder_identity import ForeignFolderError
from clusters.models.clusters.stopped import find_saved_clusters, is_stopped
from clusters.models.db.compiled import compiled_once
from clusters.models.guards.panel_state import get_panel_state, inactive_installation
from clusters.models.operation import (
    ACTIVE_STATES,
    FAILED_STATES,
    IS_DRILL,
    TAKES_BACKUP,
    OperationKind,
)
from clusters.queries.advice.drills import load_drills

all_destinations = compiled_once(lambda: Destination.objects.order_by("name"))


def backup_annotations() -> dict[str, Subquery]:
    """Return the annotations that `load_backups` requires, which save it queries.

    They must not depend on the time, because `find_cluster` compiles them once.
    """
    names = "foreign_folder_location", "foreign_folder_seen_at", "snapshot_warnings"
    return {
        "has_backup_failure": Exists(_failures().filter(cluster=OuterRef("pk"))),
        "has_lost_snapshot": Exists(_lost().filter(cluster_name=OuterRef("name"))),
        "has_drills": Exists(DrillState.objects.filter(cluster=OuterRef("pk"))),
        "is_panel_inactive": Exists(inactive_installation()),
        **{name: Subquery(Installation.objects.values(name)) for name in names},
    }


def load_backups(
    clusters: Sequence[Cluster], destinations: Sequence[Destination]
) -> Iterator[tuple[Cluster, BackupFacts]]:
    now = timezone.now()
    by_key = {str(c.pk): c for c in clusters}
    schedules = {
        key: c.snapshot_schedule
        for key, c in by_key.items()
        if hasattr(c, "snapshot_schedule")
    }
    recorded = [key for key, one in schedules.items() if one.continuous]
    stored = Snapshot.taken.plausible().filter(deleted_at=None)
    failed = [key for key, c in by_key.items() if vars(c)["has_backup_failure"]]
    hurt = [key for key, c in by_key.items() if vars(c)["has_lost_snapshot"]]
    newest = _newest(
        list(by_key) if destinations else [*schedules, *failed, *hurt], stored
    )
    lost = _newest(hurt, _lost()) if hurt else {}
    limit, keys = (
        now - timedelta(seconds=COPY_GRACE),
        list(by_key) if destinations else [],
    )
    due = _newest(keys, stored.copyable().filter(taken_at__lt=limit))
    damaged = group_own_damage(destinations)
    destination_facts = [
        replace(
            _destination(one, by_key, list(due), recorded), damaged=damaged[one.name]
        )
        for one in destinations
    ]
    events: dict[str, dict[str, Any]] = defaultdict(dict)
    for pk, name, event in _events(clusters, recorded):
        events[str(pk)][name] = event
    drills = load_drills(clusters, destinations)
    saved = find_saved_clusters(clusters)
    is_inactive = any(vars(c)["is_panel_inactive"] for c in clusters)
    panel = get_panel_state() if is_inactive else PanelState()
    for key, cluster in by_key.items():
        storage = vars(cluster)["snapshot_warnings"] or {}
        facts = BackupFacts(
            name=cluster.name,
            uuid=key,
            now=now.timestamp(),
            created_at=cluster.created_at.timestamp(),
            interval_hours=schedules[key].hours if key in schedules else 0,
            newest=newest.get(key, 0),
            lost=lost[key] if lost.get(key, -1) == newest.get(key) else 0,
            due_for_copy=due.get(key, 0),
            storage=[code for code, affected in storage.items() if key in affected],
            destinations=destination_facts,
            drills=drills.get(cluster.pk, ()),
            is_stopped=is_stopped(cluster),
            is_saved=cluster.pk in saved,
            resumed_at=cluster.resumed_at.timestamp() if cluster.resumed_at else 0,
            panel=panel,
            **events[key],
        )
        yield cluster, facts


def load_offsite(facts: BackupFacts) -> Offsite:
    """A snapshot from which a drill has recovered counts as verified."""
    drilled = [d.report.snapshot for d in facts.drills if d.report and d.report.passed]
    is_verified = ~Q(proven_at=None) | Q(key__in=drilled)
    rows = Snapshot.taken.plausible().filter(cluster_uuid=facts.uuid)
    copies = SnapshotCopy.usable().filter(place__on_panel_disk=False)
    copies = copies.exclude(place__code__in=UNOPENABLE_CODES)
    found = rows.filter(deleted_at=None, copies__in=copies).aggregate(
        copied=Max("taken_at"), verified=Max("taken_at", filter=is_verified)
    )
    return Offsite(**{name: at and at.timestamp() for name, at in found.items()})


def destination_failure(destination: Destination) -> Event:
    return Event(
        0, Text.from_json(destination.reason), Text.from_json(destination.cure)
    )


def find_near_sas_expiry(destination: Destination) -> float | None:
    return near_sas_expiry(destination.sas_token, timezone.now().timestamp())


def group_own_damage(
    destinations: Sequence[Destination],
) -> dict[str, dict[str, list[DamagedCopy]]]:
    """Return this panel's damaged copies by destination and by cluster UUID."""
    found: dict[str, dict[str, list[DamagedCopy]]] = {
        one.name: {} for one in destinations
    }
    for copy in load_damaged_copies(destinations):
        if not copy.is_foreign:
            found[copy.destination].setdefault(copy.cluster_uuid, []).append(copy)
    return found


def _lost() -> QuerySet[Snapshot]:
    """Leave out those with a damaged copy, which their destination reports."""
    return Snapshot.taken.lost().filter(deleted_at=None, copies=None)


def _newest(keys: Sequence[str], rows: QuerySet[Snapshot]) -> dict[str, float]:
    """Return when each cluster's newest snapshot among the rows was taken."""
    if not keys:
        return {}
    rows = rows.filter(cluster_uuid__in=keys)
    found = rows.values_list("cluster_uuid").annotate(Max("taken_at"))
    return {key: at.timestamp() for key, at in found}


def _destination(
    destination: Destination,
    clusters: Mapping[str, Cluster],
    due: list[str],
    recorded: list[str],
) -> DestinationFacts:
    late, newer = set[str](), set[str]()
    usable = SnapshotCopy.usable().at(destination)
    if recorded:
        late = _uuids(ChangeSegment.pending_uploads(destination, MAX_LAG_SECONDS))
    if destination.approved_for_keys:
        newer = _uuids(destination.key_copies.filter(is_foreign=True)) & clusters.keys()
    return DestinationFacts(
        name=destination.name,
        created_at=destination.created_at.timestamp(),
        is_offsite=not destination.on_panel_disk,
        failure=destination_failure(destination) if destination.code else None,
        copied=_newest(due, Snapshot.taken.plausible().filter(copies__in=usable)),
        near_sas_expiry=find_near_sas_expiry(destination),
        late_changes=late.intersection(recorded),
        newer_keys={key for key in newer if not clusters[key].taken_over_by},
    )


def _uuids(rows: QuerySet[Any]) -> set[str]:
    return set(rows.order_by().values_list("cluster_uuid", flat=True).distinct())


def _events(
    clusters: Sequence[Cluster], recorded: Sequence[str]
) -> Iterator[tuple[UUID | None, str, Event]]:
    """Yield each event with its cluster's ID and its field, the oldest first."""
    for row in map(vars, clusters):
        if row["foreign_folder_location"] and (at := row["foreign_folder_seen_at"]):
            error = ForeignFolderError(row["foreign_folder_location"])
            event = Event(at.timestamp(), error.text, error.advice)
            yield row["id"], "foreign_folder", event
    ids = frozenset(c.pk for c in clusters if vars(c)["has_backup_failure"])
    for failed in _open_failures(ids) if ids else ():
        why, do = Text.from_json(failed.explanation), Text.from_json(failed.advice)
        is_test = failed.kind == OperationKind.VERIFY
        at = (is_test and failed.finished_at) or failed.created_at
        event = Event(at.timestamp(), why, do, str(failed.pk))
        yield failed.cluster_id, "failed_test" if is_test else "failure", event
    logs = list(map(UUID, recorded))
    for log in ChangeRecorder.objects.filter(pk__in=logs) if logs else ():
        why, do = Text.from_json(log.reason), Text.from_json(log.advice)
        until = log.confirmed_at or log.created_at.timestamp()
        yield log.pk, "recorded", Event(until, why, do)
        if log.gap_at:
            why = GAP_CAUSES[GapReason(log.gap_reason)]
            yield log.pk, "gap", Event(log.gap_at.timestamp(), why)


def _failures() -> QuerySet[Operation]:
    rows = Operation.objects.filter(state__in=FAILED_STATES, dismissed_at=None)
    return rows.filter(~IS_DRILL, TAKES_BACKUP | Q(kind=OperationKind.VERIFY))


@compiled_once
def _open_failures(ids: frozenset[UUID]) -> QuerySet[Operation]:
    """Leave out the test restores that a later one has superseded."""
    own, is_test = (
        Q(cluster_name=OuterRef("cluster_name")),
        Q(kind=OperationKind.VERIFY),
    )
    ended = Operation.objects.filter(own, is_test, ~IS_DRILL).exclude(
        state__in=ACTIVE_STATES
    )
    retried = Exists(ended.filter(created_at__gt=OuterRef("created_at")))
    passed = Exists(Snapshot.taken.filter(own, proven_at__gt=OuterRef("finished_at")))
    rows = _failures().filter(~is_test | (~retried & ~passed), cluster__in=ids)
    return rows.defer("plan", "evidence").order_by("created_at")

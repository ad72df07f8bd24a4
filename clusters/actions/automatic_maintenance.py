"""Set maintenance windows and automatic defragmentation, and start what is due."""

import logging
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from datetime import time, timedelta

from django.db import transaction
from django.utils import timezone

from clusters.actions.acceptance import require_accepted
from clusters.actions.audit import record
from clusters.actions.audit.refusals import defer_refusals
from clusters.actions.lookup import find_cluster
from clusters.actions.members.changes import change_members
from clusters.actions.policy import Policy, action
from clusters.actions.refresh import refresh_observation
from clusters.actions.submission import Actor, get_active_operation
from clusters.core.errors import PanelError
from clusters.core.maintenance import parse_thresholds, parse_window
from clusters.models import (
    AutoDefragmentation,
    Cluster,
    Installation,
    MaintenanceWindow,
    Operation,
)
from clusters.models.db.lease import new_owner
from clusters.models.guards.external_rules import require_permitted
from clusters.models.guards.panel_state import may_make_changes
from clusters.models.maintenance import get_zone_names
from clusters.models.operation import ACTIVE_STATES, OperationKind, Via
from clusters.queries import maintenance
from clusters.queries.advisory import report_advisory
from clusters.queries.members.change_requests import ChangeRequest
from clusters.queries.waiting_rollouts import rollout_notes

log = logging.getLogger(__name__)

# Longer than a start can take: it waits for one health check.
LEASE = timedelta(seconds=30)


@dataclass(frozen=True, kw_only=True, slots=True)
class WindowRequest:
    """A window as the user wrote it. Without `days`, it opens every day."""

    start: str
    end: str
    days: Sequence[str] = ()
    time_zone: str = "UTC"


@action("cluster.set_window", Policy.CHANGE_CLUSTER, cluster="name")
def set_window(actor: Actor, name: str, window: WindowRequest | None) -> None:
    """Set the cluster's own window, or with None let it follow the default."""
    _save_window(actor, find_cluster(name), window)


@action("panel.set_window", Policy.CHANGE_PANEL)
def set_default_window(actor: Actor, window: WindowRequest | None) -> None:
    """Set or remove the window of all clusters that have none of their own."""
    _save_window(actor, None, window)


@transaction.atomic
def _save_window(
    actor: Actor, cluster: Cluster | None, wanted: WindowRequest | None
) -> None:
    rows = MaintenanceWindow.objects.filter(cluster=cluster)
    old, new = str(rows.first() or ""), ""
    if wanted is None:
        rows.delete()
    else:
        window = parse_window(**asdict(wanted), zones=get_zone_names())
        values = {
            "days": list(window.days),
            "start": time.fromisoformat(window.start),
            "end": time.fromisoformat(window.end),
            "time_zone": window.time_zone,
        }
        is_default = None if cluster else True
        row, _ = rows.update_or_create(values, cluster=cluster, is_default=is_default)
        new = str(row)
    record(actor, cluster=cluster, old={"window": old}, new={"window": new})


@action("cluster.auto_defragment", Policy.CHANGE_CLUSTER, cluster="name")
def set_auto_defragmentation(
    actor: Actor,
    name: str,
    *,
    enabled: bool,
    percent: int | str | None = None,
    min_size: str = "",
    accept: Sequence[str] = (),
) -> None:
    """Turn it on or off. A threshold that is not given stays as it is."""
    cluster = find_cluster(name)
    rows = AutoDefragmentation.objects.filter(cluster=cluster)
    report_advisory(rollout_notes(name) if enabled != rows.exists() else ())
    if not enabled:
        with transaction.atomic():
            rows.delete()
            record(actor, cluster=cluster, new={"enabled": False})
        return
    require_permitted(name, OperationKind.DEFRAGMENT)
    values = parse_thresholds(percent, min_size)
    moves_thresholds = bool(values) and rows.exists()
    if not rows.filter(accepts_unknown_disk=True).exists() and (
        warnings := maintenance.disk_warnings(
            cluster.to_spec(), is_advisory=moves_thresholds
        )
    ):
        require_accepted(warnings, accept)
        values["accepts_unknown_disk"] = AutoDefragmentation.DISK_UNKNOWN in accept
    with transaction.atomic():
        rule, _ = rows.update_or_create(values, cluster=cluster)
        new = {"enabled": True, "percent": rule.percent, "min_bytes": rule.min_bytes}
        record(actor, cluster=cluster, new=new)


def start_due_defragmentation() -> Operation | None:
    """Start at most one at a time, since clusters share the disks of their hosts.

    etcd keeps NOSPACE after a defragmentation, so clearing it follows.
    """
    rules = AutoDefragmentation.objects.select_related("cluster__observation")
    for rule in rules:
        if maintenance.has_leftover_alarm(rule.cluster) and (
            operation := _start(rule.cluster, OperationKind.CLEAR_ALARMS)
        ):
            return operation
    due = [r.cluster for r in rules if r.is_exceeded(*maintenance.get_sizes(r.cluster))]
    if not due or _is_defragmenting():
        return None
    for cluster in due:
        if operation := _start(cluster, OperationKind.DEFRAGMENT):
            return operation
    return None


def _is_defragmenting() -> bool:
    return Operation.objects.filter(
        kind=OperationKind.DEFRAGMENT, via=Via.PANEL, state__in=ACTIVE_STATES
    ).exists()


def _start(cluster: Cluster, kind: OperationKind) -> Operation | None:
    """Start the operation, unless something holds it back."""
    try:
        return _start_with_lease(cluster, kind) if _may_start(cluster, kind) else None
    except PanelError as error:
        log.info("%s of %s did not start: %s", kind, cluster.name, error)
    return None


def _may_start(cluster: Cluster, kind: OperationKind) -> bool:
    if kind == OperationKind.DEFRAGMENT:
        starts_at = maintenance.auto_defragmentation(cluster.name).starts_at
        if starts_at is None or starts_at > timezone.now() or _is_defragmenting():
            return False
    is_ours = may_make_changes() and not cluster.taken_over_by
    return is_ours and get_active_operation(cluster.name) is None


def _start_with_lease(cluster: Cluster, kind: OperationKind) -> Operation | None:
    panel, owner = Installation.objects.filter(pk=Installation.get_id()), new_owner()
    if not Installation.acquire(panel, owner, LEASE):
        return None
    try:
        refresh_observation(cluster.name)  # in a transaction, the action skips this
        # The renewal locks the row, so no worker takes over before the commit.
        with defer_refusals(), transaction.atomic():
            if Installation.renew(panel, owner, LEASE) and _may_start(cluster, kind):
                actor = Actor(user=None, via=Via.PANEL)
                return change_members(actor, cluster.name, ChangeRequest(kind=kind))
    finally:
        Installation.release(panel, owner)
    return None

"""Make a restored or superseded panel the one that makes changes."""

import secrets

from django.db import transaction
from django.db.models.functions import Now
from django.utils import timezone

from clusters.actions.audit import record
from clusters.actions.enqueue import enqueue_host_checks, enqueue_snapshot_maintenance
from clusters.actions.policy import Policy, action
from clusters.actions.submission import Actor
from clusters.core.epochs import CODES, PanelState
from clusters.models import (
    Destination,
    Installation,
    Operation,
    SnapshotCopy,
    TlsDelivery,
)
from clusters.models.change_log import SegmentCopy
from clusters.models.guards.panel_state import get_panel_state
from clusters.models.operation import ACTIVE_STATES, READ_ONLY_KINDS, Via

_MICROSECONDS = 1_000_000


@transaction.atomic
def mark_restored() -> None:
    """Stop all changes until an admin takes over. Call it before any worker starts.

    The leases in a restored database belong to the workers of another panel.
    """
    Installation.objects.filter(pk=Installation.get_id()).update(awaits_takeover=True)
    active = Operation.objects.filter(state__in=ACTIVE_STATES)
    active.update(owner="", lease_until=None, rung_at=None)
    Destination.objects.update(
        owner="", busy_until=None, listed_at=None, next_try_at=None
    )
    # Copies may have been repaired since, or deleted by retention.
    SnapshotCopy.objects.forget_checks()
    SegmentCopy.objects.forget_checks()


@action("panel.take_over", Policy.MANAGE_HOSTS)
def take_over(actor: Actor) -> PanelState:
    """Give the panel a new epoch, unless it makes changes already. Idempotent.

    Workers try to record it on each host and destination before a change there.
    They end the operations of earlier epochs; a paused one waits for a user as before.
    """
    with transaction.atomic():
        Installation.objects.select_for_update().first()
        before = get_panel_state()
        if before.may_make_changes:
            record(actor)
            return before
        epoch = _choose_epoch(before)
        Installation.objects.update(epoch=epoch, awaits_takeover=False)
        paused = Operation.objects.filter(state__in=ACTIVE_STATES)
        paused.exclude(paused_at=None).update(epoch=epoch)
        _resume_background_work()
        old = {"status": before.status.value, "epoch": before.epoch}
        record(actor, old=old, new={"status": "active", "epoch": epoch})
        transaction.on_commit(enqueue_host_checks)
        transaction.on_commit(enqueue_snapshot_maintenance)
    return get_panel_state()


def _resume_background_work() -> None:
    """End the retry delays of the work that was refused meanwhile."""
    automatic = Operation.objects.filter(via=Via.PANEL, kind__in=READ_ONLY_KINDS)
    automatic.filter(code__in=CODES).delete()
    Destination.objects.update(listed_at=None, next_try_at=None)
    # The other panel may have merged or deleted files since this one listed them.
    SnapshotCopy.objects.forget_listings()
    SegmentCopy.objects.forget_listings()
    # All of them, because the other panel may have begun a CA rotation.
    TlsDelivery.objects.update(due_at=Now(), confirmed_at=None)


def _choose_epoch(state: PanelState) -> int:
    """Return an epoch above all that the panel has seen.

    The time also puts it above those that it has not seen, on hosts that are down. The
    random part separates two panels whose clocks are behind.
    """
    above = max(state.epoch, state.seen_epoch) + 1 + secrets.randbelow(_MICROSECONDS)
    return max(above, int(timezone.now().timestamp() * _MICROSECONDS))

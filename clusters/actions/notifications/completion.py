"""End deliveries, and keep the outbox and the log bounded. The channel is locked."""

from datetime import datetime, timedelta

from django.db.models import QuerySet

from clusters.actions.audit.channel_tests import record_test_result
from clusters.core.alerts.notification import EventKind
from clusters.models import Alert, Channel, ChannelAlert, Delivery
from clusters.models.notification import DeliveryState

LOG_LENGTH = 200
# How long an unsent resolution is kept, by whether the receiver knows of the alert.
_KEEP_ANNOUNCED = timedelta(days=7)
_KEEP_UNANNOUNCED = timedelta(hours=1)


def mark_delivered(delivery: Delivery, now: datetime) -> None:
    delivery.alerts.update(is_announced=True)
    delivery.alerts.filter(kind=EventKind.RESOLVED, is_queued=False).delete()
    _end(delivery, DeliveryState.DELIVERED)
    _drop_ended_alerts(delivery.channel.alerts.filter(is_queued=False), now)


def mark_rejected(delivery: Delivery, now: datetime) -> None:
    """End a delivery that the receiver calls invalid, and queue its alerts last."""
    delivery.alerts.filter(is_queued=False).update(is_rejected=True)
    mark_failed(delivery, now)


def mark_failed(delivery: Delivery, now: datetime) -> None:
    """End the delivery and queue its alerts again, except for old resolutions."""
    requeue(delivery, DeliveryState.FAILED)
    if delivery.is_test:
        return
    alerts = delivery.channel.alerts.all()
    alerts.filter(
        kind=EventKind.RESOLVED,
        is_announced=False,
        incident_key="",  # a failed delivery may have opened some of its incidents
        updated_at__lt=now - _KEEP_UNANNOUNCED,
    ).delete()
    _drop_ended_alerts(alerts, now)


def requeue(delivery: Delivery, state: DeliveryState) -> None:
    """End the delivery, and put the latest events of its alerts back in the outbox."""
    delivery.alerts.update(is_queued=True)
    _end(delivery, state)


def cancel_pending(channel: Channel) -> None:
    for delivery in channel.deliveries.filter(state=DeliveryState.PENDING):
        requeue(delivery, DeliveryState.CANCELED)


def _drop_ended_alerts(rows: QuerySet[ChannelAlert], now: datetime) -> None:
    old = dict(
        rows.filter(updated_at__lt=now - _KEEP_ANNOUNCED).values_list("pk", "alert_id")
    )
    if old:
        active = Alert.objects.filter(resolved_at=None).values_list("pk", flat=True)
        ids = set(map(str, active))
        rows.filter(pk__in=[pk for pk in old if old[pk] not in ids]).delete()


def _end(delivery: Delivery, state: DeliveryState) -> None:
    delivery.alerts.update(delivery=None)
    delivery.state, delivery.body, delivery.next_attempt_at = state, "", None
    delivery.save()
    if delivery.is_test:
        record_test_result(delivery)
    ended = delivery.channel.deliveries.exclude(state=DeliveryState.PENDING)
    if oldest := list(ended.values_list("pk", flat=True)[LOG_LENGTH:]):
        ended.filter(pk__in=oldest).delete()

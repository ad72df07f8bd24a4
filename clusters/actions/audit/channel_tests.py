"""Record a channel's test twice: when it is requested, and when a worker has tried."""

from django.forms.models import model_to_dict

from clusters.actions.audit.entries import Requester, build_entry
from clusters.models import AuditEntry, Delivery
from clusters.models.audit import Outcome
from clusters.models.notification import DeliveryState

ACTION = "channel.test"


def record_test_request(actor: Requester, delivery: Delivery) -> None:
    entry = build_entry(actor, ACTION, target=delivery.channel.name, cluster=None)
    entry.outcome, entry.new = Outcome.STARTED, {"delivery": str(delivery.uuid)}
    entry.save()


def record_test_result(delivery: Delivery) -> None:
    """Add the result for each request of a test that has ended."""
    is_delivered = delivery.state == DeliveryState.DELIVERED and not delivery.error
    requests = AuditEntry.objects.filter(
        action=ACTION, outcome=Outcome.STARTED, new__delivery=str(delivery.uuid)
    )
    for request in requests:
        entry = AuditEntry(**model_to_dict(request, exclude=("id", "at")))
        entry.outcome = Outcome.SUCCEEDED if is_delivered else Outcome.FAILED
        entry.new = request.new | {"state": delivery.state}
        entry.save()

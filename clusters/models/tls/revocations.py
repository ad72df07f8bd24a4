"""Store the revocations that members know of, and the end of open connections."""

from collections.abc import Mapping
from datetime import datetime
from uuid import UUID

from django.db import transaction
from django.db.models import Q, QuerySet

from clusters.core.plan import StepKind
from clusters.core.tls.revocation import RESTART_FOR, Connections
from clusters.models.certificate import ClientCertificate
from clusters.models.cluster import Cluster, Member
from clusters.models.operation import Operation, OperationKind
from clusters.models.step import StepRecord, StepState
from clusters.models.tls_delivery import TlsDelivery
from clusters.pki.key_backup import UNKNOWN_NAME


def merge_revocations(
    cluster: Cluster, revoked: Mapping[str, str], besides: str = ""
) -> bool:
    """Revoke serials at their ISO times; return whether any of them is news.

    Every member `besides` the named one is then due for the longer list. A certificate
    without a record may be of any of the CAs, so each gets one.
    """
    rows = ClientCertificate.objects.filter(authority__cluster=cluster)
    known = dict(rows.values_list("serial", "revoked_at")) if revoked else {}
    news = {
        serial: datetime.fromisoformat(at)
        for serial, at in revoked.items()
        if not known.get(serial)
    }
    if not news:
        return False
    with transaction.atomic():
        for serial in sorted(news.keys() & known.keys()):
            rows.filter(serial=serial, revoked_at=None).update(revoked_at=news[serial])
        unknown = [
            ClientCertificate(
                authority=authority,
                name=UNKNOWN_NAME,
                serial=serial,
                expires_at=authority.expires_at,
                revoked_at=news[serial],
            )
            for authority in cluster.authorities.all()
            for serial in sorted(news.keys() - known.keys())
        ]
        ClientCertificate.objects.bulk_create(unknown, ignore_conflicts=True)
        others = cluster.members.exclude(name=besides)
        TlsDelivery.mark_pending(others.values_list("pk", flat=True))
    return True


def still_connected(cluster_id: UUID | None) -> QuerySet[ClientCertificate]:
    """Select the revoked certificates that may still have open connections."""
    return ClientCertificate.objects.filter(
        authority__cluster=cluster_id,
        connections__in=(Connections.CLOSING, Connections.OPEN),
    )


def settle_connections(operation: Operation, *, has_succeeded: bool) -> None:
    """Record what an operation that has ended did to those connections.

    A restart for revoked certificates that failed is not repeated.
    """
    if operation.cluster_id is None or operation.rules.is_read_only:
        return
    rows = still_connected(operation.cluster_id)
    own = Q(serial__in=operation.request.get(RESTART_FOR, ()))
    if has_succeeded and rows.exists() and _stopped_every_member(operation):
        # Each start writes the revocation list first.
        earlier = rows.filter(own | Q(revoked_at__lte=operation.created_at))
        earlier.update(connections=Connections.CLOSED)
    elif RESTART_FOR in operation.request:
        rows.filter(own).update(connections=Connections.OPEN)


def _stopped_every_member(operation: Operation) -> bool:
    request = operation.request
    if operation.kind == OperationKind.RESTART and not request.get("member"):
        # It skips those that do not run, and without a quorum all but the absent ones.
        return set(request.get("members", ())) != set(request.get("absent", ()))
    steps = StepRecord.objects.filter(
        operation=operation,
        kind__in=(StepKind.STOP_MEMBER, StepKind.REMOVE_MEMBER),
        state=StepState.SUCCEEDED,
    )
    running = Member.objects.filter(cluster=operation.cluster_id, stopped_at=None)
    names = running.values_list("name", flat=True)
    return set(names) <= set(steps.values_list("target", flat=True))

"""Whether the panel may restart a cluster to end a revoked client's connections."""

from collections.abc import Iterator, Sequence

from django.utils import timezone

from clusters.core.auth.clients import join_names
from clusters.core.errors import PanelError
from clusters.core.etcd.topology import quorum
from clusters.core.text import NOTHING, Text, join_sentences, say
from clusters.core.tls.revocation import WILL_RESTART, Connections, offer_restart
from clusters.models import ClientCertificate, Cluster
from clusters.models.operation import OperationKind
from clusters.queries.cluster_rows import active_operations, find_cluster
from clusters.queries.members.change_requests import ChangeRequest
from clusters.queries.members.changes import member_change
from clusters.queries.tls.client_certificates import (
    CertificateRow,
    find_certificate,
    trusted_generations,
)

RESTART = ChangeRequest(kind=OperationKind.RESTART)


def explain_no_restart(cluster_name: str, serial: str) -> Text:
    """Return why revoking this certificate would restart nothing, if that is so."""
    cluster = find_cluster(cluster_name)
    row = find_certificate(cluster, serial)
    newer = ClientCertificate.objects.filter(
        authority__cluster=cluster,
        authority__generation__in=trusted_generations(cluster),
        name=row.name,
        created_at__gt=row.created_at,
        revoked_at=None,
        expires_at__gt=timezone.now(),
    )
    if newer.exists():
        return say(
            "{name} has a newer certificate, so the panel takes this for a routine "
            "replacement.",
            name=row.name,
        )
    running = active_operations({cluster.name}).get(cluster.name)
    voters = len(cluster.to_spec().voters)
    if running and not running.rules.is_read_only and voters > quorum(voters):
        return NOTHING  # it may have stopped a member, so the quorum is judged later
    return find_restart_obstacle(cluster)


def describe_connections(name: str, rows: Sequence[CertificateRow]) -> Iterator[Text]:
    """Yield what becomes of the revoked certificates that may still be connected."""
    closing = [row.name for row in rows if row.connections == Connections.CLOSING]
    left = [row.name for row in rows if row.connections == Connections.OPEN]
    if not (names := sorted({*closing, *left})):
        return
    yield say(
        "These revoked certificates may still have open connections: {names}.",
        names=join_names(names),
    )
    if closing:
        yield WILL_RESTART
    is_idle = not active_operations({name})
    obstacle = closing and is_idle and find_restart_obstacle(find_cluster(name))
    if obstacle:
        yield obstacle
    if obstacle or not closing:
        yield offer_restart(name)


def find_restart_obstacle(cluster: Cluster) -> Text:
    """Return what a rolling restart would be refused for, by the last health check."""
    try:
        problems = member_change(cluster.name, RESTART).problems
        reason = next((p.text for p in problems if not p.is_advisory), NOTHING)
    except PanelError as error:
        reason = error.text
    if not reason:
        return NOTHING
    return join_sentences(say("A restart is not safe now."), reason)

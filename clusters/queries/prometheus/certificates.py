"""When the first certificate of each kind expires, for each cluster."""

import uuid
from collections.abc import Iterator, Mapping, Sequence

from django.db.models import Max, Min
from django.db.models.functions import Now
from prometheus_client.core import Metric

from clusters.core.advice.evidence import Evidence
from clusters.core.spec import MANAGED_KINDS
from clusters.core.tls_state import TlsState
from clusters.models import (
    CertificateAuthority,
    ClientCertificate,
    Cluster,
    TlsDelivery,
)
from clusters.models.checkup import CheckupEvidence
from clusters.queries.advice.certificates import CLIENT_NOTICE
from clusters.queries.prometheus.gauges import gauge

_CA, _SERVER, _CLIENT = "ca", "server", "client"

# A cluster's ID, the kind of certificate, and a Unix timestamp
_Expiries = Iterator[tuple[uuid.UUID, str, float]]


def certificate_metrics(clusters: Sequence[Cluster]) -> Iterator[Metric]:
    names = {cluster.pk: cluster.name for cluster in clusters}
    states = {c.pk: TlsState.from_json(c.tls) for c in clusters if c.tls}
    first: dict[tuple[str, str], float] = {}
    for pk, kind, expires_at in (
        *_authorities(states),
        *_servers(states),
        *_clients(states),
        *_external(),
    ):
        if pk in names:
            key = names[pk], kind
            first[key] = min(expires_at, first.get(key, expires_at))
    yield gauge(
        "cluster_certificate_expiry_timestamp_seconds",
        "When the first certificate of a kind expires: ca, server or client.",
        ["cluster", "kind"],
        ((*key, expires_at) for key, expires_at in first.items()),
    )


def _authorities(states: Mapping[uuid.UUID, TlsState]) -> _Expiries:
    rows = CertificateAuthority.objects.filter(cluster__in=states)
    for pk, generation, at in rows.values_list("cluster", "generation", "expires_at"):
        if generation == states[pk].issuer:
            yield pk, _CA, at.timestamp()


def _servers(states: Mapping[uuid.UUID, TlsState]) -> _Expiries:
    rows = TlsDelivery.objects.filter(member__cluster__in=states).exclude(
        expires_at=None
    )
    for pk, at in rows.values_list("member__cluster").annotate(Min("expires_at")):
        if states[pk].has_certificates:
            yield pk, _SERVER, at.timestamp()


def _clients(states: Mapping[uuid.UUID, TlsState]) -> _Expiries:
    """Yield each client's last valid certificate, until it has long expired."""
    rows = ClientCertificate.objects.filter(
        authority__cluster__in=states,
        revoked_at=None,
        expires_at__gt=Now() - CLIENT_NOTICE,
    )
    clients = rows.values_list(
        "authority__cluster", "authority__generation", "name", "for_gateway"
    )
    last = {
        (pk, name, for_gateway): at
        for pk, generation, name, for_gateway, at in clients.annotate(
            last=Max("expires_at")
        ).order_by("last")
        if generation in states[pk].trusted
    }
    for (pk, _, _), at in last.items():
        yield pk, _CLIENT, at.timestamp()


def _external() -> _Expiries:
    """Yield the certificates that the check-up of each external cluster found."""
    rows = CheckupEvidence.objects.exclude(cluster__host_kind__in=MANAGED_KINDS)
    for pk, values in rows.values_list("cluster", "values"):
        evidence = Evidence.from_json(values)
        for kind, certificates in (
            (_CA, evidence.authorities),
            (_SERVER, evidence.server_certificates),
            (_CLIENT, evidence.client_certificates),
        ):
            yield from ((pk, kind, one.expires_at) for one in certificates)

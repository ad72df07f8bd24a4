"""A cluster's client certificates, and the CA certificates that its clients trust."""

from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum

from django.db.models import QuerySet
from django.utils import timezone

from clusters.core.errors import ConflictError, NotFoundError
from clusters.core.text import say
from clusters.core.tls.client_certificates import normalize_serial, trusted_by_any
from clusters.core.tls.revocation import Connections
from clusters.models import CertificateAuthority, ClientCertificate, Cluster
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.codes import format_actor


class CertificateStatus(StrEnum):
    """Whether members accept a certificate, or why not."""

    VALID = "valid"
    EXPIRED = "expired"
    REVOKED = "revoked"
    # No member trusts its CA any more.
    UNTRUSTED = "untrusted"


@dataclass(frozen=True, kw_only=True, slots=True)
class CertificateRow:
    """One client certificate. `generation` is that of the CA that signed it."""

    serial: str
    name: str
    for_gateway: bool
    status: CertificateStatus
    generation: int
    expires_at: datetime
    created_at: datetime
    created_by: str
    revoked_at: datetime | None
    revoked_by: str
    connections: Connections


@dataclass(frozen=True, kw_only=True, slots=True)
class IssuedCertificate(CertificateRow):
    """A new certificate with its files as PEM. This is the only copy of the key."""

    ca: str
    certificate: str
    key: str = field(repr=False)


def certificate_list(name: str) -> tuple[CertificateRow, ...]:
    """Return the cluster's client certificates, newest first."""
    cluster = find_cluster(name)
    trusted = trusted_generations(cluster)
    rows = _certificates(cluster).order_by("-pk")
    # One of which only the revocation is known has a row for each CA.
    by_serial = {row.serial: row for row in rows}
    return tuple(build_row(row, trusted) for row in by_serial.values())


def certificate_row(name: str, serial: str) -> CertificateRow:
    cluster = find_cluster(name)
    return build_row(find_certificate(cluster, serial), trusted_generations(cluster))


def find_certificate(cluster: Cluster, serial: str) -> ClientCertificate:
    digits = normalize_serial(serial)
    found = _certificates(cluster).filter(serial=digits) if digits.isalnum() else ()
    for row in found:
        return row
    text = say(
        "{name} has no client certificate with the serial number {serial}.",
        name=cluster.name,
        serial=serial[:60],
    )
    raise NotFoundError(text, code="no_such_certificate")


def ca_bundle(name: str) -> str:
    """Return the certificates that verify the members, as PEM."""
    cluster = require_tls(name)
    trusted = trusted_generations(cluster)
    rows = CertificateAuthority.objects.filter(cluster=cluster, generation__in=trusted)
    return "".join(rows.values_list("client_certificate", flat=True))


def bundle_name(cluster_name: str, client_name: str) -> str:
    """Return the name of the zip or folder with a client's files."""
    return f"{cluster_name}-{client_name}".replace(":", "-")


def require_tls(name: str) -> Cluster:
    """Return the cluster; ConflictError if none of its members has TLS."""
    cluster = find_cluster(name)
    if not trusted_generations(cluster):
        raise tls_not_enabled_error(name)
    return cluster


def tls_not_enabled_error(name: str) -> ConflictError:
    return ConflictError(
        say("TLS is not enabled on all members of {name}.", name=name),
        code="tls_not_enabled",
        advice=say("Enable TLS on the Security tab, and wait for that to finish."),
    )


def trusted_generations(cluster: Cluster) -> frozenset[int]:
    return trusted_by_any(cluster.to_spec(cluster.members.all()))


def build_row(row: ClientCertificate, trusted: frozenset[int]) -> CertificateRow:
    return CertificateRow(
        serial=row.serial,
        name=row.name,
        for_gateway=row.for_gateway,
        status=_status(row, trusted),
        generation=row.authority.generation,
        expires_at=row.expires_at,
        created_at=row.created_at,
        created_by=format_actor(row.created_by),
        revoked_at=row.revoked_at,
        revoked_by=format_actor(row.revoked_by),
        connections=Connections(row.connections),
    )


def _certificates(cluster: Cluster) -> QuerySet[ClientCertificate]:
    rows = ClientCertificate.objects.filter(authority__cluster=cluster)
    return rows.select_related("authority").defer(
        "certificate",
        "authority__client_certificate",
        "authority__peer_certificate",
        "authority__encrypted_keys",
    )


def _status(row: ClientCertificate, trusted: frozenset[int]) -> CertificateStatus:
    if row.revoked_at is not None:
        return CertificateStatus.REVOKED
    if row.expires_at <= timezone.now():
        return CertificateStatus.EXPIRED
    if row.authority.generation not in trusted:
        return CertificateStatus.UNTRUSTED
    return CertificateStatus.VALID

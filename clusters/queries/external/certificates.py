"""The certificates of an external cluster: the panel's and its members'."""

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from django.utils import timezone

from clusters.core.alerts.rules import RuleName
from clusters.core.checkup.evidence import Certificate, Evidence
from clusters.core.tls.expiry import CA_NOTICE_DAYS, NOTICE_DAYS
from clusters.models import CheckupEvidence, ExternalCluster
from clusters.models.alert import AlertState
from clusters.models.credentials import LoginLostError
from clusters.queries.alerts.listing import AlertFilter, AlertRow, alerts_by_urgency

# A CA bundle can hold all of a system's CAs.
_MAX_SHOWN = 10


@dataclass(frozen=True, slots=True)
class StoredCertificate:
    """The subject and the issuer are distinguished names."""

    subject: str
    issuer: str
    expires_at: datetime


@dataclass(frozen=True, kw_only=True, slots=True)
class ChainLink:
    """A member's certificate or one of its CAs."""

    subject: str
    expires_at: datetime
    is_expired: bool
    expires_soon: bool


@dataclass(frozen=True, slots=True)
class MemberChain:
    """The certificate at a member's endpoint, followed by its CAs."""

    name: str
    chain: tuple[ChainLink, ...]


@dataclass(frozen=True, slots=True)
class ServedCertificates:
    """What the check-up last read at the endpoints; empty until it has."""

    members: tuple[MemberChain, ...] = ()
    unread_endpoints: tuple[str, ...] = ()
    read_at: datetime | None = None


@dataclass(frozen=True, kw_only=True, slots=True)
class StoredCertificates:
    """The first trusted CAs, the number of further ones, and the client's chain.

    `alerts` are those that fire because any of these, or a served one, expires.
    """

    authorities: tuple[StoredCertificate, ...]
    more_authorities: int
    client: tuple[StoredCertificate, ...]
    served: ServedCertificates
    alerts: tuple[AlertRow, ...]


def served_certificates(name: str) -> ServedCertificates:
    row = CheckupEvidence.objects.filter(cluster__name=name).first()
    if row is None:
        return ServedCertificates()
    evidence = Evidence.from_json(row.values)
    cas = {ca.fingerprint: _link(ca, CA_NOTICE_DAYS) for ca in evidence.authorities}
    members = tuple(
        MemberChain(
            one.name,
            (_link(one, NOTICE_DAYS), *(cas[ca] for ca in one.issuers if ca in cas)),
        )
        for one in evidence.server_certificates
    )
    return ServedCertificates(members, evidence.unread_endpoints, row.collected_at)


def _link(certificate: Certificate, notice_days: int) -> ChainLink:
    expires_at, now = (
        datetime.fromtimestamp(certificate.expires_at, UTC),
        timezone.now(),
    )
    return ChainLink(
        subject=certificate.subject,
        expires_at=expires_at,
        is_expired=expires_at <= now,
        expires_soon=expires_at < now + timedelta(days=notice_days),
    )


def stored_certificates(name: str) -> StoredCertificates:
    """Omit the connection's own if its credentials cannot be decrypted."""
    external = ExternalCluster.objects.filter(cluster__name=name).first()
    try:
        settings = external.to_settings() if external else None
    except LoginLostError:
        settings = None
    cas = _describe(settings.ca) if settings else ()
    expiring = AlertFilter(
        state=AlertState.FIRING, cluster=name, rule=RuleName.CERTIFICATE_EXPIRING
    )
    return StoredCertificates(
        authorities=cas[:_MAX_SHOWN],
        more_authorities=len(cas[_MAX_SHOWN:]),
        client=_describe(settings.certificate) if settings else (),
        served=served_certificates(name),
        alerts=alerts_by_urgency(expiring),
    )


def _describe(pem: str) -> tuple[StoredCertificate, ...]:
    from clusters.pki.inspection import list_identities

    try:
        return tuple(StoredCertificate(*one) for one in list_identities(pem))
    except ValueError:
        return ()

"""The certificates that the panel holds for an external cluster, without their keys."""

from dataclasses import dataclass
from datetime import datetime

from clusters.models import ExternalCluster
from clusters.models.credentials import LoginLostError

# A CA bundle can hold all of a system's CAs.
_MAX_SHOWN = 10


@dataclass(frozen=True, slots=True)
class StoredCertificate:
    """The subject and the issuer are distinguished names."""

    subject: str
    issuer: str
    expires_at: datetime


@dataclass(frozen=True, slots=True)
class StoredCertificates:
    """The first trusted CAs, the number of further ones, and the client's chain."""

    authorities: tuple[StoredCertificate, ...] = ()
    more_authorities: int = 0
    client: tuple[StoredCertificate, ...] = ()


def stored_certificates(name: str) -> StoredCertificates:
    """Return none if the credentials cannot be decrypted."""
    external = ExternalCluster.objects.filter(cluster__name=name).first()
    try:
        settings = external.to_settings() if external else None
    except LoginLostError:
        settings = None
    if settings is None:
        return StoredCertificates()
    cas = _describe(settings.ca)
    more = len(cas[_MAX_SHOWN:])
    return StoredCertificates(cas[:_MAX_SHOWN], more, _describe(settings.certificate))


def _describe(pem: str) -> tuple[StoredCertificate, ...]:
    from clusters.pki.inspection import list_identities

    try:
        return tuple(StoredCertificate(*one) for one in list_identities(pem))
    except ValueError:
        return ()

"""Read the properties of a certificate."""

from dataclasses import dataclass
from datetime import datetime

from cryptography import x509
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.x509.oid import NameOID

from clusters.pki.certificates import to_pem


@dataclass(frozen=True, kw_only=True, slots=True)
class CertificateInfo:
    """One certificate. `serial` and the SHA-256 `fingerprint` are hexadecimal."""

    pem: str
    serial: str
    fingerprint: str
    common_name: str
    names: tuple[str, ...]
    not_before: datetime
    not_after: datetime

    @property
    def label(self) -> str:
        """The common name, or else the serial number."""
        return f"CN={self.common_name}" if self.common_name else self.serial


def describe(pem: str) -> CertificateInfo:
    """Describe the first certificate of a PEM text; ValueError if it has none."""
    certificate = x509.load_pem_x509_certificate(pem.encode())
    common = certificate.subject.get_attributes_for_oid(NameOID.COMMON_NAME)
    return CertificateInfo(
        pem=to_pem(certificate),
        serial=f"{certificate.serial_number:x}",
        fingerprint=certificate.fingerprint(hashes.SHA256()).hex(),
        common_name=str(common[0].value) if common else "",
        names=_alternative_names(certificate),
        not_before=certificate.not_valid_before_utc,
        not_after=certificate.not_valid_after_utc,
    )


def chain_expiry(pem: str) -> datetime:
    """Return when the first of the certificates in a PEM text expires."""
    chain = x509.load_pem_x509_certificates(pem.encode())
    return min(certificate.not_valid_after_utc for certificate in chain)


def first_to_expire(pem: str) -> CertificateInfo:
    """Describe the certificate of a PEM text that expires first."""
    chain = x509.load_pem_x509_certificates(pem.encode())
    return describe(to_pem(min(chain, key=lambda one: one.not_valid_after_utc)))


def list_identities(pem: str) -> list[tuple[str, str, datetime]]:
    """Return each certificate's subject, issuer and expiry; ValueError if none."""
    return [
        (
            one.subject.rfc4514_string(),
            one.issuer.rfc4514_string(),
            one.not_valid_after_utc,
        )
        for one in x509.load_pem_x509_certificates(pem.encode())
    ]


def is_issued_by(pem: str, ca: str) -> bool:
    """Return whether the first certificate of `ca` signed the first one of `pem`."""
    leaf, issuer = (x509.load_pem_x509_certificate(one.encode()) for one in (pem, ca))
    try:
        leaf.verify_directly_issued_by(issuer)
    except ValueError, TypeError, InvalidSignature, UnsupportedAlgorithm:
        return False
    return True


def list_revocations(crl: bytes) -> dict[str, str]:
    """Return the ISO times in a DER revocation list by serial; none if damaged."""
    try:
        entries = x509.load_der_x509_crl(crl)
    except ValueError:
        return {}
    return {f"{e.serial_number:x}": e.revocation_date_utc.isoformat() for e in entries}


def is_revocation_list(crl: bytes) -> bool:
    try:
        x509.load_der_x509_crl(crl)
    except ValueError:
        return False
    return True


def has_signed_list(ca: str, crl: bytes) -> bool:
    """Return whether the first certificate of `ca` signed a DER revocation list."""
    try:
        key = x509.load_pem_x509_certificate(ca.encode()).public_key()
        if not isinstance(key, ec.EllipticCurvePublicKey | rsa.RSAPublicKey):
            return False
        return x509.load_der_x509_crl(crl).is_signature_valid(key)
    except ValueError, UnsupportedAlgorithm:
        return False


def _alternative_names(certificate: x509.Certificate) -> tuple[str, ...]:
    extensions = certificate.extensions
    try:
        found = extensions.get_extension_for_class(x509.SubjectAlternativeName)
    except x509.ExtensionNotFound:
        return ()
    return tuple(str(name.value) for name in found.value)

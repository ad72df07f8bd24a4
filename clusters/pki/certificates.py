"""Create CAs, and sign certificates and revocation lists with them."""

import ipaddress
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import cast

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

CA_LIFETIME = timedelta(days=5 * 365)
LEAF_LIFETIME = timedelta(days=365)
# Certificates are valid from this long ago, for machines whose clocks are behind.
CLOCK_SKEW = timedelta(hours=24)

_ORGANIZATION = x509.NameAttribute(NameOID.ORGANIZATION_NAME, "etcdpanel")
_PrivateKey = ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey


@dataclass(frozen=True, kw_only=True, slots=True)
class KeyPair:
    """A private key and its certificate, which may be followed by its issuers'."""

    certificate: str
    key: str = field(repr=False)


@dataclass(frozen=True, kw_only=True, slots=True)
class Subject:
    """The holder of a leaf certificate. With `names` it is a server too."""

    common_name: str = ""
    names: tuple[str, ...] = ()


def generate_key() -> str:
    """Return a new P-256 key; gRPC for Python cannot use Ed25519."""
    key = ec.generate_private_key(ec.SECP256R1())
    return key.private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.PKCS8,
        serialization.NoEncryption(),
    ).decode()


def create_ca(common_name: str, now: datetime) -> KeyPair:
    """Return a self-signed CA that signs only leaf certificates.

    Its name includes its serial number, so that two CAs never have the same subject.
    """
    pem = generate_key()
    key, serial = _load_key(pem), x509.random_serial_number()
    unit = x509.NameAttribute(NameOID.ORGANIZATIONAL_UNIT_NAME, f"{serial:x}"[:12])
    common = x509.NameAttribute(NameOID.COMMON_NAME, common_name)
    name = x509.Name([_ORGANIZATION, unit, common])
    certificate = (
        _new_builder(name, key, serial, now)
        .issuer_name(name)
        .not_valid_after(now + CA_LIFETIME)
        .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
        .add_extension(_key_usage(is_ca=True), critical=True)
        .sign(key, hashes.SHA256())
    )
    return KeyPair(certificate=to_pem(certificate), key=pem)


def sign(
    ca: KeyPair,
    key: str,
    subject: Subject,
    now: datetime,
    lifetime: timedelta = LEAF_LIFETIME,
) -> str:
    """Return a certificate for `key`, followed by any intermediate CAs.

    It expires no later than its CA. A server's is valid for a client too, because
    etcd's HTTP gateway dials its own port with it.
    """
    chain = x509.load_pem_x509_certificates(ca.certificate.encode())
    attributes = [_ORGANIZATION]
    if subject.common_name:
        attributes.append(x509.NameAttribute(NameOID.COMMON_NAME, subject.common_name))
    usages = [ExtendedKeyUsageOID.CLIENT_AUTH]
    usages += [ExtendedKeyUsageOID.SERVER_AUTH] if subject.names else []
    expiry = min(now + lifetime, *(issuer.not_valid_after_utc for issuer in chain))
    name, serial = x509.Name(attributes), x509.random_serial_number()
    builder = (
        _new_builder(name, _load_key(key), serial, min(now, expiry))
        .issuer_name(chain[0].subject)
        .not_valid_after(expiry)
        .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
        .add_extension(_key_usage(is_ca=False), critical=True)
        .add_extension(x509.ExtendedKeyUsage(usages), critical=False)
    )
    if identifier := _authority_key_identifier(chain[0]):
        builder = builder.add_extension(identifier, critical=False)
    if subject.names:
        names = x509.SubjectAlternativeName(map(_general_name, subject.names))
        builder = builder.add_extension(names, critical=False)
    leaf = builder.sign(_load_key(ca.key), hashes.SHA256())
    intermediates = [issuer for issuer in chain if issuer.issuer != issuer.subject]
    return "".join(map(to_pem, (leaf, *intermediates)))


def issue(
    ca: KeyPair, subject: Subject, now: datetime, lifetime: timedelta = LEAF_LIFETIME
) -> KeyPair:
    """Return a new key with its certificate."""
    key = generate_key()
    return KeyPair(certificate=sign(ca, key, subject, now, lifetime), key=key)


def sign_crl(ca: KeyPair, revoked: Mapping[str, datetime], now: datetime) -> bytes:
    """Return a DER revocation list of hexadecimal serial numbers.

    etcd compares only the serial numbers, so one list serves for several CAs.
    """
    issuer = x509.load_pem_x509_certificate(ca.certificate.encode())
    builder = x509.CertificateRevocationListBuilder(
        issuer_name=issuer.subject,
        last_update=now - CLOCK_SKEW,
        next_update=now + CA_LIFETIME,
        revoked_certificates=list(_revoked_entries(revoked)),
    )
    crl = builder.sign(_load_key(ca.key), hashes.SHA256())
    return crl.public_bytes(serialization.Encoding.DER)


def to_pem(certificate: x509.Certificate) -> str:
    return certificate.public_bytes(serialization.Encoding.PEM).decode()


def _revoked_entries(
    revoked: Mapping[str, datetime],
) -> Iterable[x509.RevokedCertificate]:
    for serial, date in revoked.items():
        yield x509.RevokedCertificateBuilder(int(serial, 16), date).build()


def _new_builder(
    name: x509.Name, key: _PrivateKey, serial: int, now: datetime
) -> x509.CertificateBuilder:
    identifier = x509.SubjectKeyIdentifier.from_public_key(key.public_key())
    return (
        x509.CertificateBuilder()
        .subject_name(name)
        .public_key(key.public_key())
        .serial_number(serial)
        .not_valid_before(now - CLOCK_SKEW)
        .add_extension(identifier, critical=False)
    )


def _authority_key_identifier(
    issuer: x509.Certificate,
) -> x509.AuthorityKeyIdentifier | None:
    try:
        found = issuer.extensions.get_extension_for_class(x509.SubjectKeyIdentifier)
    except x509.ExtensionNotFound:
        return None
    return x509.AuthorityKeyIdentifier.from_issuer_subject_key_identifier(found.value)


def _key_usage(*, is_ca: bool) -> x509.KeyUsage:
    return x509.KeyUsage(
        digital_signature=True,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        key_cert_sign=is_ca,
        crl_sign=is_ca,
        encipher_only=False,
        decipher_only=False,
    )


def _general_name(name: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ipaddress.ip_address(name))
    except ValueError:
        return x509.DNSName(name)


def _load_key(pem: str) -> _PrivateKey:
    # Checking an RSA key takes 50 ms; a supplied one was checked when it was entered.
    key = serialization.load_pem_private_key(
        pem.encode(), None, unsafe_skip_rsa_key_validation=True
    )
    return cast("_PrivateKey", key)

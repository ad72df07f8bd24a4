"""Validate a CA that a user supplies. No message repeats the input."""

from collections.abc import Iterator, Sequence
from datetime import datetime

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.x509.oid import ExtendedKeyUsageOID

from clusters.core.errors import Problem, SpecError, advisory_problem
from clusters.core.keys import parse_certificates, parse_tls_key
from clusters.core.text import Text, say
from clusters.pki.certificates import KeyPair, to_pem
from clusters.pki.inspection import is_issued_by

CERTIFICATE_FIELD, KEY_FIELD = "ca_certificate", "ca_key"

_MIN_RSA_BITS = 2048
_MAX_CERTIFICATES = 20
_TLS_USAGES = {ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH}


def parse_supplied_ca(certificates: str, key: str, now: datetime) -> KeyPair:
    """Return the CA, followed by its issuers up to the root; SpecError if unusable.

    The certificates may come in any order, and their text may contain the key.
    """
    key = key if key.strip() or "PRIVATE KEY" not in certificates else certificates
    if not certificates.strip():
        text = say("Give the CA's certificate and its issuers along with the key.")
        raise _error("ca_certificate_missing", text)
    if "PRIVATE KEY" in certificates and "BEGIN CERTIFICATE" not in certificates:
        text = say("This is a private key, not a certificate. Are the two swapped?")
        raise _error("certificate_invalid", text)
    pem = parse_certificates(certificates, CERTIFICATE_FIELD)
    if not key.strip():
        text = say("Give the CA's private key: the panel signs certificates with it.")
        raise _error("ca_key_missing", text, KEY_FIELD)
    key = _parse_key(key)
    try:
        chain = _build_chain(x509.load_pem_x509_certificates(pem.encode()), key)
        problems = [
            p for depth, one in enumerate(chain) for p in _problems(one, depth, now)
        ]
    except (
        ValueError,
        UnsupportedAlgorithm,
        x509.DuplicateExtension,
        x509.UnsupportedGeneralNameType,
    ) as error:
        text = say("A certificate is malformed or uses an unsupported algorithm.")
        raise _error("certificate_invalid", text) from error
    if problems := problems or list(_chain_problems(chain)):
        raise SpecError(problems)
    return KeyPair(certificate="".join(map(to_pem, chain)), key=key)


def key_usage_warnings(chain: str) -> Iterator[Problem]:
    """Warn of CAs that state no key usage, as from a plain `openssl req -x509`."""
    names = [
        f"“{_display_name(certificate.subject)}”"
        for certificate in x509.load_pem_x509_certificates(chain.encode())
        if find_extension(certificate, x509.KeyUsage) is None
    ]
    if names:
        text = say(
            "The key usage keyCertSign is missing from {names}. Clients that verify "
            "strictly, as Python does since 3.13, will refuse the members. Issue the "
            "CA again with keyUsage=critical,keyCertSign,cRLSign.",
            names=", ".join(names),
        )
        yield advisory_problem(CERTIFICATE_FIELD, "ca_without_key_usage", text)


def has_same_key(first: str, second: str) -> bool:
    """Return whether the first certificates of two PEM texts are for one key."""
    one, other = (x509.load_pem_x509_certificate(p.encode()) for p in (first, second))
    return one.public_key() == other.public_key()


def find_extension(
    certificate: x509.Certificate, kind: type[x509.ExtensionType]
) -> x509.ExtensionType | None:
    return next(
        (e.value for e in certificate.extensions if type(e.value) is kind), None
    )


def _parse_key(written: str) -> str:
    try:
        return parse_tls_key(written, KEY_FIELD)
    except SpecError as error:
        if isinstance(error.__cause__, UnsupportedAlgorithm):
            raise _error("ca_key_unusable", _key_type_message(), KEY_FIELD) from error
        raise


def _build_chain(given: Sequence[x509.Certificate], key: str) -> list[x509.Certificate]:
    """Return the key's certificate and as many of its issuers as are given."""
    if len(given) > _MAX_CERTIFICATES:
        text = say(
            "There are {count} certificates; the limit is {most}. Give only the CA and "
            "its issuers.",
            count=len(given),
            most=_MAX_CERTIFICATES,
        )
        raise _error("ca_chain_too_long", text)
    public = serialization.load_pem_private_key(
        key.encode(), None, unsafe_skip_rsa_key_validation=True
    ).public_key()
    if not _is_usable(public):
        raise _error("ca_key_unusable", _key_type_message(), KEY_FIELD)
    # Of a certificate and its renewal, prefer the one that lasts longer.
    given = sorted(given, key=lambda one: one.not_valid_after_utc, reverse=True)
    chain = [one for one in given if one.public_key() == public][:1]
    if not chain:
        text = say("This key does not belong to any of the certificates.")
        raise _error("ca_key_mismatch", text, KEY_FIELD)
    while not _is_root(chain[-1]):
        last = to_pem(chain[-1])
        issuers = [c for c in given if c not in chain and is_issued_by(last, to_pem(c))]
        if not issuers:
            break
        chain.append(max(issuers, key=_is_root))
    return chain


def _is_root(certificate: x509.Certificate) -> bool:
    return certificate.issuer == certificate.subject


def _is_usable(key: object) -> bool:
    """Return whether etcd and its common clients all accept the key's signatures."""
    if isinstance(key, rsa.RSAPublicKey):
        return key.key_size >= _MIN_RSA_BITS
    return isinstance(key, ec.EllipticCurvePublicKey) and isinstance(
        key.curve, ec.SECP256R1 | ec.SECP384R1
    )


def _key_type_message() -> Text:
    return say(
        "The CA and its issuers need ECDSA P-256 or P-384 keys, or RSA keys of at "
        "least 2048 bits. Some etcd clients reject others, such as Ed25519."
    )


def _problems(
    certificate: x509.Certificate, depth: int, now: datetime
) -> Iterator[Problem]:
    """Yield the problems of a certificate that has `depth` CAs below it."""
    name = _display_name(certificate.subject)
    start, end = certificate.not_valid_before_utc, certificate.not_valid_after_utc
    if end <= now:
        text = say(
            "“{name}” expired at {time}. Give a current certificate.",
            name=name,
            time=f"{end:%Y-%m-%d %H:%M} UTC",
        )
        yield _problem("ca_expired", text)
    elif now < start:
        text = say(
            "“{name}” is not valid until {time}. Wait, or check the clocks.",
            name=name,
            time=f"{start:%Y-%m-%d %H:%M:%S} UTC",
        )
        yield _problem("ca_not_yet_valid", text)
    if not _is_usable(certificate.public_key()):
        yield _problem("ca_key_unusable", _key_type_message())
    elif not _is_root(certificate) and isinstance(
        certificate.signature_hash_algorithm, hashes.SHA1 | hashes.MD5
    ):
        text = say(
            "“{name}” is signed with SHA-1 or MD5, which etcd clients reject. Have it "
            "signed with SHA-256.",
            name=name,
        )
        yield _problem("ca_signature_weak", text)
    yield from _usage_problems(certificate, depth)


def _usage_problems(certificate: x509.Certificate, depth: int) -> Iterator[Problem]:
    name = _display_name(certificate.subject)
    basic = find_extension(certificate, x509.BasicConstraints)
    usage = find_extension(certificate, x509.KeyUsage)
    extended = find_extension(certificate, x509.ExtendedKeyUsage)
    may_sign = not isinstance(usage, x509.KeyUsage) or usage.key_cert_sign
    if not (isinstance(basic, x509.BasicConstraints) and basic.ca and may_sign):
        text = say(
            "“{name}” is not a CA: it needs the basic constraint CA:TRUE and the key "
            "usage keyCertSign.",
            name=name,
        )
        yield _problem("ca_not_a_ca", text)
    elif basic.path_length is not None and basic.path_length < depth:
        text = say(
            "“{name}” allows {most} intermediate CAs below it, but the chain has "
            "{count}. Have the CA signed by an issuer that allows it.",
            name=name,
            most=basic.path_length,
            count=depth,
        )
        yield _problem("ca_path_too_long", text)
    elif isinstance(extended, x509.ExtendedKeyUsage) and _TLS_USAGES - set(extended):
        text = say(
            "“{name}” restricts the extended key usage. It must allow both serverAuth "
            "and clientAuth.",
            name=name,
        )
        yield _problem("ca_usage_restricted", text)


def _chain_problems(chain: Sequence[x509.Certificate]) -> Iterator[Problem]:
    if not _is_root(chain[-1]):
        text = say(
            "The certificate of “{issuer}”, which signed “{name}”, is missing. Give "
            "all issuers up to the root: clients need them to verify the members.",
            issuer=_display_name(chain[-1].issuer),
            name=_display_name(chain[-1].subject),
        )
        yield _problem("ca_chain_incomplete", text)


def _display_name(name: x509.Name) -> str:
    return name.rfc4514_string()[:100]


def _problem(code: str, text: Text, field: str = CERTIFICATE_FIELD) -> Problem:
    return Problem(field=field, code=code, text=text)


def _error(code: str, text: Text, field: str = CERTIFICATE_FIELD) -> SpecError:
    return SpecError([_problem(code, text, field)])

"""Validate the credentials for an external cluster. No message repeats its input."""

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa

from clusters.core import keys
from clusters.core.errors import field_error
from clusters.core.external.request import CA_TOO_LONG, MAX_LOGIN_LENGTH, MAX_PEM_LENGTH
from clusters.core.text import say

_END_OF_CERTIFICATE = "-----END CERTIFICATE-----\n"
_MAX_CHAIN_LENGTH = 20
_MIN_RSA_BITS = 1024
_CURVES = (ec.SECP256R1, ec.SECP384R1, ec.SECP521R1)


def parse_ca(written: str) -> str:
    """Return the trusted CA certificates, or "" if none is given."""
    return _parse_certificates(written, "ca") if written.strip() else ""


def parse_client_certificate(certificate: str, key: str) -> tuple[str, str]:
    """Return the chain, beginning with the key's certificate, and the key.

    One file with both may be given as the certificate.
    """
    if not certificate.strip():
        if key.strip():
            text = say("Give the client certificate that belongs to this key.")
            raise field_error("certificate", "required", text)
        return "", ""
    pem = _parse_certificates(certificate, "certificate")
    if not key.strip() and "PRIVATE KEY" not in certificate:
        text = say("Give the private key of the client certificate.")
        raise field_error("key", "required", text)
    key = _parse_key(key if key.strip() else certificate)
    chain = [one + _END_OF_CERTIFICATE for one in pem.split(_END_OF_CERTIFICATE)[:-1]]
    if len(chain) > _MAX_CHAIN_LENGTH:
        text = say("Give at most {most} certificates.", most=_MAX_CHAIN_LENGTH)
        raise field_error("certificate", "too_long", text)
    leaf = next((one for one in chain if keys.is_key_of(key, one)), None)
    if leaf is None:
        text = say(
            "This key does not belong to the client certificate. Give the two files "
            "that were issued together."
        )
        raise field_error("key", "key_mismatch", text)
    return "".join(dict.fromkeys([leaf, *chain])), key


def parse_login(user: str, password: str) -> tuple[str, str]:
    """Return the user and the password; as in etcdctl, USER:PASSWORD gives both."""
    if not password:
        user, _, password = user.partition(":")
    user = user.strip()
    if not user and not password:
        return "", ""
    for field, value in (("user", user), ("password", password)):
        _require_length(value, field, MAX_LOGIN_LENGTH)
        if not value:
            text = say("Give both the user name and the password, or neither.")
            raise field_error(field, "required", text)
        if any(c == "\0" or "\ud800" <= c <= "\udfff" for c in value):
            text = say("Use valid UTF-8 text without null characters.")
            raise field_error(field, "invalid", text)
    return user, password


def _parse_certificates(written: str, field: str) -> str:
    _require_pem(written, field, "openssl x509 -inform DER -in FILE")
    return keys.parse_certificates(written, field)


def _parse_key(written: str) -> str:
    _require_pem(written, "key", "openssl pkey -inform DER -in FILE")
    key = keys.parse_tls_key(written, "key")
    loaded = serialization.load_pem_private_key(
        key.encode(), None, unsafe_skip_rsa_key_validation=True
    )
    if (isinstance(loaded, rsa.RSAPrivateKey) and loaded.key_size < _MIN_RSA_BITS) or (
        isinstance(loaded, ec.EllipticCurvePrivateKey)
        and not isinstance(loaded.curve, _CURVES)
    ):
        text = say(
            "gRPC cannot use this key. Issue a certificate with an ECDSA P-256 key or "
            "an RSA key of 2048 bits."
        )
        raise field_error("key", "key_unusable", text)
    return key


def _require_pem(written: str, field: str, convert_command: str) -> None:
    _require_length(written, field, MAX_PEM_LENGTH)
    # DER begins with the tag of a sequence, which is also the character "0".
    is_binary = not "".join(written.split()).isprintable() or "\ufffd" in written
    if written.startswith("0") and is_binary and "-----BEGIN" not in written:
        text = keys.describe_other_format(written) or say(
            "This file is binary (DER or PKCS #12), not PEM. Convert DER with: "
            "{command}",
            command=convert_command,
        )
        raise field_error(field, "not_pem", text)


def _require_length(written: str, field: str, most: int) -> None:
    if len(written) > most:
        text = say("At most {most} characters.", most=most)
        raise field_error(field, "too_long", CA_TOO_LONG if field == "ca" else text)

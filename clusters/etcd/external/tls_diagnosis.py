"""Repeat a TLS handshake with the ssl module, which tells why it fails."""

import ssl
from datetime import UTC, datetime

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec

from clusters.core.errors import BackendError
from clusters.core.etcd.access import MemberAccess, Trust
from clusters.core.etcd.tls_failure import TlsFailure
from clusters.core.external import tls_errors as errors
from clusters.etcd.certificates import build_ssl_context
from clusters.etcd.external.exchange import HTTP2_PREFACE, exchange
from clusters.etcd.probe_failures import VERIFY_FAILURES
from clusters.pki.inspection import CertificateInfo, describe

_AUTO_TLS_ISSUER = "O=etcd"


def diagnose_handshake(
    access: MemberAccess, served: str, seconds: float
) -> BackendError | None:
    """Return what is wrong with either side's certificate; `served` is the server's."""
    try:
        return _key_problem(access.client.url, served) or _handshake_problem(
            access, served, seconds
        )
    except ValueError as error:  # a certificate that cannot be parsed
        return errors.handshake_error(access.client.url, str(error))


def _key_problem(url: str, served: str) -> BackendError | None:
    key = x509.load_pem_x509_certificate(served.encode()).public_key()
    if not isinstance(key, ec.EllipticCurvePublicKey):
        return None
    if not isinstance(key.curve, ec.SECP521R1):
        return None
    if _issuer(served) == _AUTO_TLS_ISSUER:
        return errors.auto_tls_error(url)
    return errors.handshake_error(url, "gRPC does not support P-521 keys")


def _handshake_problem(
    access: MemberAccess, served: str, seconds: float
) -> BackendError | None:
    endpoint, trust = access.client, access.credentials.trust or Trust(roots="")
    name = trust.name or endpoint.host.strip("[]")
    try:
        context = build_ssl_context(trust)
    except ssl.SSLError as error:
        return errors.handshake_error(endpoint.url, str(error.reason or error))
    context.set_alpn_protocols(["h2", "http/1.1"])
    try:
        reply = exchange(endpoint, HTTP2_PREFACE, seconds, context, name)
    except ssl.SSLCertVerificationError as error:
        return _server_problem(endpoint.url, error, served, trust, name)
    except (TimeoutError, ConnectionRefusedError):
        return None
    except OSError:
        reply = b""
    # There may be no alert: etcd just closes the connection of a revoked certificate.
    return None if reply else _client_problem(endpoint.url, trust)


def _server_problem(
    url: str, error: ssl.SSLCertVerificationError, served: str, trust: Trust, name: str
) -> BackendError:
    info = describe(served)
    match VERIFY_FAILURES.get(error.verify_code):
        case TlsFailure.UNKNOWN_AUTHORITY:
            has_ca = bool(trust.roots)
            return errors.unknown_ca_error(url, _issuer(served), has_ca=has_ca)
        case TlsFailure.NAME_MISMATCH:
            names = info.names or (info.common_name,)
            return errors.name_mismatch_error(url, name, names)
        case TlsFailure.EXPIRED | TlsFailure.NOT_YET_VALID if _is_current(info):
            return errors.ca_dates_error(url)
        case TlsFailure.EXPIRED | TlsFailure.NOT_YET_VALID:
            return errors.server_dates_error(url, *_dates(info))
        case _:
            return errors.handshake_error(url, error.verify_message)


def _client_problem(url: str, trust: Trust) -> BackendError:
    if not trust.cert:
        return errors.client_missing_error(url)
    info = describe(trust.cert)
    if not _is_current(info):
        return errors.client_dates_error(url, *_dates(info))
    return errors.client_refused_error(url, _issuer(trust.cert))


def _is_current(info: CertificateInfo) -> bool:
    return info.not_before <= datetime.now(UTC) <= info.not_after


def _dates(info: CertificateInfo) -> tuple[str, str]:
    start, end = (f"{t:%Y-%m-%d %H:%M} UTC" for t in (info.not_before, info.not_after))
    return start, end


def _issuer(pem: str) -> str:
    return x509.load_pem_x509_certificate(pem.encode()).issuer.rfc4514_string()

"""What a TLS connection trusts: a given CA, the machine's CAs, or any certificate.

gRPC can neither use the machine's CAs nor skip verification, so both are emulated with
explicit certificates.
"""

import socket
import ssl
from pathlib import Path

# Where systems keep their roots when OpenSSL itself does not say so.
_CA_BUNDLES = (
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
)


def system_roots() -> str:
    """The machine's own authorities; empty: those that gRPC brings along."""
    default_file = ssl.get_default_verify_paths().cafile
    for path in map(Path, filter(None, (default_file, *_CA_BUNDLES))):
        if path.is_file():
            return path.read_text(errors="replace")
    return ""


def fetch_server_identity(host: str, port: int, seconds: float) -> tuple[str, str]:
    """The certificate that the server shows now, and one name that stands in it."""
    text = _fetch_certificate(host, port, seconds, _unverified_context())
    pinned = _unverified_context()
    pinned.load_verify_locations(cadata=text)
    pinned.verify_mode = ssl.CERT_REQUIRED
    pinned.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    with (
        socket.create_connection((host, port), timeout=seconds) as sock,
        pinned.wrap_socket(sock, server_hostname=host) as tls_sock,
    ):
        names = tls_sock.getpeercert() or {}
    found = [str(entry[1]) for entry in names.get("subjectAltName", ())]
    return text, next(iter(found), "")


def speaks_tls(host: str, port: int, seconds: float) -> bool:
    """Whether a TLS connection comes about, with whomever; never raises."""
    try:
        return bool(_fetch_certificate(host, port, seconds, _unverified_context()))
    except (OSError, ValueError):
        return False


def _fetch_certificate(
    host: str, port: int, seconds: float, context: ssl.SSLContext
) -> str:
    with (
        socket.create_connection((host, port), timeout=seconds) as sock,
        context.wrap_socket(sock, server_hostname=host) as tls_sock,
    ):
        return ssl.DER_cert_to_PEM_cert(tls_sock.getpeercert(binary_form=True) or b"")


def _unverified_context() -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.set_alpn_protocols(["h2"])
    return context

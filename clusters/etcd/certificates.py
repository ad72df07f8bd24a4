"""TLS trust for etcd connections: a given CA, the system's CAs, or any server.

gRPC can neither use the system's CAs nor skip verification, so both are emulated with
explicit certificates.
"""

import os
import socket
import ssl
import tempfile
from contextlib import suppress
from pathlib import Path

from clusters.core.etcd.access import Trust
from clusters.etcd.dialing import display_address, open_socket
from clusters.memory_files import create_memory_file, has_memory_files

# Common locations of the CA bundle, in case OpenSSL reports none.
_CA_BUNDLES = (
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
)
_DIAGNOSTIC_CIPHERS = "DEFAULT:@SECLEVEL=1"


def system_roots() -> str:
    """Return the system's CA bundle, or "" to use the CAs that ship with gRPC."""
    default_file = ssl.get_default_verify_paths().cafile
    for path in map(Path, filter(None, (default_file, *_CA_BUNDLES))):
        if path.is_file():
            return path.read_text(errors="replace")
    return ""


def build_ssl_context(trust: Trust, *, is_diagnostic: bool = False) -> ssl.SSLContext:
    """Return a client context that trusts only `trust.roots`, if there are any.

    A diagnostic one accepts short RSA keys as gRPC does, and must carry no secrets.
    """
    context = ssl.create_default_context(cadata=trust.roots or None)
    # Accept what gRPC accepts. Python 3.13 requires extensions that many CAs omit.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    # gRPC and Go trust a given intermediate CA without its root.
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    if is_diagnostic:
        context.set_ciphers(_DIAGNOSTIC_CIPHERS)
    if trust.cert:
        # Unlike gRPC, OpenSSL completes a lone certificate's chain from the roots. A
        # second copy prevents that, so a diagnosis is refused whenever gRPC is.
        is_repeated = is_diagnostic and trust.cert.count("BEGIN CERTIFICATE") == 1
        chain = f"{trust.cert}\n{trust.cert}" if is_repeated else trust.cert
        _load_client_certificate(context, f"{chain}\n{trust.key}")
    return context


def _load_client_certificate(context: ssl.SSLContext, pem: str) -> None:
    """Load a certificate and its key, which the ssl module reads only from a file.

    On Linux the file is in memory; elsewhere it is a temporary one with mode 0600.
    """
    if has_memory_files():
        descriptor, path = create_memory_file("key", pem)
        try:
            context.load_cert_chain(path, password="")
        finally:
            os.close(descriptor)
        return
    with tempfile.NamedTemporaryFile("w") as file:
        file.write(pem)
        file.flush()
        context.load_cert_chain(file.name, password="")


def fetch_server_identity(host: str, port: int, seconds: float) -> tuple[str, str]:
    """Return the server's current certificate and one name that it contains."""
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
    """Return whether the port presents a certificate; never raises."""
    return bool(read_served_certificate(host, port, seconds))


def read_served_certificate(
    host: str, port: int, seconds: float, trust: Trust | None = None
) -> str:
    """Return the PEM certificate that a port presents, valid or not; "" if none.

    Any CAs that the port sends follow it. The client certificate in `trust` only keeps
    a rejection out of the server's log.
    """
    try:
        context = _unverified_context()
        context.set_ciphers(_DIAGNOSTIC_CIPHERS)
        if trust is not None and trust.cert:
            _load_client_certificate(context, f"{trust.cert}\n{trust.key}")
        with (
            open_socket(host, port, seconds) as sock,
            context.wrap_socket(sock, do_handshake_on_connect=False) as tls_sock,
        ):
            # In TLS 1.2 (etcd 3.4), a refused client fails the handshake itself.
            with suppress(OSError):
                tls_sock.do_handshake()
            return _presented_certificate(tls_sock)
    except OSError, ValueError:
        return ""


def _presented_certificate(tls_sock: ssl.SSLSocket) -> str:
    """Return the server's certificates even if the handshake failed; "" if none."""
    try:
        return "".join(map(ssl.DER_cert_to_PEM_cert, tls_sock.get_unverified_chain()))
    except AttributeError:  # the connection was reset before the handshake
        return ""


def _fetch_certificate(
    host: str, port: int, seconds: float, context: ssl.SSLContext
) -> str:
    with (
        open_socket(host, port, seconds) as sock,
        context.wrap_socket(sock, server_hostname=display_address(host)) as tls_sock,
    ):
        return ssl.DER_cert_to_PEM_cert(tls_sock.getpeercert(binary_form=True) or b"")


def _unverified_context() -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.set_alpn_protocols(["h2"])
    return context

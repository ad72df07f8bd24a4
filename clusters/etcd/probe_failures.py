"""Diagnosis of a failed probe: the cause, and what else is using the port."""

import selectors
import socket
import ssl
import time
from collections.abc import Iterable
from contextlib import ExitStack
from typing import Any

from clusters.core.etcd.access import Trust
from clusters.core.etcd.tls_failure import TlsFailure
from clusters.core.exception_chain import iter_causes
from clusters.core.observed import PortHolder
from clusters.etcd.certificates import read_served_certificate, speaks_tls
from clusters.etcd.deadline import seconds_left
from clusters.etcd.dialing import is_tunnel, open_socket
from clusters.etcd.http import http_get

_CONNECT_SECONDS = 0.3
_NOT_HTTP2 = "Failed parsing HTTP/2"
# By OpenSSL's X509_V_ERR_ codes.
VERIFY_FAILURES = {
    9: TlsFailure.NOT_YET_VALID,
    10: TlsFailure.EXPIRED,
    **dict.fromkeys((2, 7, 18, 19, 20, 21), TlsFailure.UNKNOWN_AUTHORITY),
    **dict.fromkeys((62, 64), TlsFailure.NAME_MISMATCH),
}


def accepts_connections(host: str, port: int) -> bool:
    """Return whether a TCP connection succeeds, to detect a dropping firewall.

    A hostname is assumed reachable because resolving it again could be slow, and a
    tunnel because it accepts every connection.
    """
    if is_tunnel(host):
        return True
    try:
        socket.getaddrinfo(host, port, flags=socket.AI_NUMERICHOST)
    except OSError:
        return True
    try:
        with socket.create_connection((host, port), timeout=_CONNECT_SECONDS):
            return True
    except OSError:
        return False


def are_silent(addresses: Iterable[tuple[str, int]], seconds: float) -> bool:
    """Return whether all ports accept a request and send nothing within `seconds`.

    A server that runs responds or closes the connection, whatever its protocol.
    """
    with ExitStack() as stack, selectors.DefaultSelector() as selector:
        try:
            for host, port in addresses:
                opened = stack.enter_context(open_socket(host, port, _CONNECT_SECONDS))
                opened.sendall(b"GET /version HTTP/1.0\r\n\r\n")
                selector.register(opened, selectors.EVENT_READ)
        except OSError:
            return False
        return not selector.select(seconds)


def detect_foreign_listener(
    error: Any, address: tuple[str, int], seconds: float
) -> str:
    """Return the kind of foreign process that responds on the port, or "".

    A dropped connection proves nothing: Docker's proxy accepts and drops connections
    while its member is down.
    """
    if not _failed_after_connecting(error):
        return ""
    if speaks_tls(*address, seconds):
        return PortHolder.TLS
    return PortHolder.PROGRAM if _NOT_HTTP2 in str(error.details()) else ""


def detect_tls_failure(
    error: Any, address: tuple[str, int], seconds: float, trust: Trust
) -> str:
    """Return the TlsFailure behind a gRPC error, or "".

    gRPC's messages differ between its releases and mostly omit the cause, so the
    handshake is repeated with the ssl module.
    """
    if not _failed_after_connecting(error):
        return ""
    deadline, endpoint = time.monotonic() + seconds, "{}:{}".format(*address)
    if not read_served_certificate(*address, seconds, trust):
        is_plain = _request_error(endpoint, seconds_left(deadline), None) is None
        return TlsFailure.PORT_IS_HTTP.value if is_plain else ""
    failure = _request_error(endpoint, seconds_left(deadline), trust)
    return "" if failure is None else _classify_handshake_error(failure)


def _classify_handshake_error(error: Exception) -> str:
    for cause in iter_causes(error):
        if isinstance(cause, ssl.SSLCertVerificationError):
            return VERIFY_FAILURES.get(cause.verify_code, TlsFailure.INVALID).value
        if isinstance(cause, TimeoutError | ConnectionRefusedError):
            return ""
    # There may be no alert: etcd just closes the connection of a revoked certificate.
    return TlsFailure.REFUSED.value


def _request_error(
    endpoint: str, seconds: float, trust: Trust | None
) -> Exception | None:
    try:
        http_get(endpoint, "/version", seconds, trust)
    except (OSError, ValueError) as error:
        return error
    return None


def _failed_after_connecting(error: Any) -> bool:
    details = str(error.details() or "")
    return (
        error.code().name == "UNAVAILABLE"
        and not _find_network_error(details)
        and not details.startswith("etcdserver")
    )


def summarize_error(error: Any) -> str:
    """Shorten a gRPC error, whose text repeats the address and internal state."""
    code = error.code().name.lower().replace("_", " ")
    details = str(error.details() or "")
    if known := _find_network_error(details):
        return known.lower()
    return details if details.startswith("etcdserver") else code


def _find_network_error(details: str) -> str:
    known = ("Connection refused", "No route to host", "Name or service")
    return next((message for message in known if message in details), "")

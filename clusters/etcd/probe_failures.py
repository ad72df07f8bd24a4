"""Diagnosis of a failed probe: the cause, and what else is using the port."""

import socket
from typing import Any

from clusters.core.observed import PortHolder
from clusters.etcd.certificates import speaks_tls
from clusters.etcd.dialing import is_tunnel

_CONNECT_SECONDS = 0.3
_NOT_HTTP2 = "Failed parsing HTTP/2"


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


def detect_foreign_listener(
    error: Any, address: tuple[str, int], seconds: float
) -> str:
    """Return the kind of foreign process that responds on the port, or "".

    A dropped connection proves nothing: Docker's proxy accepts and drops connections
    while its member is down.
    """
    from clusters.etcd.compat import grpc

    details = str(error.details() or "")
    if error.code() is not grpc.StatusCode.UNAVAILABLE or _find_network_error(details):
        return ""
    if speaks_tls(*address, seconds):
        return PortHolder.TLS
    return PortHolder.PROGRAM if _NOT_HTTP2 in details else ""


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

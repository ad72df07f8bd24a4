"""Why a member's port gives no answer of etcd, and who answers there instead."""

import socket
from typing import Any

from clusters.core.observed import PortHolder
from clusters.etcd.certificates import speaks_tls

_CONNECT_SECONDS = 0.3
_NOT_HTTP2 = "Failed parsing HTTP/2"


def accepts_connections(host: str, port: int) -> bool:
    """Whether somebody listens there, or a firewall only drops what comes.

    A name is believed: to look it up again may take long.
    """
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
    """Who answers there, when it is no member; empty when nobody does.

    A proxy of Docker takes a connection and drops it while its member is away: that
    says nothing.
    """
    from clusters.etcd.compat import grpc

    details = str(error.details() or "")
    if error.code() is not grpc.StatusCode.UNAVAILABLE or _find_network_error(details):
        return ""
    if speaks_tls(*address, seconds):
        return PortHolder.TLS
    return PortHolder.PROGRAM if _NOT_HTTP2 in details else ""


def summarize_error(error: Any) -> str:
    """A few words: gRPC's own sentence repeats the address and its inner state."""
    code = error.code().name.lower().replace("_", " ")
    details = str(error.details() or "")
    if known := _find_network_error(details):
        return known.lower()
    return details if details.startswith("etcdserver") else code


def _find_network_error(details: str) -> str:
    known = ("Connection refused", "No route to host", "Name or service")
    return next((message for message in known if message in details), "")

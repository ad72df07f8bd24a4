"""The default ALLOWED_HOSTS for the address that the panel binds to."""

import socket

import psutil

LOOPBACK = ("localhost", "127.0.0.1", "[::1]")
WILDCARD_ADDRESSES = ("0.0.0.0", "::")  # noqa: S104  # compared with, never bound here


def hosts_for_bind(bind: str) -> list[str]:
    """Return loopback (for health checks) and the addresses the panel listens on.

    Allowing our own IP addresses in the Host header is safe: a DNS rebinding attack
    always sends a *name*.
    """
    if bind not in WILDCARD_ADDRESSES:
        return [*LOOPBACK, f"[{bind}]" if ":" in bind else bind]
    interfaces = psutil.net_if_addrs().values()
    local_addresses = [
        a.address
        for interface in interfaces
        for a in interface
        if a.family == socket.AF_INET
    ]
    return [*LOOPBACK, socket.gethostname(), *local_addresses]

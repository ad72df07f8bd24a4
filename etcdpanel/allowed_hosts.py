"""The default ALLOWED_HOSTS and public URL for the address that the panel binds to."""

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


def default_public_url(
    origins: list[str], names: list[str], bind: str, port: int, *, is_https: bool
) -> str:
    """Return the address at which users most likely open the panel."""
    for origin in origins:
        if "*" not in origin:
            return origin.rstrip("/")
    own = socket.gethostname() if bind in WILDCARD_ADDRESSES else bind
    exact = (name for name in names if not name.startswith((".", "*")))
    host = next(exact, f"[{own}]" if ":" in own else own)
    return f"https://{host}" if is_https else f"http://{host}:{port}"

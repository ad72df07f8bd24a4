"""Detection of the IPv4 addresses at which machines reach each other."""

import functools
import ipaddress
import socket
import time
from pathlib import Path

import psutil

_ROUTES = Path("/proc/net/route")
_CACHE_SECONDS = 60


def local_address(routes: Path = _ROUTES) -> str:
    """Return this machine's address on its default route; "" if it has none."""
    try:
        rows = [line.split() for line in routes.read_text().splitlines()[1:]]
    except OSError:  # not on Linux
        return ""
    # The columns: interface, destination, gateway, flags, references, use, metric, mask
    defaults = sorted((int(row[6]), row[0]) for row in rows if row[7] == "00000000")
    interfaces = psutil.net_if_addrs()
    addresses = (
        entry.address
        for _metric, name in defaults
        for entry in interfaces.get(name, ())
        if entry.family == socket.AF_INET
    )
    return next(filter(is_external, addresses), "")


def resolve(host: str) -> tuple[str, ...]:
    """Return the IPv4 addresses of a name or address, cached for up to a minute."""
    return _resolve(host, int(time.monotonic() / _CACHE_SECONDS))


def is_external(address: str) -> bool:
    """Return whether this is an IPv4 address that another machine could dial."""
    try:
        parsed = ipaddress.IPv4Address(address)
    except ValueError:
        return False
    return not (parsed.is_loopback or parsed.is_unspecified)


@functools.lru_cache(maxsize=1024)
def _resolve(host: str, _period: int) -> tuple[str, ...]:
    try:
        found = socket.getaddrinfo(host, None, socket.AF_INET, socket.SOCK_STREAM)
    except (OSError, UnicodeError):
        return ()
    return tuple(str(entry[4][0]) for entry in found)

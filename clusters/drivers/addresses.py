"""Detection of the IPv4 addresses at which machines reach each other."""

import ipaddress
import re
import socket
from pathlib import Path

import psutil

from clusters.etcd.host_names import look_up

_ROUTES = Path("/proc/net/route")
# The usual names of network cards, unlike those of bridges and tunnels.
_PHYSICAL = re.compile(r"en|eth|wl|bond")


def local_address(routes: Path = _ROUTES) -> str:
    """Return this machine's address on its default route, or else its only one.

    The result is "" if that leaves no address, or a choice.
    """
    try:
        rows = [line.split() for line in routes.read_text().splitlines()[1:]]
    except OSError:  # not on Linux
        rows = []
    # The columns: interface, destination, gateway, flags, references, use, metric, mask
    defaults = sorted((int(row[6]), row[0]) for row in rows if row[7] == "00000000")
    addresses = {
        name: [
            entry.address
            for entry in entries
            if entry.family == socket.AF_INET and is_external(entry.address)
        ]
        for name, entries in psutil.net_if_addrs().items()
    }
    if routed := [a for _metric, name in defaults for a in addresses.get(name, ())]:
        return routed[0]
    found = [a for name in addresses if _PHYSICAL.match(name) for a in addresses[name]]
    return found[0] if len(found) == 1 else ""


def resolve(host: str) -> tuple[str, ...]:
    """Return the IPv4 addresses of a name or address, as `look_up` does."""
    return look_up(host, socket.AF_INET)


def is_external(address: str) -> bool:
    """Return whether this is an IPv4 address that another machine could dial."""
    try:
        parsed = ipaddress.IPv4Address(address)
    except ValueError:
        return False
    return not (parsed.is_loopback or parsed.is_unspecified)

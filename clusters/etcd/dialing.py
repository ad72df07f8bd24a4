"""Addresses that lead to a member directly or through a tunnel.

Every HOST:PORT in this package may also be FOLDER/HOST:PORT, the path of a Unix socket
that leads there (`Tunnel`). As in libpq, a host that begins with a slash is a path.
"""

import socket

from clusters.etcd.host_names import require_allowed_name

# What gRPC dials instead of a forbidden name. It cannot exist, so every call fails at
# once, with this path in its message.
FORBIDDEN_SOCKET = "/dev/null/forbidden-address"


def is_tunnel(address: str) -> bool:
    return address.startswith("/")


def display_address(address: str) -> str:
    """Return the address without the folder of its tunnel."""
    return address.rpartition("/")[2]


def open_socket(host: str, port: int, seconds: float | None) -> socket.socket:
    """Connect over TCP, or to the socket of a tunnel."""
    if is_tunnel(host):
        return open_tunnel(f"{host}:{port}", seconds)
    require_allowed_name(host)
    return socket.create_connection((host.strip("[]"), port), timeout=seconds)


def open_tunnel(path: str, seconds: float | None) -> socket.socket:
    opened = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    try:
        opened.settimeout(seconds)
        opened.connect(path)
    except OSError:
        opened.close()
        raise
    return opened

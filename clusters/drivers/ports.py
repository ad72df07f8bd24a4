"""Detection of local ports in use, by binding them as etcd would."""

import errno
import socket
from collections.abc import Iterable, Mapping

import psutil

from clusters.core.errors import BackendError
from clusters.core.spec import LOOPBACK
from clusters.core.text import say


def taken_ports(address: str, ports: Iterable[int]) -> Mapping[int, str]:
    """Map each port that cannot be bound to its owner, or to "" if unknown."""
    taken = [port for port in dict.fromkeys(ports) if not _can_bind(address, port)]
    if not taken:
        return {}
    return dict.fromkeys(taken, "") | _find_owners(frozenset(taken))


def free_port() -> int:
    """Return a currently free port on 127.0.0.1, for a short-lived process."""
    with socket.create_server((LOOPBACK, 0)) as sock:
        port: int = sock.getsockname()[1]
        return port


def _can_bind(address: str, port: int) -> bool:
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    with socket.socket(family, socket.SOCK_STREAM) as sock:
        # As in Go, a port with only TIME_WAIT connections counts as free.
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            sock.bind((address, port))
        except OSError as error:
            if error.errno in {errno.EADDRINUSE, errno.EACCES}:
                return False
            raise BackendError(
                say("{address} is not an address of this machine.", address=address),
                code="address_not_here",
                advice=say("Choose 127.0.0.1 or another address of this machine."),
            ) from error
    return True


def _find_owners(ports: frozenset[int]) -> dict[int, str]:
    """Map each local port to the process using it; macOS reports this only to root."""
    try:
        connections = psutil.net_connections("tcp")
    except psutil.Error:
        return {}
    holders: dict[int, int] = {}
    for connection in connections:
        port = connection.laddr.port if connection.laddr else 0
        if port not in ports or connection.pid is None:
            continue
        # Prefer the listening process to its clients.
        if connection.status == psutil.CONN_LISTEN or port not in holders:
            holders[port] = connection.pid
    return {port: _describe_process(pid) for port, pid in holders.items()}


def _describe_process(pid: int) -> str:
    try:
        return f"{psutil.Process(pid).name()} (pid {pid})"
    except psutil.Error:
        return f"pid {pid}"

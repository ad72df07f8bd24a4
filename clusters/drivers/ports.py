"""Detection of local ports in use, by binding them as etcd would."""

import errno
import socket
from collections.abc import Iterable, Mapping
from contextlib import suppress
from ipaddress import IPv4Network

import psutil

from clusters.core.errors import BackendError
from clusters.core.network.urls import is_loopback
from clusters.core.spec import ANY_ADDRESS, LOOPBACK
from clusters.core.text import say


def taken_ports(
    address: str, ports: Iterable[int], besides: str = ""
) -> Mapping[int, str]:
    """Map each port that cannot be bound to its owner, or to "" if unknown.

    For 0.0.0.0, whatever listens only on the address `besides` does not count.
    """
    if _is_subnet_address(address):
        raise _address_error(address)
    is_partial = address == ANY_ADDRESS and bool(besides)
    addresses = _list_addresses() - {besides} if is_partial else {address}
    taken = [
        port
        for port in dict.fromkeys(ports)
        if not all(_can_bind(one, port) for one in addresses)
    ]
    if not taken:
        return {}
    return dict.fromkeys(taken, "") | _find_owners(frozenset(taken), besides)


def _is_subnet_address(address: str) -> bool:
    """Return whether it is the network or broadcast address of an interface.

    Such an address can be bound, but accepts no connection.
    """
    interfaces = (one for found in psutil.net_if_addrs().values() for one in found)
    own = [one for one in interfaces if one.family == socket.AF_INET]
    if any(one.address == address for one in own):
        return False
    for one in own:
        subnet = IPv4Network(f"{one.address}/{one.netmask or 32}", strict=False)
        ends = str(subnet.network_address), str(subnet.broadcast_address)
        if address != ANY_ADDRESS and address in {*ends, one.broadcast}:
            return True
    return False


def _address_error(address: str) -> BackendError:
    return BackendError(
        say("{address} is not an address of this machine.", address=address),
        code="address_not_here",
        advice=say("Choose 127.0.0.1 or another address of this machine."),
    )


def _list_addresses() -> set[str]:
    """Return the interfaces' IPv4 addresses, and the loopback ones that are in use."""
    interfaces = (one for found in psutil.net_if_addrs().values() for one in found)
    addresses = {one.address for one in interfaces if one.family == socket.AF_INET}
    with suppress(psutil.Error):
        bound = (one.laddr.ip for one in psutil.net_connections("tcp4") if one.laddr)
        addresses.update(filter(is_loopback, bound))
    return addresses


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
            raise _address_error(address) from error
    return True


def _find_owners(ports: frozenset[int], besides: str) -> dict[int, str]:
    """Map each local port to the process using it; macOS reports this only to root."""
    try:
        connections = psutil.net_connections("tcp")
    except psutil.Error:
        return {}
    holders: dict[int, int] = {}
    for connection in connections:
        address, port = connection.laddr or ("", 0)
        if port not in ports or connection.pid is None or address == besides:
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

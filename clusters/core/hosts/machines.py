"""Find the hosts that are on one machine, and therefore share its ports."""

from collections.abc import Hashable, Iterable, Iterator
from dataclasses import dataclass

from clusters.core.hosts.addresses import get_server
from clusters.core.network.engine_address import is_local_url
from clusters.core.spec import HostKind

THIS_MACHINE = ""


@dataclass(frozen=True, kw_only=True, slots=True)
class HostLocation:
    """Everything that identifies a host's machine.

    `machine_address` is its advertise address, given or detected.
    """

    name: str
    kind: HostKind
    address: str = ""
    jump_host: str = ""
    worker: str = ""
    engine_id: str = ""
    machine_address: str = ""

    @property
    def key(self) -> str:
        """Return a key for the machine that needs no other host; see group_machines."""
        capabilities = self.kind.capabilities
        if capabilities.local:
            return f"worker:{self.worker}" if self.worker else THIS_MACHINE
        is_socket = not self.address or self.address.startswith(("unix:", "npipe:"))
        if capabilities.socket_is_local and is_socket:
            return THIS_MACHINE
        return self.machine_address or self.address or self.name


def group_machines(hosts: Iterable[HostLocation]) -> dict[str, str]:
    """Return a key by host name, equal for hosts that share any identifier."""
    parents: dict[str, str] = {}
    owners: dict[Hashable, str] = {}

    def find(key: str) -> str:
        while parents.setdefault(key, key) != key:
            key = parents[key]
        return key

    keys = {}
    for host in hosts:
        keys[host.name] = host.key
        for identifier in _list_identifiers(host):
            roots = find(owners.setdefault(identifier, host.key)), find(host.key)
            parents[max(roots)] = min(roots)  # THIS_MACHINE sorts first
    return {name: find(key) for name, key in keys.items()}


def _list_identifiers(host: HostLocation) -> Iterator[Hashable]:
    if host.engine_id:
        yield "id", host.engine_id
    if host.machine_address:
        yield "address", host.machine_address
    server = get_server(host.address, host.jump_host)
    if server is None:
        return
    yield server
    # Different ports of one address may be forwarded to different machines, so the
    # address alone counts only until the host check has found the machine's own.
    is_direct = not server.jump_host and not is_local_url(host.address)
    if is_direct and not host.machine_address:
        yield "address", server.host

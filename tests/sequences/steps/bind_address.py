"""The step that changes the bind address."""

import socket
from ipaddress import IPv4Address

from tests.sequences.etcd import Connection, call
from tests.sequences.failures import GuaranteeError
from tests.sequences.steps.members import downtime_consent
from tests.sequences.world import World

ALL = "0.0.0.0"


def bind(world: World, which: str) -> None:
    """Change it while the clients dial both the old and the new endpoints."""
    old, ids = dict(world.members), _list_ids(world)
    hosts = {IPv4Address(at.rpartition(":")[0]) for at in old.values()}
    if (host := min(hosts)).is_loopback:
        address = str(host + 1)
        new = {name: at.replace(str(host), address) for name, at in old.items()}
    else:  # across machines, the default stands for the address of each
        one = str(host) if len(hosts) == 1 else "127.0.0.1"
        address, new = ALL if which == "all" else one, old
    consent = downtime_consent(world)
    accept = ["published_beyond_loopback", *consent.get("accept", ())]
    body = {**consent, "bind_address": address, "accept": accept}
    world.next_endpoints = list(new.values())
    is_changed = world.change("bind-address/", body)
    world.refresh()
    world.next_endpoints = []
    expected, others = (new, old) if is_changed else (old, new)
    if world.members != expected:
        raise GuaranteeError(5, f"the endpoints are {world.members}, not {expected}")
    if _list_ids(world) != ids:
        raise GuaranteeError(5, "the member IDs changed with the bind address")
    if left := [at for at in {*others.values()} - {*expected.values()} if _is_open(at)]:
        raise GuaranteeError(5, f"{left} should be closed")


def _list_ids(world: World) -> dict[str, int]:
    return {one.name: one.ID for one in call(world.endpoints()[0], Connection.members)}


def _is_open(endpoint: str) -> bool:
    host, _, port = endpoint.rpartition(":")
    with socket.socket() as sock:
        return sock.connect_ex((host, int(port))) == 0

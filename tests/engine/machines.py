"""Fake hosts with addresses of their own, for clusters that span machines."""

from pathlib import Path

from clusters import actions
from clusters.core.request import ClusterRequest
from clusters.engine.health import full_check
from clusters.models import Host
from clusters.models.operation import Via

ACTOR = actions.Actor(user=None, via=Via.COMMAND)


def add_machines(world, zones=("", "", "")):
    """Add the hosts m1, m2, … at 10.0.0.1, …, and return their names.

    Each has its own link to the one fake engine; nothing dials the addresses.
    """
    for number, zone in enumerate(zones, 1):
        host, _ = Host.objects.get_or_create(
            name=f"m{number}",
            kind="memory",
            address=link_machine(world, f"m{number}"),
            advertise_address=f"10.0.0.{number}",
            zone=zone,
        )
        full_check.observe_host(host)
    return tuple(f"m{number}" for number in range(1, len(zones) + 1))


def link_machine(world, host):
    """Make the host reachable, also if an earlier test cut it off; return its link."""
    link = Path(socket_of(world, host))
    if not link.is_symlink():
        link.symlink_to(world.socket)
    return str(link)


def socket_of(world, host):
    return f"{world.socket}-{host}"


def power_off(world, *hosts):
    """Make hosts unreachable and stop their members; the panel has yet to notice."""
    for host in hosts:
        Path(socket_of(world, host)).unlink()
        world.power_off(Host.objects.get(name=host).advertise_address)


def power_on(world, *hosts):
    """Boot the hosts, which start the members that have a restart policy."""
    for host in hosts:
        world.power_on(Host.objects.get(name=host).advertise_address)
        Path(socket_of(world, host)).symlink_to(world.socket)


def renumber(world, host, address, *, tell_panel=True):
    """Reboot a host with another address, and set that as its advertise address."""
    row = Host.objects.filter(name=host)
    old = row.get().advertise_address
    world.power_off(old)
    world.change_address(old, address)
    world.power_on(old)
    if tell_panel:
        row.update(advertise_address=address)
    world.power_off(address)  # members from when it had this address before
    world.power_on(address)


def create_on_machines(name, hosts, **wanted):
    """Request a cluster on these hosts, accepting `no_tls`."""
    request = ClusterRequest(name=name, hosts=hosts, accept=("no_tls",), **wanted)
    return actions.create_cluster(ACTOR, request)

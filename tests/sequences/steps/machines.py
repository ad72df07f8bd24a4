"""Steps on test machines: reboots, partitions, move and drain."""

from collections import Counter

from tests.machines.machine import Machine
from tests.sequences.backdating import REPAIRS, backdate
from tests.sequences.failures import GuaranteeError
from tests.sequences.world import AWAY, World


def reboot_machine(world: World, position: str) -> None:
    """Reboot in order. Its members must return, since the next check reads them."""
    backdate(world.rest.panel, REPAIRS, hours=1)
    _machine(world, position).reboot()
    world.host.wait_usable(world.rest)


def power_off(world: World, position: str) -> None:
    _mark_away(world, position).power_off()


def disconnect(world: World, position: str) -> None:
    _mark_away(world, position).cut_off()


def disconnect_panel(world: World, position: str) -> None:
    _mark_away(world, position).cut_off_from_panel()


def partition(world: World, position: str) -> None:
    """Separate a machine from the others; the panel still reaches all of them."""
    separated = _mark_away(world, position)
    for other in world.host.machines:
        if other is not separated:
            separated.block(other)


def reconnect(world: World, _: str) -> None:
    """End the outage. The members must return unaided, and none may be replaced."""
    before = dict(world.member_hosts)
    backdate(world.rest.panel, REPAIRS, hours=1)
    world.host.machines.restore()
    world.down = {}
    world.host.wait_usable(world.rest)
    world.refresh()
    if world.member_hosts != before:
        raise GuaranteeError(5, f"the members changed unasked: {world.member_hosts}")


def move(world: World, position: str) -> None:
    member = world.member(position)
    host = world.member_hosts[member]
    before = _count_by_host(world)
    if world.change(f"members/{member}/move/"):
        _require_left(world, host, before[host] - 1, before.total())


def drain(world: World, position: str) -> None:
    """Drain a member's host, then allow members on it again."""
    host, size = _machine(world, position).name, len(world.members)
    path = f"/hosts/{host}/"
    if world.expect(world.request("POST", f"{path}drain/", {})):
        _require_left(world, host, 0, size)
    world.rest.run("PATCH", path, {"is_drained": False}).require_success()


def minority_positions(world: World) -> list[int]:
    """Return the positions of the members whose machine the quorum can do without."""
    counts, hosts = _count_by_host(world), world.member_hosts.values()
    return [n for n, host in enumerate(hosts, 1) if 2 * counts[host] < len(hosts)]


def _machine(world: World, position: str) -> Machine:
    return world.host.machines.named(world.member_hosts[world.member(position)])


def _mark_away(world: World, position: str) -> Machine:
    machine = _machine(world, position)
    hosts = world.member_hosts
    world.down = {member: AWAY for member in hosts if hosts[member] == machine.name}
    return machine


def _count_by_host(world: World) -> Counter[str]:
    return Counter(world.member_hosts.values())


def _require_left(world: World, host: str, count: int, size: int) -> None:
    world.refresh()
    if (_count_by_host(world)[host], len(world.members)) != (count, size):
        raise GuaranteeError(
            5, f"it succeeded, but the members are {world.member_hosts}"
        )

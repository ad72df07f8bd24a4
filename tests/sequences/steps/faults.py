"""Faults of members. A frozen or lost member stays down during the following steps."""

from tests.sequences import interruptions
from tests.sequences.backdating import REPAIRS, backdate
from tests.sequences.world import World


def kill(world: World, position: str) -> None:
    """Kill a member. The panel must restart it, since the next check reads them all."""
    backdate(world.rest.panel, REPAIRS, hours=1)
    world.host.kill(world.instance(world.member(position)))


def reboot(world: World, _: str) -> None:
    interruptions.reboot(world)


def freeze(world: World, position: str) -> None:
    member = world.member(position)
    world.down[member] = "frozen"
    world.host.freeze(world.instance(member))


def lose(world: World, position: str) -> None:
    member = world.member(position)
    world.down[member] = "lost"
    world.host.destroy(world.instance(member))


def heal(world: World, _: str) -> None:
    """Thaw, start or replace the member that is down."""
    ((member, fault),) = world.down.items()
    if fault == "frozen":
        world.host.thaw(world.instance(member))
    else:
        world.change(f"members/{member}/{'replace' if fault == 'lost' else 'start'}/")
    world.down = {}

"""Faults of members. A frozen or lost member stays down during the following steps."""

from tests.incidents.real_follower import RealFollower
from tests.incidents.table import Cure
from tests.sequences import interruptions
from tests.sequences.backdating import REPAIRS, backdate
from tests.sequences.failures import SequenceError
from tests.sequences.steps import machines
from tests.sequences.world import AWAY, World


def kill(world: World, position: str) -> None:
    """Kill a member. The panel must restart it, since the next check reads them all."""
    backdate(world.rest.panel, REPAIRS, hours=1)
    world.host.kill(world.instance(world.member(position)))


def reboot(world: World, _: str) -> None:
    interruptions.reboot(world)


def power_loss(world: World, _: str) -> None:
    interruptions.power_loss(world)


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


def follow_advice(world: World, _: str) -> None:
    """Do only what the panel recommends, until it calls the cluster healthy."""
    if AWAY in world.down.values():
        machines.reconnect(world, "")
    is_intact = "lost" not in world.down.values()
    cure = RealFollower(world.rest, world.name).follow()
    if cure > (Cure.SPACE if is_intact else Cure.REPLACE):
        raise SequenceError(f"the advice for {world.down} was too drastic: {cure.name}")
    world.down, world.is_stopped = {}, False

"""Steps that change the cluster through a rollout."""

import yaml

from tests.sequences.failures import GuaranteeError, SequenceError
from tests.sequences.rest import OPERATION_SECONDS
from tests.sequences.steps.members import adjacent_release
from tests.sequences.world import World
from tests.up.panels import until

# For one or two members
ACCEPT = "breaks_quorum"


def apply(world: World, _: str) -> None:
    """The export has no difference; with another option, it has none afterwards."""
    text = world.rest.manage("export_cluster", world.name, "--format=definition")
    file = yaml.safe_load(text)
    _require_unchanged(world, file)
    (definition,) = file["clusters"]
    definition["options"]["snapshot_count"] = 1000 + world.number
    definition["maintenance_window"] = {"start": "00:00", "end": "00:00"}
    _roll_out(world, f"/apply/?in_window=true&accept={ACCEPT}", file)
    _require_unchanged(world, file)


def rollout(world: World, _: str) -> None:
    version, before = adjacent_release(world, +1), world.acknowledged()
    body = {"clusters": [world.name], "version": version, "accept": [ACCEPT]}
    _roll_out(world, "/upgrades/", body)
    world.require_snapshot(before)
    world.refresh()
    if world.version != version:
        raise GuaranteeError(5, f"it succeeded, but the version is {world.version}")


def _roll_out(world: World, path: str, body: object) -> None:
    # It is refused until a health check has seen the result of the previous step.
    _, plan = until(
        lambda: world.rest.ask("POST", path, body),
        holds=lambda reply: reply[0] == 202,
        max_interval=1.0,
    )
    done = until(
        lambda: world.rest.get(f"/rollouts/{plan['rollout']}/"),
        OPERATION_SECONDS,
        holds=lambda found: found["is_over"],
    )
    if done["state"] != "succeeded":
        raise SequenceError(done["message"])


def _require_unchanged(world: World, file: object) -> None:
    _, plan = world.rest.ask("POST", "/apply/?dry_run=true", file)
    if plan.get("unchanged") != 1:
        raise GuaranteeError(5, f"the cluster differs from its file: {plan}")

"""A step that uses the cluster as an external one, under a second name."""

from typing import Any

from tests.sequences.etcd import PASSWORD, USER
from tests.sequences.failures import GuaranteeError, summarize_keys
from tests.sequences.key_model import missing
from tests.sequences.world import World
from tests.up.panels import until


def connect(world: World, _: str) -> None:
    """Connect, compare the first verified snapshot, defragment, freeze, disconnect."""
    name, before, rest = next(world.names), world.acknowledged(), world.rest
    body = {"name": name, "accept": ["unencrypted_destination"], **_settings(world)}
    world.expect(world.request("POST", "/external-clusters/", body))
    path = f"/clusters/{name}/"
    row, *_ = until(
        lambda: [r for r in rest.get(f"{path}snapshots/")["results"] if r["proven_at"]],
        300,
        lambda: f"no verified snapshot: {rest.get(path)['operations']}",
        max_interval=1.0,
    )
    if lost := missing(before, world.snapshots.read(row).keys):
        what = f"the first snapshot lacks writes: {summarize_keys(lost)}"
        raise GuaranteeError(5, what)
    rest.run("PUT", f"{path}maintenance/", {"allowed": True}).require_success()
    risk = {"accept": ["unsafe_defragmentation"]}  # of older releases
    rest.run("POST", f"{path}defragment/", risk).require_success()
    _check_next_step(world, path)
    rest.run("DELETE", f"{path}?confirm={name}").require_success()


def _check_next_step(world: World, path: str) -> None:
    """Expect the repair commands for as long as a member is frozen."""
    instance, get = world.instance(world.member("1")), world.rest.get

    def offer() -> str | None:
        return (get(path)["next_act"] or {}).get("offer")

    world.host.freeze(instance)
    try:
        until(lambda: offer() == "repair_commands")
        until(lambda: get(f"{path}repair-commands/")["steps"])
    finally:
        world.host.thaw(instance)
    until(lambda: offer() != "repair_commands")


def _settings(world: World) -> dict[str, Any]:
    settings: dict[str, Any] = {"endpoints": list(world.members.values())}
    if world.files:
        trust = world.files.trust
        settings |= {"ca": trust.roots, "certificate": trust.cert, "key": trust.key}
    if world.has_authentication:
        settings |= {"user": USER, "password": PASSWORD}
    return settings

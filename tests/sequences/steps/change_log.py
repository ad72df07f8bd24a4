"""Steps with continuous backup on: a wrong clock, and data that only the log has."""

import sys
from itertools import pairwise
from typing import Any

from tests.sequences.checks import check_keys
from tests.sequences.etcd import Connection, Contents, call
from tests.sequences.failures import GuaranteeError, SequenceError
from tests.sequences.key_model import Keys
from tests.sequences.steps.backups import snapshot
from tests.sequences.steps.restores import confirm, switch_model
from tests.sequences.world import World
from tests.up.panels import until

CLOCK_FILE = "clock-offset"


def _window(world: World) -> Any:
    return world.rest.get(world.path("restore-window/"))


def record(world: World, _: str) -> None:
    """Turn on continuous backup, until `stop_recording` or a delete."""
    _set_schedule(world, {"continuous": True, "hours": 1})
    await_recorded(world)


def stop_recording(world: World, _: str) -> None:
    """Turn it off, and take a snapshot: the model cannot replay the log's deletes."""
    path, body = world.path("snapshots/schedule/"), {"continuous": False}
    world.rest.run("PATCH", path, body).require_code("less_protection")
    # The window is shortened only if a step has made the log older.
    _set_schedule(world, {**body, "accept": ["less_protection", "window_shortened"]})
    snapshot(world, "")


def _set_schedule(world: World, body: dict[str, Any]) -> None:
    status, answer = world.rest.ask("PATCH", world.path("snapshots/schedule/"), body)
    if status >= 400:
        raise SequenceError(f"continuous backup is refused: {answer}")


def await_recorded(world: World) -> int:
    """Return the current revision, once it can be restored from the log."""
    revision = world.read().revision

    def is_recorded() -> bool:
        # An earlier range may have higher revisions, of data that was replaced.
        newest = _window(world)["ranges"][-1:]
        return any(one["last_revision"] >= revision for one in newest)

    until(is_recorded, 300, explain=lambda: _window(world))
    world.await_idle()
    return revision


def step_clock(world: World, seconds: str) -> None:
    """Move the panel's clock until it has recorded a write, and then correct it."""
    for previous, offset in pairwise((0, int(seconds), 0)):
        # A step forward ends the recorder's lease, so a new recorder may take over. It
        # has not seen the step, and reports changes with unknown times instead.
        reasons = {"clock", "untimed"} if offset > previous else {"clock"}
        known = len(_window(world)["gaps"])
        with (world.folder / CLOCK_FILE).open("r+b") as file:
            file.write(offset.to_bytes(8, sys.byteorder, signed=True))
        _await_gap(world, known, reasons)
        await_recorded(world)


def _await_gap(world: World, known: int, reasons: set[str]) -> None:
    """Wait for a gap with one of the reasons, after the first `known` gaps."""

    def has_gap(window: Any) -> bool:
        return any(gap["reason"] in reasons for gap in window["gaps"][known:])

    until(lambda: _window(world), holds=has_gap)


def restore_revision(world: World, _: str) -> None:
    """Restore a recorded revision in place, in one request."""
    then = record_revision(world)
    before = world.acknowledged()
    body = {"revision": then.revision, "in_place": True}
    world.expect(confirm(world, world.path("restore/"), body))
    follow_revision(world, then, before, body)


def record_revision(world: World) -> Contents:
    """Return the data of a revision that the log has, and no snapshot."""
    await_recorded(world)  # a new log needs its base snapshot first
    with world.writer.paused:
        world.write(1)
        then = call(world.endpoints()[0], Connection.read)
        world.write(3)
        await_recorded(world)
    return then


def follow_revision(
    world: World, then: Contents, before: Keys, body: dict[str, Any]
) -> None:
    """Check the restore of a revision that has succeeded, and update the model."""
    switch_model(world, then, "", may_go_down="raise_revision" in body)
    world.note_restore(then.cluster_id)
    rows = world.snapshots.new_rows()
    saved, *_ = (row for row in rows if row["reason"] == "before_restore")
    if not before.items() <= world.snapshots.read(saved).keys.items():
        raise GuaranteeError(1, "the snapshot before the restore lacks writes")
    world.undo = None


def recover_stale(world: World, _: str) -> None:
    """Recover from a survivor that stopped long before the others lost their data."""
    *lost, stale = world.members
    world.rest.run("POST", world.path(f"members/{stale}/stop/"), {}).require_success()
    world.down[stale] = "stopped"
    with world.writer.paused:
        world.write(20)
        check_keys(world)
        await_recorded(world)
        for member in lost:
            world.host.destroy(world.instance(member))
    world.down, keys = {}, world.acknowledged()
    world.expect(confirm(world, world.path("recover/"), {}))
    world.note_recovery()
    world.begin_branch("", keys)

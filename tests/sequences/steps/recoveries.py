"""Steps that lose the quorum in different ways and then recover."""

from typing import Any

from tests.sequences.checks import check_keys
from tests.sequences.choices import find_newest_row, read_newest
from tests.sequences.etcd import Contents
from tests.sequences.failures import GuaranteeError, summarize_keys
from tests.sequences.key_model import missing
from tests.sequences.snapshots import Snapshot, minor_version
from tests.sequences.steps.backups import snapshot
from tests.sequences.steps.change_log import await_recorded
from tests.sequences.steps.restores import (
    confirm,
    delete_live_snapshots,
    restore_warnings,
    switch_model,
)
from tests.sequences.steps.space import BLOCKED, analyze
from tests.sequences.world import World

# More than the 512 unacknowledged messages that a leader sends to a follower.
LAG_WRITES = 700


def recover(world: World, survivor: str) -> None:
    """Destroy all members but one, which is `running` or `killed`, then recover."""
    *lost, last = world.members
    with world.writer.paused:
        check_keys(world)  # so the survivor has every acknowledged write
        _destroy(world, lost)
        if survivor == "killed":
            world.host.kill(world.instance(last))
    _recover_all_writes(world, [])


def recover_lagging(world: World, _: str) -> None:
    """Recover while the reachable survivor lags and the up-to-date one is frozen."""
    lagging, advanced, *lost = world.members
    world.down[lagging] = "frozen"
    world.host.freeze(world.instance(lagging))
    with world.writer.paused:
        world.write(LAG_WRITES)
        check_keys(world)
        world.host.freeze(world.instance(advanced))
        _destroy(world, lost)
        world.host.thaw(world.instance(lagging))
    world.down = {}
    _recover_all_writes(world, ["can_return"])


def recover_returning(world: World, when: str) -> None:
    """Recover while a frozen majority returns `early` or `late`.

    The recovery may then abort; no write may be lost either way.
    """
    frozen = list(world.members)[1:]
    for member in frozen:
        world.host.freeze(world.instance(member))

    def thaw(operation: Any) -> None:
        states = {step["kind"]: step["state"] for step in operation["steps"]}
        is_checked = states.get("prepare_restore", "succeeded") == "succeeded"
        while frozen and states and (when == "early" or is_checked):
            world.host.thaw(world.instance(frozen.pop()))

    body = {"accept": ["can_return"]}
    outcome = confirm(world, world.path("recover/"), body, on_progress=thaw)
    if world.expect(outcome, may_fail=() if frozen else ["has_quorum"]):
        world.note_recovery()
        _continue_from(world, world.require_snapshot(world.known_keys.verified))


def recover_outdated(world: World, how: str) -> None:
    """Recover while only a `snapshot`, or that of an `analysis`, has all writes."""
    *lost, outdated = world.members
    path = world.path(f"members/{outdated}/stop/")
    world.rest.run("POST", path, {}).require_success()
    world.down[outdated] = "stopped"
    with world.writer.paused:
        world.write(20)
        (analyze if how == "analysis" else snapshot)(world, "")
        check_keys(world)
        _destroy(world, lost)
    world.down, (_, origin) = {}, read_newest(world)
    keys = world.acknowledged()
    _recover(world, {"accept": []})
    world.begin_branch(origin, keys)


def recover_from_snapshot(world: World, _: str) -> None:
    """Destroy every member's volume, then recover the newest stored data."""
    world.await_idle()  # a snapshot in progress would become the newest
    with world.writer.paused:
        check_keys(world)
        if recorded := world.is_recording() and world.read():
            await_recorded(world)
        _destroy(world, list(world.members))
    _recover_stored(world, recorded or None)


def recover_from_origin(world: World, _: str) -> None:
    """Do the same as if the snapshot after the last restore or cut-over had failed."""
    world.await_idle()
    _destroy(world, list(world.members))
    delete_live_snapshots(world)
    _recover_stored(world)


def has_readable_snapshot(world: World) -> bool:
    """Return whether the live data is stored, and the cluster's release can read it."""
    row, version = find_newest_row(world), minor_version(world.version)
    return row is not None and minor_version(row["etcd_version"]) <= version


def _recover_stored(world: World, recorded: Contents | None = None) -> None:
    newest, origin = read_newest(world)
    contents = recorded or newest.contents
    body = {"accept": ["from_snapshot", *restore_warnings(world, newest.row, contents)]}
    has_access = world.files or world.rest.get(world.path("login/"))["user"]
    if has_access and not contents.has_authentication:
        # With no member to query, the panel may assume that authentication is on.
        body["accept"] = sorted({*body["accept"], "disables_authentication"})
    world.is_full = "exceeds_quota" in body["accept"]
    _recover(world, body)
    switch_model(world, contents, origin, may_go_down="raise_revision" in body)
    if lost := missing(contents.keys, world.read().keys):
        what = f"the recovery lacks stored writes: {summarize_keys(lost)}"
        raise GuaranteeError(9, what)


def _destroy(world: World, members: list[str]) -> None:
    for member in members:
        world.host.destroy(world.instance(member))


def _recover(world: World, body: dict[str, Any]) -> None:
    outcome = confirm(world, world.path("recover/"), body)
    if (outcome.state, outcome.code) == ("refused", "has_quorum"):
        raise GuaranteeError(5, f"the quorum is gone, but the recovery is {outcome}")
    world.expect(outcome, BLOCKED if world.is_full else ())
    world.note_recovery()


def _recover_all_writes(world: World, accept: list[str]) -> None:
    """Recover without changing the model: a survivor has every acknowledged write."""
    before = world.acknowledged()
    _recover(world, {"accept": accept})
    _continue_from(world, world.require_snapshot(before))


def _continue_from(world: World, origin: Snapshot) -> None:
    world.begin_branch(origin.row["id"], origin.contents.keys)

"""Invariants that are checked after every step."""

from typing import Any

from tests.sequences.etcd import WRITES, Connection, call, is_refused
from tests.sequences.failures import GuaranteeError, SequenceError, summarize_keys
from tests.sequences.steps.stop_start import check_stopped
from tests.sequences.world import World
from tests.up.panels import until


def check(world: World, *, promises_writes: bool = False) -> None:
    world.refresh()
    if world.is_stopped:
        check_stopped(world)
        world.snapshots.check()
        return
    with world.writer.paused:
        _check_writes(world, is_promised=promises_writes and world.outcome.succeeded)
        check_keys(world)
        _check_watch(world)
    _check_members(world)
    _check_late_writes(world)
    world.snapshots.check()


def check_at_end(world: World) -> None:
    """Raise the violations that were deferred so that the sequence could finish."""
    if world.deferred:
        raise world.deferred[0]
    world.snapshots.check_labels()


def check_keys(world: World) -> None:
    """Check the keys on every member that should serve. The caller pauses the
    writer.
    """
    for member, endpoint in world.serving().items():
        found = call(endpoint, Connection.read)
        world.known_keys.check(member, found.keys, found.revision)
        if found.cluster_id != world.branch.cluster_id:
            raise SequenceError(f"{member} has another cluster ID, without a restore")
        world.branch.written |= found.keys
        if found.has_authentication != world.has_authentication:
            state = "on" if found.has_authentication else "off"
            raise SequenceError(f"authentication is unexpectedly {state} on {member}")


def _check_writes(world: World, *, is_promised: bool) -> None:
    writer = world.writer
    until(
        lambda: writer.work() or writer.is_out_of_space,
        explain=lambda: f"the cluster accepts no writes: {writer.error}",
    )
    if writer.is_out_of_space and is_promised:
        raise GuaranteeError(5, f"it succeeded, but writes fail: {writer.error}")
    if writer.is_out_of_space and not world.is_full:
        raise SequenceError(f"no step filled the database, but: {writer.error}")
    world.is_full = writer.is_out_of_space


def _check_watch(world: World) -> None:
    watcher = world.watcher

    def differing() -> set[str]:
        found = call(world.endpoints()[0], lambda etcd: etcd.read(WRITES))
        return {key for key, _ in found.keys.items() ^ watcher.cache.copy().items()}

    def describe() -> str:
        what = f"a watch at revision {watcher.revision} missed events without an error"
        return str(GuaranteeError(2, f"{what}: {summarize_keys(differing())}"))

    until(lambda: not differing(), explain=describe)


def _check_late_writes(world: World) -> None:
    """Require that the panel lists every late write which the cluster lacks."""
    if (migration := world.migration) is None:
        return
    path = world.path("migration/")
    view = world.rest.get(path)
    if bool(view["switched_at"]) != migration.is_switched:
        raise SequenceError(f"the migration has the wrong stage: {view}")
    if not migration.is_switched:
        return
    lacking = migration.find_lacking(world.read_values())

    def find_hidden(view: Any) -> set[str]:
        listed = (*view["late_writes"], *view["skipped_writes"])
        return lacking - {write["key"] for write in listed}

    def has_seen_all(view: Any) -> bool:
        is_reset = migration.is_source_reset
        return view["has_unlisted_writes"] if is_reset else not find_hidden(view)

    if hidden := find_hidden(view) & migration.listed:
        what = f"late writes count as copied, but the cluster lacks {sorted(hidden)}"
        raise SequenceError(f"{what}: {view}")
    if migration.source.is_connected:
        view = until(
            lambda: world.rest.get(path),
            explain=lambda: f"of {lacking}, the panel lists {world.rest.get(path)}",
            holds=has_seen_all,
        )
        migration.listed |= lacking - find_hidden(view)


def _check_members(world: World) -> None:
    listed = call(world.endpoints()[0], Connection.members)
    voters = sorted(member.name for member in listed if not member.isLearner)
    if voters != sorted(world.members) or len(listed) != len(voters):
        raise SequenceError(f"the panel lists {[*world.members]}, etcd {listed}")
    for member, endpoint in world.serving().items():
        version = call(endpoint, Connection.status).version
        if version != world.version:
            raise SequenceError(f"{member} runs {version}, not {world.version}")
        if world.refused and not is_refused(endpoint, world.refused):
            raise SequenceError(f"{member} accepts a certificate that it must refuse")

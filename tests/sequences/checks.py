"""Invariants that are checked after every step."""

from tests.sequences.etcd import WRITES, Connection, call, is_refused
from tests.sequences.failures import GuaranteeError, SequenceError, summarize_keys
from tests.sequences.world import World
from tests.up.panels import until


def check(world: World, *, promises_writes: bool = False) -> None:
    world.refresh()
    with world.writer.paused:
        _check_writes(world, is_promised=promises_writes and world.outcome.succeeded)
        check_keys(world)
        _check_watch(world)
    _check_members(world)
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
        world.cluster_id = found.cluster_id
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

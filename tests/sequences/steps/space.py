"""Steps that fill the database, analyze it and free it again."""

from clusters.etcd.compat import etcdrpc
from tests.sequences.checks import check_keys
from tests.sequences.etcd import WRITES, Connection, call, prefix_range
from tests.sequences.failures import SequenceError
from tests.sequences.rest import OPERATION_SECONDS
from tests.sequences.steps.members import downtime_consent
from tests.sequences.world import HEADROOM, MB, World
from tests.up.panels import until

BLOCKED = ("writes_blocked",)
CHECKSUM = 32  # the bytes that follow the database in a snapshot file


def fill(world: World, _: str) -> None:
    """Overwrite one key until its history exceeds the quota.

    Concurrent puts all pass etcd's quota check, so the database ends above the quota.
    Just below it, chance would decide whether the next small write fits.
    """
    put = etcdrpc.PutRequest(key=b"filler", value=bytes(MB // 16))

    def is_refused(etcd: Connection) -> bool:
        errors = []
        while not any(errors):
            puts = [etcd.kv.Put.future(put, **etcd.options) for _ in range(64)]
            errors = [future.exception() for future in puts]
        return any("space exceeded" in error.details() for error in errors if error)

    until(lambda: call(world.endpoints()[0], is_refused))
    until(lambda: not world.writer.work() and world.writer.is_out_of_space)
    world.is_full = True


def delete_keys(world: World, _: str) -> None:
    """Delete all of the writer's keys, simulating an application's mistake."""
    request = etcdrpc.DeleteRangeRequest(**prefix_range(WRITES))
    known_keys = world.known_keys
    with world.writer.paused:
        check_keys(world)
        call(world.endpoints()[0], lambda e: e.kv.DeleteRange(request, **e.options))
        keys = known_keys.verified.items()
        known_keys.verified = {
            key: at for key, at in keys if not key.startswith(WRITES)
        }


def analyze(world: World, _: str) -> None:
    """Analyze a new snapshot, whose rows must add up to the size of its file."""
    world.await_idle()
    status, asked = world.rest.ask("POST", world.path("analyses/"), {"snapshot": "new"})
    if status != 202:
        raise SequenceError(f"the analysis is refused: {asked}")
    path = world.path(f"analyses/{asked['id']}/")
    until(
        lambda: world.rest.get(path)["state"] in ("succeeded", "failed"),
        OPERATION_SECONDS,
    )
    found = world.rest.get(path)
    if not (found["snapshot"] and found["finding"]):
        raise SequenceError(f"the analysis has no history or no finding: {found}")
    file = world.rest.snapshots()[found["snapshot"]["id"]]
    rows = found["history"]
    total = sum(row["bytes"] for row in rows)
    if total != found["snapshot"]["size"] or not 0 <= file["size"] - total <= CHECKSUM:
        raise SequenceError(f"the history has {total} of {file['size']} bytes: {rows}")
    if any(row["bytes"] < row["current_bytes"] + row["old_bytes"] for row in rows):
        raise SequenceError(f"a row has fewer bytes than its revisions: {rows}")
    is_filled = world.is_full and call(world.endpoints()[0], _has_filler_history)
    if is_filled and max(rows, key=lambda r: r["old_bytes"])["prefix"] != "filler":
        raise SequenceError(f"the history does not name the key that filled it: {rows}")


def _has_filler_history(etcd: Connection) -> bool:
    """Return False if it was compacted, which leaves the database full."""
    last = etcd.kv.Range(etcdrpc.RangeRequest(key=b"filler"), **etcd.options).kvs[0]
    request = etcdrpc.RangeRequest(key=last.key, revision=last.mod_revision - 1)
    return not etcd.kv.Range.future(request, **etcd.options).exception()


def compact(world: World, _: str) -> None:
    world.change("compact/")


def defragment(world: World, _: str) -> None:
    world.change("defragment/", downtime_consent(world))


def free_space(world: World, _: str) -> None:
    world.change("free-space/", downtime_consent(world))


def fix_space(world: World, options: str) -> None:
    """Reclaim space after a safety snapshot, and raise or keep the quota."""
    body: dict[str, object] = {"keep_options": True}
    if options == "raise":
        raised = {"quota_backend_bytes": world.quota + HEADROOM}
        body = {"options": raised, **downtime_consent(world)}
    before = world.acknowledged()
    if world.change("fix-space/", body):
        world.require_snapshot(before)


def clear_alarms(world: World, _: str) -> None:
    world.change("clear-alarms/", may_fail=BLOCKED if world.is_full else ())


def quota(world: World, direction: str) -> None:
    """Raise the quota well above the database size, or free space and reset it."""
    if direction == "raise":
        sizes = [call(at, Connection.status).dbSize for at in world.endpoints()]
        wanted = max(world.quota, *sizes) + HEADROOM
    else:
        free_space(world, "")
        wanted = world.first_quota
    body = {"options": {"quota_backend_bytes": wanted}, **downtime_consent(world)}
    world.change("options/", body)

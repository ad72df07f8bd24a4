"""Steps that move an external etcd's data into the cluster, and disturb that."""

import os

from tests.sequences.checks import check_keys
from tests.sequences.choices import list_own, save_by_name
from tests.sequences.clients import Client
from tests.sequences.etcd import BULK, SOURCE, Values, call
from tests.sequences.failures import GuaranteeError, SequenceError
from tests.sequences.rest import Outcome
from tests.sequences.snapshots import Snapshot
from tests.sequences.source import Migration, Source
from tests.sequences.steps.authentication import auth
from tests.sequences.steps.restores import follow_restore
from tests.sequences.world import MB, MIXED, OFF, World
from tests.up.panels import until

FIRST_KEYS = 20
ON_TARGET = b"written on the target"


def is_connected(world: World) -> bool:
    return bool(world.source and world.source.is_connected)


def is_switched(world: World) -> bool:
    return bool(world.migration and world.migration.is_switched)


def has_unaccepted_reset(world: World) -> bool:
    return is_connected(world) and world.source.has_unaccepted_reset


def can_copy(world: World) -> bool:
    return is_switched(world) and not _find_copy_refusals(world)


def has_writes_to_copy(world: World) -> bool:
    if not can_copy(world):
        return False
    contested = {key for keys in world.migration.contested for key in keys}
    return bool(world.migration.find_lacking(world.read_values()) - contested)


def connect_source(world: World, kind: str) -> None:
    """Start a source, connect it and rehearse; or connect the last one `again`."""
    if kind != "again":
        _start_source(world, has_authentication=kind == "auth")
    source = world.source
    body = {"name": source.name, "accept": ["unencrypted_destination"]}
    world.expect(world.request("POST", "/external-clusters/", body | source.etcd.body))
    source.is_connected = True
    until(lambda: world.rest.get(_path(world, "snapshots/"))["results"], 300)
    if kind != "again":
        rehearse(world, "")


def rehearse(world: World, _: str) -> None:
    outcome = _request(world, "rehearsal/", {})
    if world.source.has_unaccepted_reset:
        outcome.require_code("source_reset")
        return
    outcome.require_success()
    found = world.rest.get(world.path("migration/"))["rehearsal"]
    contents = world.source.read()
    if (found["revision"], found["keys"]) != (contents.revision, len(contents.keys)):
        raise GuaranteeError(5, f"the rehearsal differs from the source: {found}")


def cut_over(world: World, how: str) -> None:
    """Cut over. It must be refused after a reset, and while the source is `busy`."""
    source = world.source
    if source.has_unaccepted_reset:
        _request_cut_over(world).require_code("source_reset")
        return
    if how == "busy":
        with _SourceWriter(world).running():
            outcome = _request_cut_over(world)
        if world.expect(outcome, may_fail=["source_changing"]):
            raise GuaranteeError(5, "the source was cut over while a client wrote")
        _note_late(world, _written_by_step(world))
        return
    contents, outcome = source.read(), _request_cut_over(world)
    rows = list_own(world, source.name)
    row = next(r for r in rows if r["manifest"]["operation"].endswith("/copy_source"))
    copy = Snapshot(row, contents, is_manual=False, was_full=False)
    if not follow_restore(world, outcome, copy):
        return
    world.migration = Migration(source, was_cut_over=True, is_switched=True)
    world.migration.cluster_ids.add(world.branch.cluster_id)
    world.is_cut_over_undone = False
    if world.read_values() != source.read_values():
        raise GuaranteeError(5, "the target's values differ from the source's")
    again = world.rest.run("POST", _path(world, "migration/cut-over/"), _confirm(world))
    again.require_code("migration_finished")


def write_source(world: World, how: str) -> None:
    """Put two keys at once, edit one and delete one; in a `conflict`, the target too.

    After a cut-over, these are late writes.
    """
    value, (first, second) = f"of step {world.number}".encode(), _new_keys(world, 2)
    transactions: list[Values] = [{first: value, second: value}]
    if how == "conflict":
        _write_target(world, first)
        world.migration.contested.append((first, second))
    else:
        taken = world.migration.contested if world.migration else ()
        old = sorted(set(world.source.read_values()).difference(*taken))
        transactions += [{old[-1]: value}, {old[0]: None}]
    world.source.write(*transactions)
    for values in transactions:
        _note_late(world, values)


def copy_late_writes(world: World, _: str) -> None:
    """Preview and copy. Each transaction is copied, unless the target has its key."""
    path, before = world.path("migration/late-writes/"), world.read_values()
    if refusals := _find_copy_refusals(world):
        _require_copy_refused(world, *refusals)
        return
    world.request("GET", path).require_success()
    body = {"revision": world.outcome.answer["revision"]}
    outcome = world.request("POST", path, body)
    if world.rest.get(world.path("migration/"))["skipped_writes"]:
        outcome.require_code("keys_skipped")
    else:
        outcome.require_success()
    found, late = world.read_values(), dict(world.migration.late)
    for first, second in world.migration.contested:
        # A skipped transaction may stay so after the target has lost its own write.
        if before.get(first) == ON_TARGET or found.get(first) != late[first]:
            del late[first], late[second]
    wanted = {key: value for key, value in (before | late).items() if value}
    if differing := sorted({key for key, _ in found.items() ^ wanted.items()}):
        report = world.outcome.answer
        raise GuaranteeError(5, f"after the copy, {differing} are wrong: {report}")
    if still_open := world.rest.get(world.path("migration/"))["late_writes"]:
        raise SequenceError(f"copied or skipped, but still to be copied: {still_open}")
    _adopt_source_keys(world)


def reset_source(world: World, _: str) -> None:
    """Restart the source empty, and then write it beyond its old revision.

    Its data must be refused both before a health check has seen that, and afterwards.
    """
    source, rest = world.source, world.rest
    rest.await_check(source.name)
    revision, old = source.read().revision, source.read_values()
    source.restart_empty()
    source.has_unaccepted_reset = True
    if world.migration and world.migration.source is source:
        world.migration.is_source_reset = world.migration.was_cut_over
    _require_source_refused(world)
    until(lambda: rest.get(_path(world))["went_back"])
    keys = [*_new_keys(world, revision), max(old)]
    source.write(*({key: b"factory default"} for key in keys))
    _require_source_refused(world)
    rest.run("POST", _path(world, "snapshots/")).require_success()
    source.snapshot_after_reset = list_own(world, source.name)[0]["id"]
    restore = ("restore-cluster", source.name, "--as", "never", "--dry-run")
    rest.run_command(*restore).require_code("several_histories")


def accept_reset(world: World, _: str) -> None:
    """Accept the source's present data, which its name then selects."""
    source = world.source
    world.expect(world.request("POST", _path(world, "accept-id/"), {}))
    source.has_unaccepted_reset = False
    named = {row["id"] for row in save_by_name(world, source.name)}
    ids = [row["id"] for row in list_own(world, source.name)]
    if named.isdisjoint(ids[: ids.index(source.snapshot_after_reset) + 1]):
        raise SequenceError("the source's name selects data from before its reset")


def disconnect_source(world: World, _: str) -> None:
    source, migration = world.source, world.migration
    path = _path(world, f"?confirm={source.name}")
    outcome = world.request("DELETE", path)
    if accept := ",".join(_require_warning(world, outcome)):
        outcome = world.request("DELETE", f"{path}&accept={accept}")
    world.expect(outcome)
    source.is_connected = source.has_unaccepted_reset = False
    if migration and not migration.is_switched:
        # Nothing reads the source while its cut-over is undone.
        migration.is_source_reset = False
        migration.late = {key: migration.late[key] for key in migration.listed}


def end_migration(world: World, _: str) -> None:
    command = ("end-migration", world.name)
    world.outcome = world.rest.run_command(*command)
    if flags := [f"--accept={code}" for code in _require_warning(world, world.outcome)]:
        world.outcome = world.rest.run_command(*command, *flags)
    world.outcome.require_success()
    world.migration = None


class _SourceWriter(Client):
    """A client that nobody has stopped for the cut-over."""

    def __init__(self, world: World) -> None:
        super().__init__(lambda: [world.source.endpoint])
        self._source, (self._key,) = world.source, _new_keys(world, 1)

    def work(self) -> None:
        self._source.write({self._key: b"busy"})


def _start_source(world: World, *, has_authentication: bool) -> None:
    world.stop_source()
    name, tls = next(world.names), bool(world.files)
    world.source = Source(
        name, world.folder, tls=tls, has_authentication=has_authentication
    )
    world.source.write(*({key: b"first"} for key in _new_keys(world, FIRST_KEYS)))
    for number in range(4 * world.megabytes):
        world.source.write({f"{BULK}source/{number}": os.urandom(MB // 4)})


def _path(world: World, rest: str = "") -> str:
    return f"/clusters/{world.source.name}/{rest}"


def _new_keys(world: World, count: int) -> list[str]:
    return [f"{SOURCE}{world.number:04}/{number:04}" for number in range(count)]


def _written_by_step(world: World) -> Values:
    values, prefix = world.source.read_values(), f"{SOURCE}{world.number:04}/"
    return {key: values[key] for key in values if key.startswith(prefix)}


def _note_late(world: World, values: Values) -> None:
    """Writes while the cut-over is undone count too: a redo makes them late."""
    migration = world.migration
    if migration and migration.was_cut_over and not migration.is_source_reset:
        migration.late |= values
        migration.listed -= values.keys()


def _request(world: World, action: str, body: dict[str, object]) -> Outcome:
    source = world.source
    has_tls = world.tls not in (OFF, MIXED)
    if source.has_authentication and world.has_authentication and not has_tls:
        auth(world, "off")  # as the guide says: the panel keeps only one password
    path = _path(world, f"migration/{action}")
    outcome = world.request("POST", path, {"to": world.name, **body})
    is_known = world.migration and world.migration.source is source
    if outcome.state != "refused" and not is_known:
        world.migration = Migration(source)
    return outcome


def _confirm(world: World) -> dict[str, object]:
    # A source that was just reset is empty, and must be refused for its reset.
    accept = ["target_has_keys", "disables_authentication", "empties_cluster"]
    return {"to": world.name, "confirm": world.name, "accept": accept}


def _request_cut_over(world: World) -> Outcome:
    return _request(world, "cut-over/", _confirm(world))


def _find_copy_refusals(world: World) -> list[str]:
    migration = world.migration
    applies = {
        "history_replaced": migration.is_target_restored or migration.is_source_reset,
        "source_disconnected": not migration.source.is_connected,
    }
    return [code for code in applies if applies[code]]


def _require_copy_refused(world: World, *codes: str) -> None:
    """The check after the step also finds every key that was copied nevertheless."""
    path = world.path("migration/late-writes/")
    body = {"revision": world.source.read().revision}
    world.rest.run("GET", path).require_code(*codes)
    world.request("POST", path, body).require_code(*codes)


def _require_source_refused(world: World) -> None:
    if is_switched(world):
        _require_copy_refused(world, "history_replaced")
    else:
        _request_cut_over(world).require_code("source_reset")


def _require_warning(world: World, outcome: Outcome) -> tuple[str, ...]:
    """Return the codes to accept; it must be refused if the target lacks writes."""
    lacking = is_switched(world) and world.migration.find_lacking(world.read_values())
    if lacking and "late_writes_uncopied" not in outcome.warnings:
        raise SequenceError(f"no warning that the target lacks {sorted(lacking)}")
    return outcome.warnings


def _write_target(world: World, key: str) -> None:
    call(world.endpoints()[0], lambda etcd: etcd.put(key, ON_TARGET))
    _adopt_source_keys(world)


def _adopt_source_keys(world: World) -> None:
    """Tell the model the revisions of keys whose values the step has checked."""
    known_keys = world.known_keys
    with world.writer.paused:
        found = call(world.endpoints()[0], lambda etcd: etcd.read(SOURCE)).keys
        others = known_keys.verified.items()
        known_keys.verified = found | {
            key: at for key, at in others if not key.startswith(SOURCE)
        }
        check_keys(world)

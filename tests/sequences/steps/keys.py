"""Steps that edit, delete, import, rename and restore keys through the panel."""

from typing import Any
from urllib.parse import urlencode

from clusters.etcd.compat import etcdrpc
from tests.sequences.etcd import Connection, call, prefix_range
from tests.sequences.failures import GuaranteeError, SequenceError
from tests.sequences.notation import Step
from tests.sequences.steps.backups import snapshot
from tests.sequences.steps.change_log import await_recorded
from tests.sequences.world import World
from tests.up.panels import until


def edit_key(world: World, _: str) -> None:
    """Create and edit a key; an edit that is based on the old value must fail."""
    prefix = _prefix(world)
    created = _put(world, f"{prefix}a", "1", 0)
    _put(world, f"{prefix}a", "2", created)
    body = {"value": "3", "mod_revision": created}
    status, _answer = world.rest.ask("PUT", _value_path(world, f"{prefix}a"), body)
    if status != 409:
        raise GuaranteeError(1, f"an outdated edit was answered with {status}")
    _require_values(world, prefix, {"a": "2"})


def delete_prefix(world: World, _: str) -> None:
    prefix = _prefix(world)
    for name in ("a/1", "a/2", "b"):
        _put(world, prefix + name, "1", 0)
    _delete(world, f"{prefix}a/")
    _require_values(world, prefix, {"b": "1"})


def undo_delete(world: World, _: str) -> None:
    """Undo a delete as its answer says; a later one under that prefix must stand."""
    prefix = _prefix(world)
    for name in ("a/1", "a/2"):
        _put(world, prefix + name, "old", 0)
    undo = _delete(world, prefix)["undo"]
    _put(world, f"{prefix}b", "new", 0)
    _delete(world, f"{prefix}b")
    world.change("keys/undo-delete/", undo["body"])
    _require_values(world, prefix, {"a/1": "old", "a/2": "old"})


def rename_keys(world: World, _: str) -> None:
    """Find keys by value and rename them; a target written since must be kept."""
    prefix = _prefix(world)
    for name in "abc":
        _put(world, f"{prefix}old/{name}", f"value-{name}", 0)
    wanted = {"prefix": prefix, "value": "E-b"}
    found = _send(world, "POST", world.path("keys/search/"), wanted)["results"]
    if [each["key"] for each in found] != [f"{prefix}old/b"]:
        raise SequenceError(f"the search found {found}")
    body = {"prefix": f"{prefix}old/", "new_prefix": f"{prefix}new/", "rename": True}
    seen = _send(world, "POST", world.path("keys/copy/?dry_run=true"), body)["revision"]
    _put(world, f"{prefix}new/b", "theirs", 0)
    _write_all_but_one(world, "keys/copy/", {**body, "revision": seen})
    kept = {"old/b": "value-b", "new/b": "theirs"}
    _require_values(world, prefix, {"new/a": "value-a", "new/c": "value-c", **kept})


def import_keys(world: World, _: str) -> None:
    """Import a map of keys; one that was written since the preview must be kept."""
    prefix, path = _prefix(world), world.path("keys/import/")
    values = {"a": "#ff0000", "b": "null", "c": "上海"}
    file = {prefix + name: value for name, value in values.items()}
    seen = _send(world, "POST", f"{path}?dry_run=true", file)["revision"]
    _put(world, f"{prefix}b", "theirs", 0)
    _write_all_but_one(world, f"keys/import/?revision={seen}", file)
    _require_values(world, prefix, values | {"b": "theirs"})


def restore_keys(world: World, _: str) -> None:
    """Restore a deleted prefix; a key written after the comparison must be kept."""
    prefix = _prefix(world)
    for name in "abc":
        _put(world, prefix + name, "old", 0)
    step, world.step = world.step, Step("snapshot")  # only the restore is interrupted
    snapshot(world, "")
    world.step = step
    path = f"snapshots/{world.snapshots.by_step[world.number].row['id']}/"
    _delete(world, prefix)
    compared = world.rest.get(world.path(f"{path}comparison/?prefix={prefix}"))
    _put(world, f"{prefix}b", "new", 0)
    body = {name: compared[name] for name in ("revision", "cluster_id")}
    body |= {"prefix": prefix, "changed": True}
    _write_all_but_one(world, f"{path}restore-keys/", body)
    _require_values(world, prefix, {"a": "old", "b": "new", "c": "old"})


def _write_all_but_one(world: World, action: str, body: dict[str, Any]) -> None:
    """Request a write that must skip a key, and so must not end as a success."""
    world.request("POST", world.path(action), body).require_code("keys_skipped")


def roll_forward(world: World, _: str) -> None:
    """Do as `rewind`, with a snapshot that is written from the change log."""
    if world.is_recording():
        await_recorded(world)
        rewind(world, "log")
        return
    schedule, count = world.path("snapshots/schedule/"), len(_ranges(world))
    before = world.rest.get(schedule)["hours"]
    _send(world, "PATCH", schedule, {"continuous": True, "hours": before or 1})
    until(lambda: len(_ranges(world)) > count)
    world.await_idle()
    rewind(world, "log")
    # If an hour began meanwhile, retention now drops a scheduled snapshot.
    accept = ["snapshots_go", "less_protection", "window_shortened"]
    rule = {"continuous": False, "hours": before, "accept": accept}
    _send(world, "PATCH", schedule, rule)


def _ranges(world: World) -> list[Any]:
    return list(world.rest.get(world.path("restore-window/"))["ranges"])


def rewind(world: World, source: str) -> None:
    """Undo a delete from a point-in-time snapshot, which must equal that revision."""
    prefix = _prefix(world)
    _put(world, f"{prefix}a", "old", 0)
    then = call(world.endpoints()[0], Connection.read)
    _delete(world, prefix)
    if source == "log":
        until(lambda: _ranges(world)[-1]["last_revision"] > then.revision)
    world.change("snapshots/", {"revision": then.revision})
    (row,) = (r for r in world.snapshots.new_rows() if r["reason"] == "point_in_time")
    if source == "log" and "change log" not in row["agreement"]:
        raise SequenceError(f"the change log was not used: {row['agreement']}")
    found = world.snapshots.read(row)
    if (found.revision, found.keys) != (then.revision, then.keys):
        raise GuaranteeError(8, f"the snapshot differs from revision {then.revision}")
    path = f"snapshots/{row['id']}/"
    compared = world.rest.get(world.path(f"{path}comparison/?prefix={prefix}"))
    body = {name: compared[name] for name in ("revision", "cluster_id")}
    step, world.step = (
        world.step,
        Step("restore-keys"),
    )  # only the rewind is interrupted
    world.change(f"{path}restore-keys/", {"prefix": prefix, **body})
    world.step = step
    _require_values(world, prefix, {"a": "old"})


def _prefix(world: World) -> str:
    """Return a prefix of this step, outside the writer's keys."""
    return f"edits/{world.number}/"


def _value_path(world: World, key: str) -> str:
    return world.path(f"keys/value/?{urlencode({'key': key})}")


def _put(world: World, key: str, value: str, mod_revision: int) -> int:
    body = {"value": value, "mod_revision": mod_revision}
    return int(_send(world, "PUT", _value_path(world, key), body)["revision"])


def _delete(world: World, prefix: str) -> Any:
    counted = world.rest.get(world.path(f"keys/count/?prefix={prefix}"))
    query = {name: counted[name] for name in ("prefix", "count", "revision")}
    return _send(world, "DELETE", world.path(f"keys/?{urlencode(query)}"))


def _send(world: World, method: str, path: str, body: Any = None) -> Any:
    status, answer = world.rest.ask(method, path, body)
    if status >= 400:
        raise SequenceError(f"{method} {path} answered {status}: {answer}")
    return answer


def _require_values(world: World, prefix: str, expected: dict[str, str]) -> None:
    request = etcdrpc.RangeRequest(**prefix_range(prefix))
    answer = call(world.endpoints()[0], lambda e: e.kv.Range(request, **e.options))
    found = {kv.key.decode()[len(prefix) :]: kv.value.decode() for kv in answer.kvs}
    if found != expected:
        raise GuaranteeError(1, f"{prefix} has {found} instead of {expected}")

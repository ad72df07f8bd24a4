"""Checks of the data that the panel chooses: the newest (guarantee 9), and a name's."""

import hashlib
from dataclasses import replace
from datetime import datetime
from typing import Any

from tests.sequences.failures import GuaranteeError, SequenceError
from tests.sequences.snapshots import Snapshot
from tests.sequences.world import World

# Whether these apply to stored data depends on the earlier steps and on the background
# jobs. Every restore accepts them, and the model then checks the data that it gave.
DATA_WARNINGS = (
    *("after_key_drop", "newer_data", "newer_data_unreadable"),
    *("destination_not_listed", "other_history"),
)


def check_choices(world: World) -> None:
    """Check both, unless the same snapshots and log are stored as at the last check."""
    while (stored := _list_stored(world)) != world.branch.checked:
        try:
            _check_latest(world)
            find_named(world)
        except SequenceError:
            if stored == _list_stored(world):  # or a background job has interfered
                raise
        else:
            world.branch.checked = stored
            return


def find_named(world: World) -> Any:
    """Return the snapshot that the cluster's name selects, once the model allows it."""
    rows = list_own(world, world.name)
    problem = ""
    for chosen in save_by_name(world, world.name) or [None]:
        problem = world.branch.name_problem(
            rows, chosen, lambda row: world.snapshots.read(row).keys
        )
        if not problem:
            return chosen
    raise SequenceError(f"the name selects {problem}")


def save_by_name(world: World, name: str) -> list[Any]:
    """Return the snapshots whose file `save-snapshot NAME` writes; none if refused."""
    file = world.folder / "named.db"
    outcome = world.rest.run_command("save-snapshot", name, str(file))
    if outcome.has_code("no_such_snapshot"):
        return []
    outcome.require_success()
    with file.open("rb") as saved:
        checksum = hashlib.file_digest(saved, "sha256").hexdigest()
    file.unlink()
    if rows := [row for row in list_own(world, name) if row["sha256"] == checksum]:
        return rows
    raise SequenceError(f"the name {name} selects a snapshot of another cluster")


def read_newest_of_deleted(world: World) -> tuple[Snapshot, str]:
    """Like `read_newest`. The name must select the data that was last served."""
    body = {"name": "never", "accept": list_new_cluster_warnings(world)}
    outcome = world.rest.run("POST", world.path("restore/?dry_run=true"), body)
    outcome.require_success()
    preview, rows = outcome.answer, world.rest.snapshots()
    _require_newest(world, preview, rows, 0)
    return _read_until(world, rows[preview["source"]], preview["revision"])


def list_new_cluster_warnings(world: World) -> list[str]:
    """Return the warning codes that a restore as a new cluster may raise."""
    return ["size_even", *DATA_WARNINGS, *world.host.warnings]


def list_own(world: World, name: str) -> list[Any]:
    """Return the snapshots of a cluster that may have been deleted, newest first."""
    rows = world.rest.snapshots().values()
    return [row for row in rows if row["cluster"] == name and not row["uploaded"]]


def find_newest_row(world: World) -> Any:
    return world.branch.find_newest(world.rest.snapshots().values())


def read_newest(world: World) -> tuple[Snapshot, str]:
    """Return the newest stored data, with its snapshot's ID unless it needs the log.

    It assumes that no key was deleted between the snapshot and the log's end.
    """
    return _read_until(world, find_newest_row(world), _find_log_end(world))


def _read_until(world: World, row: Any, logged: int) -> tuple[Snapshot, str]:
    contents, origin = world.snapshots.read(row), row["id"]
    if logged > contents.revision:
        written = world.branch.written.items()
        later = {key: at for key, at in written if contents.revision < at <= logged}
        contents, origin = replace(contents, keys=contents.keys | later), ""
    return Snapshot(row, contents, is_manual=False, was_full=False), origin


def _find_log_end(world: World) -> int:
    """Return the last revision of the live branch that the change log has, or 0."""
    ranges = world.rest.get(world.path("restore-window/"))["ranges"]
    return max(
        (
            one["last_revision"]
            for one in ranges
            if datetime.fromisoformat(one["end"]).timestamp() > world.branch.began
        ),
        default=0,
    )


def _list_stored(world: World) -> object:
    return {row["id"] for row in list_own(world, world.name)}, _find_log_end(world)


def _check_latest(world: World) -> None:
    branch, logged = world.branch, _find_log_end(world)
    rows = world.rest.snapshots()
    if (newest := branch.find_newest(rows.values())) is None:
        if branch.stored_revision:
            raise GuaranteeError(9, "all snapshots of the live data are gone")
        return
    own = newest["revision"] if branch.has(newest) else 0
    if max(own, logged) < branch.stored_revision:
        what = f"the only snapshot with revision {branch.stored_revision} is gone"
        raise GuaranteeError(9, what)
    branch.stored_revision = max(branch.stored_revision, own)
    path = world.path("snapshots/?dry_run=true")
    status, found = world.rest.ask("POST", path, {"at": "latest"})
    if status != 200:
        raise GuaranteeError(9, f"`latest` is refused: {found}")
    _require_newest(world, found, rows, logged if own else 0)


def _require_newest(
    world: World, preview: Any, rows: dict[str, Any], logged: int
) -> None:
    branch = world.branch
    newest, source = branch.find_newest(rows.values()), rows.get(preview["source"])
    is_live = source and (branch.has(source) or source == newest)
    if not is_live or preview["revision"] < max(newest["revision"], logged):
        stored = f"{newest['id']} has revision {newest['revision']}, the log {logged}"
        raise GuaranteeError(9, f"`latest` is {preview}, but {stored}")

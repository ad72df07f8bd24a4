"""A step that damages the files of a backup, and then restores it.

It finds the files by their documented names, and asks the panel nothing about them.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from tests.sequences.rest import Outcome
from tests.sequences.steps.backups import snapshot
from tests.sequences.steps.change_log import follow_revision, record_revision
from tests.sequences.steps.restores import confirm, follow_restore, restore_warnings
from tests.sequences.world import World
from tests.up.panels import until

_DAMAGE: dict[str, Callable[[bytes], bytes | None]] = {
    "delete": lambda _: None,
    "truncate": lambda content: content[: len(content) // 2],
    "change": lambda content: _invert_byte(content, len(content) // 2),
}
_SUFFIXES = {"snapshot": ".db", "manifest": ".json"}
_COPY_SECONDS = 300


def list_damage(world: World) -> list[str]:
    locations = ("local", "copy", "both") if world.has_destination else ("local",)
    files = (*_SUFFIXES, *(["segment"] if world.is_recording() else []))
    return [
        f"{at}.{file}.{how}" for at in locations for file in files for how in _DAMAGE
    ]


def damage(world: World, argument: str) -> None:
    """Damage a new backup. A restore of it must give its data, or change nothing."""
    location, file, how = argument.split(".")
    run = _restore_segment if file == "segment" else _restore_snapshot
    run(world, _Damage(world, location, file, how))


class _Damage:
    """One kind of damage, to the panel's file, its copy, or both."""

    def __init__(self, world: World, location: str, file: str, how: str) -> None:
        self.file, self._spoil = file, _DAMAGE[how]
        self._roots = {"local": world.rest.panel.home.path / "snapshots"}
        if world.has_destination:
            self._roots["copy"] = world.folder / "destination"
        self._locations = [one for one in self._roots if location in (one, "both")]
        self.leaves_intact_file = len(self._locations) < len(self._roots)

    @contextmanager
    def applied(self, find: Callable[[Path], list[Path]]) -> Iterator[None]:
        """Damage the files, and afterward put back those that are still damaged.

        The other steps' models assume intact files.
        """

        def read() -> dict[Path, bytes]:
            found = {location: find(root) for location, root in self._roots.items()}
            paths = [path for location in self._locations for path in found[location]]
            with suppress(FileNotFoundError):  # segments are merged
                return {p: p.read_bytes() for p in paths if all(found.values())}
            return {}

        originals = until(read, _COPY_SECONDS, lambda: "the backup was not copied")
        for path, content in originals.items():
            _write(path, self._spoil(content))
        yield
        for path, content in originals.items():
            if path.parent.exists() and _read(path) == self._spoil(content):
                _write(path, content)


def _restore_snapshot(world: World, damage: _Damage) -> None:
    snapshot(world, "")
    world.snapshots.check()
    source = world.snapshots.by_step.pop(world.number)  # retention cannot keep it
    row = source.row
    name = f"{row['cluster_uuid']}/{_stamp(row)}-r{row['revision']}"

    def find(root: Path) -> list[Path]:
        pair = {
            file: [p for end in ("", ".age") if (p := root / (name + s + end)).exists()]
            for file, s in _SUFFIXES.items()
        }
        return pair[damage.file] if all(pair.values()) else []

    accept = restore_warnings(world, row, source.contents)
    body = {"in_place": True, "accept": accept}
    with damage.applied(find):
        if _try_restore(world, damage, f"{source.path}restore/", body):
            keeps = "raise_revision" in body
            follow_restore(world, world.outcome, source, accept, keeps_revision=keeps)
        world.await_idle()
    # The panel may remember the damage, and rightly pass over this snapshot.
    outcome = world.rest.run("DELETE", f"{source.path}?accept=base_snapshot")
    if not outcome.has_code("no_such_snapshot"):
        outcome.require_success()
    world.branch.stored_revision = 0
    _take_snapshot(world)


def _restore_segment(world: World, damage: _Damage) -> None:
    then = record_revision(world)
    before = world.acknowledged()

    def find(root: Path) -> list[Path]:
        files = root.glob(f"*/changes/*.*{then.cluster_id:x}.*")
        complete = (path for path in files if path.suffix in {".zst", ".age"})
        ranges = {path: path.name.split("_")[1:3] for path in complete}
        return [p for p, (a, b) in ranges.items() if int(a) <= then.revision <= int(b)]

    body = {"revision": then.revision, "in_place": True}
    with damage.applied(find):
        if _try_restore(world, damage, world.path("restore/"), body):
            follow_revision(world, then, before, body)
        world.await_idle()
    _take_snapshot(world)


def _try_restore(
    world: World, damage: _Damage, path: str, body: dict[str, Any]
) -> bool:
    """Return whether it succeeded, as it must on a repeat if a file is intact.

    After a failure, the check that follows each step requires the cluster's old data.
    """
    failures: list[Outcome] = []

    def attempt() -> bool:
        outcome = confirm(world, path, body)
        if not outcome.succeeded:
            failures.append(outcome)
            body.pop("raise_revision", None)
        return outcome.succeeded

    if not damage.leaves_intact_file:
        return attempt()
    until(
        attempt,
        _COPY_SECONDS / 2,
        lambda: f"an intact file exists, but the restore stays {failures[-1]}",
        max_interval=5.0,
    )
    return True


def _take_snapshot(world: World) -> None:
    """Store the live data again, so that later steps need no file that was damaged."""
    world.rest.run("POST", world.path("snapshots/")).require_success()


def _stamp(row: Any) -> str:
    taken = datetime.fromisoformat(row["taken_at"]).astimezone(UTC)
    return f"{taken:%Y-%m-%dT%H-%M-%SZ}"


def _invert_byte(content: bytes, position: int) -> bytes:
    changed = bytearray(content)
    changed[position] ^= 0xFF
    return bytes(changed)


def _read(path: Path) -> bytes | None:
    with suppress(FileNotFoundError):
        return path.read_bytes()
    return None


def _write(path: Path, content: bytes | None) -> None:
    if content is None:
        path.unlink(missing_ok=True)
    else:
        path.write_bytes(content)

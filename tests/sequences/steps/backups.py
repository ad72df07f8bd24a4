"""Steps that take, pin, verify, delete and transfer snapshots."""

import json
from datetime import timedelta
from pathlib import Path

from tests.sequences.backdating import SNAPSHOTS, backdate
from tests.sequences.choices import list_own
from tests.sequences.failures import GuaranteeError, SequenceError, summarize_keys
from tests.sequences.key_model import missing
from tests.sequences.world import World
from tests.support.commands.diagnose import run_diagnose
from tests.up.panels import until


def snapshot(world: World, _: str) -> None:
    before = world.acknowledged()
    if world.change("snapshots/"):
        world.require_snapshot(before, is_manual=True)


def prove(world: World, step: str) -> None:
    path = world.snapshots.by_step[int(step)].path
    world.expect(world.request("POST", f"{path}prove/"))


def pin(world: World, step: str) -> None:
    chosen = world.snapshots.by_step[int(step)]
    world.expect(world.request("PATCH", chosen.path, {"pinned": True}))
    chosen.is_pinned = True


def delete_snapshot(world: World, step: str) -> None:
    chosen = world.snapshots.by_step.pop(int(step))
    world.expect(world.request("DELETE", f"{chosen.path}?accept=base_snapshot"))
    world.branch.stored_revision = 0  # it may have had the newest data


def upload(world: World, step: str) -> None:
    """Download a snapshot and upload it again."""
    chosen = world.snapshots.by_step[int(step)]
    file = world.folder / "download.db"
    world.rest.download(chosen.row["id"], file)
    row = world.rest.upload(file)
    file.unlink()
    world.require_snapshot(chosen.contents.keys, is_manual=True)
    if row["sha256"] != chosen.row["sha256"]:
        raise SequenceError("the upload differs from the snapshot")


def compare(world: World, step: str) -> None:
    """Compare a snapshot with a new one, as `etcdpanel diagnose FILE FILE`."""
    before, chosen = world.acknowledged(), world.snapshots.by_step[int(step)]
    world.rest.run("POST", world.path("snapshots/")).require_success()
    both = (chosen, world.require_snapshot(before, is_manual=True))
    files = {str(world.folder / f"{one.row['id']}.db"): one for one in both}
    for path, one in files.items():
        world.rest.download(one.row["id"], Path(path))
    report = json.loads(run_diagnose("--json", *files).stdout)
    for path in files:
        Path(path).unlink()
    (pair,) = report["pairs"]
    rows = (files[pair[side]].row for side in ("newer", "older"))
    newer, older = (world.snapshots.restore(row, prefix="") for row in rows)
    expected = {
        "only_newer": len(newer.keys.keys() - older.keys.keys()),
        "only_older": len(older.keys.keys() - newer.keys.keys()),
    }
    if any(pair[name] != count for name, count in expected.items()):
        raise SequenceError(f"the comparison has {pair}, and not {expected}")
    # A history that passes through the older state has no earlier write of any key.
    is_behind = any(newer.keys.get(key, at) < at for key, at in older.keys.items())
    if is_behind and pair["relation"] != "diverged":
        raise SequenceError(f"the comparison misses a lost write: {pair}")


def add_destination(world: World, _: str) -> None:
    """Add a destination; a background job then makes and deletes copies.

    With TLS, it is encrypted and approved for CA keys.
    """
    folder = world.folder / "destination"
    folder.mkdir()
    body = {"name": "second-disk", "address": str(folder)}
    body |= {"passphrase": "a sequence test"} if world.files else {"encryption": False}
    status, answer = world.rest.ask("POST", "/places/", body)
    if status >= 400:
        raise SequenceError(f"the destination is refused: {answer}")
    world.has_destination, world.has_key_copies = True, "passphrase" in body
    if world.has_key_copies:
        path = "/destinations/second-disk/key-approval/"
        world.rest.run("PUT", path, {"approved": True}).require_success()


def drill(world: World, _: str) -> None:
    """Recover from the destination, once it has a snapshot of the live branch."""
    world.await_idle()
    if not (stored := _list_live_revisions(world)):
        before = world.acknowledged()
        world.rest.run("POST", world.path("snapshots/")).require_success()
        stored = [world.require_snapshot(before, is_manual=True).row["revision"]]
    until(
        lambda: world.rest.get("/destinations/second-disk/"),
        300,
        holds=lambda destination: destination["usable"] and not destination["waiting"],
    )
    if not world.change("drill/", {}):
        return
    (status,) = world.rest.get(world.path("drill/"))["results"]
    report, current = status["last"], world.read().revision
    if not (report["passed"] and max(stored) <= report["revision"] <= current):
        raise GuaranteeError(9, f"the drill did not recover the newest data: {report}")
    if (report["lost_revisions"] or 0) > current - report["revision"]:
        raise SequenceError(f"the drill counts writes that nobody made: {report}")


def _list_live_revisions(world: World) -> list[int]:
    return [
        row["revision"]
        for row in list_own(world, world.name)
        if row["reason"] not in {"point_in_time", "analysis"}
        and world.snapshots.read(row).cluster_id == world.branch.cluster_id
    ]


def age(world: World, hours: str) -> None:
    """Make all snapshots older, and wait for the scheduled one that is then due."""
    before = world.acknowledged()
    world.await_idle()  # a snapshot that has already begun may lack those writes
    known = world.rest.snapshots()
    backdate(world.rest.panel, SNAPSHOTS, int(hours))
    world.snapshots.backdate(timedelta(hours=int(hours)))
    row, *_ = until(
        lambda: [row for row in list_own(world, world.name) if row["id"] not in known],
        300,
        lambda: "no scheduled snapshot was taken",
        max_interval=1.0,
    )
    if lost := missing(before, world.snapshots.read(row).keys):
        raise GuaranteeError(
            5, f"the scheduled snapshot lacks writes: {summarize_keys(lost)}"
        )

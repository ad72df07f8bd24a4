"""Steps that replace the cluster's data, or the cluster."""

from collections.abc import Callable, Collection
from typing import Any

from tests.sequences.choices import (
    DATA_WARNINGS,
    find_named,
    list_new_cluster_warnings,
    list_own,
    read_newest,
    read_newest_of_deleted,
)
from tests.sequences.etcd import (
    ALL,
    PASSWORD,
    USER,
    Connection,
    Contents,
    Endpoint,
    call,
)
from tests.sequences.failures import GuaranteeError, SequenceError
from tests.sequences.history_model import get_cluster_id
from tests.sequences.key_model import Keys, missing
from tests.sequences.rest import Outcome
from tests.sequences.snapshots import Snapshot, minor_version
from tests.sequences.steps.authentication import set_login
from tests.sequences.steps.space import BLOCKED
from tests.sequences.world import MB, ON, World
from tests.support.tls.tls_clients import issue

# As with DATA_WARNINGS, the model cannot predict these: it knows neither the keys
# outside its prefix, nor when the panel last read the users.
_IN_PLACE_WARNINGS = (
    *DATA_WARNINGS,
    *("empties_cluster", "undoes_cut_over", "redoes_cut_over"),
    *("users_return", "users_lose_access", "users_not_compared"),
    *("certificates_refused", "enables_authentication"),
)
_LAST_KEY = f"{ALL}last-of-copy"


def restore(world: World, step: str, **more: Any) -> None:
    source = world.snapshots.by_step[int(step)]
    _restore(world, f"{source.path}restore/", {"in_place": True, **more}, source)


def restore_keeping_revision(world: World, step: str) -> None:
    restore(world, step, raise_revision=False)


def restore_latest(world: World, _: str) -> None:
    """Restore the newest data that a snapshot or the change log has."""
    world.await_idle()  # a snapshot in progress would become the newest
    source, origin = read_newest(world)
    body = {"at": "latest", "in_place": True}
    if _restore(world, world.path("restore/"), body, source):
        world.branch.origin = origin


def restore_by_name(world: World, _: str) -> None:
    world.await_idle()
    command = ["restore-cluster", world.name, "--in-place", f"--confirm={world.name}"]
    if (row := find_named(world)) is None:
        world.rest.run_command(*command).require_code("no_such_snapshot")
        return
    source = _read(world, row)
    accept = restore_warnings(world, row, source.contents)
    command += [f"--accept={code}" for code in (*accept, *_IN_PLACE_WARNINGS)]
    if keeps_revision := not world.host.can_raise_revision:
        command.append("--keep-revision")
    world.outcome = world.rest.run_command(*command)
    follow_restore(world, world.outcome, source, accept, keeps_revision=keeps_revision)


def undo(world: World, _: str) -> None:
    """Undo the last restore. For a cut-over, the panel must refuse that at first."""
    path = world.path("undo-restore/")
    if world.is_cut_over_undone is not None:
        code = "redoes_cut_over" if world.is_cut_over_undone else "undoes_cut_over"
        refusal = world.rest.run("POST", path, {"confirm": world.name})
        refusal.require_code(code, "snapshot_newer")  # an error hides the warnings
    _restore(world, path, {}, world.undo)


def clone(world: World, step: str) -> None:
    """Restore as a new cluster, compare it, and delete it."""
    source = world.snapshots.by_step[int(step)]
    name = _restore_as_new(world, source)
    _check_and_delete_copy(world, name, lambda keys: keys == source.contents.keys)


def clone_current(world: World, _: str) -> None:
    """Clone the cluster while it is written, compare the clone, and delete it."""
    name, before = next(world.names), world.acknowledged()
    if not world.change("clone/", _build_new_body(world, name)):
        if world.rest.ask("GET", f"/clusters/{name}/")[0] != 404:
            raise SequenceError("the canceled clone was not removed")
    elif world.is_stopped:  # it may have used the snapshot of the stop
        _check_and_delete_copy(world, name, lambda keys: not missing(before, keys))
    else:
        source = world.require_snapshot(before)
        _check_and_delete_copy(world, name, lambda keys: keys == source.contents.keys)


def _check_and_delete_copy(
    world: World, name: str, is_right: Callable[[Keys], bool]
) -> None:
    files = issue(world.rest, name) if _has_tls(world, name) else None
    if world.files and not files:
        raise SequenceError("the new cluster has no TLS")
    for member in world.rest.members(name):
        endpoint = Endpoint(member["endpoint"], files)
        if not is_right(call(endpoint, Connection.read).keys):
            raise GuaranteeError(5, "the new cluster differs from its snapshot")
        call(endpoint, lambda etcd: etcd.put("probe", b"1"))
        _require_raised_revision(world, endpoint)
    _delete_copy(world, name, endpoint)


def _delete_copy(world: World, name: str, endpoint: Endpoint) -> None:
    """Delete without asking for a final snapshot, which must have the last write."""
    path, found = f"/clusters/{name}/", call(endpoint, Connection.read)
    if found.has_authentication and not endpoint.files:
        login = {"user": USER, "password": PASSWORD}
        world.rest.run("PUT", f"{path}login/", login).require_success()
    revision = call(endpoint, lambda etcd: etcd.put(_LAST_KEY, b"1")).revision
    world.rest.run("DELETE", f"{path}?confirm={name}").require_success()
    rows = [row for row in list_own(world, name) if row["reason"] == "before_delete"]
    if not rows:
        raise GuaranteeError(4, "the copy was deleted without a final snapshot")
    _read(world, rows[0]).require(found.keys | {_LAST_KEY: revision}, 4)


def delete(world: World, _: str) -> None:
    """Delete with a final snapshot, and continue on a new cluster restored from it."""
    path = world.path(f"?confirm={world.name}&snapshot=true")
    world.expect(world.request("DELETE", path))
    last = world.require_snapshot(world.acknowledged())
    with world.writer.paused:
        _continue_on(world, _restore_as_new(world, last), last)


def delete_and_restore_by_name(world: World, how: str) -> None:
    """Delete without a final snapshot, and continue on what the name then restores.

    If `unsaved`, the snapshot after the last restore or cut-over is missing too.
    """
    path = world.path(f"?confirm={world.name}&snapshot=false")
    world.expect(world.request("DELETE", path))
    if how == "unsaved":
        delete_live_snapshots(world)
    (source, origin), name = read_newest_of_deleted(world), next(world.names)
    reference = world.name
    if find_named(world) is None:
        # After a cut-over, the newest data has the settings of the migration's source.
        # Go back to the replaced data instead.
        source = _read(world, world.undo.row)
        reference = origin = source.row["id"]
    flags = [f"--accept={code}" for code in list_new_cluster_warnings(world)]
    flags += [] if world.host.can_raise_revision else ["--keep-revision"]
    with world.writer.paused:
        command = ("restore-cluster", reference, "--as", name, *flags)
        world.rest.run_command(*command).require_success()
        _continue_on(world, name, source)
        world.branch.origin = origin


def list_deletes_by_name(world: World) -> list[str]:
    """Return the ways to delete after which the name selects data within the quota."""
    branch, undo = world.branch, world.undo
    rows = [row for row in list_own(world, world.name) if row["reason"] != "analysis"]
    ids = (branch.origin, undo and undo.row["id"])
    sizes = (row["size"] for row in rows if branch.has(row) or row["id"] in ids)
    if max(sizes, default=0) > world.first_quota * 3 // 4:
        return []
    possible = {
        "": any(map(branch.has, rows)),
        "unsaved": undo and undo.is_protected and is_just_restored(world),
    }
    return [how for how in possible if possible[how]]


def is_just_restored(world: World) -> bool:
    """Return whether only its origin and the snapshot after that have the live data."""
    rows = world.rest.snapshots()
    reasons = {row["reason"] for row in rows.values() if world.branch.has(row)}
    is_stored = world.branch.origin in rows and reasons <= {"after_restore"}
    return is_stored and not world.is_recording()


def delete_live_snapshots(world: World) -> None:
    for row in filter(world.branch.has, list_own(world, world.name)):
        path = f"/snapshots/{row['id']}/?accept=base_snapshot"
        world.rest.run("DELETE", path).require_success()


def confirm(world: World, path: str, body: dict[str, Any], **how: Any) -> Outcome:
    """Request a restore, undo or recovery.

    Where the revision cannot be raised, the panel must say so first. The request is
    then repeated with `raise_revision` off, which is also recorded in `body`.
    """
    body["confirm"] = world.name
    body["accept"] = sorted({*body.get("accept", ()), *_IN_PLACE_WARNINGS})
    if not world.host.can_raise_revision and body.get("raise_revision", True):
        outcome = world.rest.run("POST", path, body)
        if (outcome.state, outcome.code) != ("rejected", "cannot_raise_revision"):
            raise GuaranteeError(2, f"expected cannot_raise_revision, got {outcome}")
        body["raise_revision"] = False
    return world.request("POST", path, body, **how)


def restore_warnings(world: World, row: Any, contents: Contents) -> list[str]:
    """Return the warning codes that restoring this snapshot may raise."""
    applies = {
        "exceeds_quota": row["size"] + MB > world.quota,
        "disables_authentication": world.has_authentication
        and not contents.has_authentication,
    }
    return [code for code in applies if applies[code]]


def switch_model(
    world: World, contents: Contents, origin: str, *, may_go_down: bool
) -> Keys:
    """Replace the model's keys with those of the snapshot `origin`; return the old."""
    world.has_authentication = contents.has_authentication
    world.begin_branch(origin, contents.keys)
    if may_go_down:
        world.watcher.restart()
    with world.writer.paused:
        return world.known_keys.replace(
            contents.keys, world.branch.cluster_id, may_go_down=may_go_down
        )


def follow_restore(
    world: World,
    outcome: Outcome,
    source: Snapshot,
    accept: Collection[str] = (),
    *,
    keeps_revision: bool = False,
) -> bool:
    """Check a restore, undo or cut-over, and return whether it replaced the data."""
    may_fail = [*BLOCKED] if "exceeds_quota" in accept else []
    if minor_version(source.row["etcd_version"]) > minor_version(world.version):
        may_fail.append("snapshot_newer")
    succeeded = world.expect(outcome, may_fail)
    # A cancel after the restored members began serving must report that it was too
    # late.
    is_reported = "restored data is kept" in outcome.text
    is_replaced = succeeded or is_reported or outcome.code in BLOCKED
    world.is_stopped &= not is_replaced
    if world.is_stopped or world.read().cluster_id == world.branch.cluster_id:
        if succeeded:
            raise GuaranteeError(5, "it succeeded, but the old cluster still serves")
        return False
    if not is_replaced:
        raise SequenceError(f"the data was replaced, but it is {outcome}")
    world.down, had_authentication = {}, world.has_authentication
    replaced = switch_model(
        world, source.contents, source.row["id"], may_go_down=keeps_revision
    )
    world.note_restore(get_cluster_id(source.row), is_undo=world.step.name == "undo")
    world.undo = world.record_snapshot()
    if world.undo is None:
        # Continue, so that the sequence also covers an undo without that snapshot.
        what = f"step {world.number} saved no snapshot of the data that it replaced"
        world.deferred.append(GuaranteeError(1, what))
        contents = Contents(replaced, 0, 0, had_authentication)
        world.undo = Snapshot(source.row, contents, is_manual=False, was_full=False)
    world.undo.require(replaced, 1)
    world.is_full = "exceeds_quota" in accept
    return True


def _restore(world: World, path: str, body: dict[str, Any], source: Snapshot) -> bool:
    if accept := restore_warnings(world, source.row, source.contents):
        body["accept"] = [*body.get("accept", ()), *accept]
    outcome = confirm(world, path, body)
    keeps_revision = not body.get("raise_revision", True)
    return follow_restore(world, outcome, source, accept, keeps_revision=keeps_revision)


def _read(world: World, row: Any) -> Snapshot:
    return Snapshot(row, world.snapshots.read(row), is_manual=False, was_full=False)


def _continue_on(world: World, name: str, source: Snapshot) -> None:
    """Continue on the successor of a deleted cluster. The caller pauses the writer."""
    world.adopt(name)
    # With the same CAs, the clients' certificate must still work.
    if _has_tls(world, name) and not world.has_key_copies:
        world.tls = ON
        world.issue_certificate()
    endpoint = world.endpoints()[0]
    _require_raised_revision(world, endpoint)
    switch_model(world, source.contents, source.row["id"], may_go_down=True)
    if world.has_authentication:
        set_login(world)


def _has_tls(world: World, name: str) -> bool:
    return world.rest.members(name)[0]["client_urls"][0].startswith("https://")


def _restore_as_new(world: World, source: Snapshot) -> str:
    name = next(world.names)
    body = _build_new_body(world, name)
    world.rest.run("POST", f"{source.path}restore/", body).require_success()
    return name


def _build_new_body(world: World, name: str) -> dict[str, Any]:
    kept = {} if world.host.can_raise_revision else {"raise_revision": False}
    return {"name": name, "accept": list_new_cluster_warnings(world), **kept}


def _require_raised_revision(world: World, endpoint: Endpoint) -> None:
    """Resume a watch in a new cluster, as a client of the old one would."""
    served = max(world.acknowledged().values(), default=1)
    revision = call(endpoint, Connection.read).revision
    if world.host.can_raise_revision and (
        revision <= served
        or not call(endpoint, lambda etcd: etcd.is_watch_refused(served + 1))
    ):
        what = f"a watch after revision {served} misses events; it is at {revision}"
        raise GuaranteeError(2, what)

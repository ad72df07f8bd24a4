"""Steps that replace the cluster's data, or the cluster."""

from typing import Any

from tests.sequences.etcd import Connection, Contents, Endpoint, call
from tests.sequences.failures import GuaranteeError, SequenceError
from tests.sequences.key_model import Keys
from tests.sequences.rest import Outcome
from tests.sequences.snapshots import Snapshot, minor_version
from tests.sequences.steps.authentication import set_login
from tests.sequences.steps.space import BLOCKED
from tests.sequences.world import MB, ON, World
from tests.tls_clients import issue


def restore(world: World, step: str, **more: Any) -> None:
    source = world.snapshots.by_step[int(step)]
    _restore(world, f"{source.path}restore/", {"in_place": True, **more}, source)


def restore_keeping_revision(world: World, step: str) -> None:
    restore(world, step, raise_revision=False)


def undo(world: World, _: str) -> None:
    _restore(world, world.path("undo-restore/"), {}, world.undo)


def clone(world: World, step: str) -> None:
    """Restore as a new cluster, compare it, and delete it."""
    source = world.snapshots.by_step[int(step)]
    name = _restore_as_new(world, source)
    files = issue(world.rest, name) if _has_tls(world, name) else None
    if world.files and not files:
        raise SequenceError("the new cluster has no TLS")
    for member in world.rest.members(name):
        endpoint = Endpoint(member["endpoint"], files)
        if call(endpoint, Connection.read).keys != source.contents.keys:
            raise GuaranteeError(5, "the new cluster differs from its snapshot")
        call(endpoint, lambda etcd: etcd.put("probe", b"1"))
    world.rest.run("DELETE", f"/clusters/{name}/?confirm={name}").require_success()


def delete(world: World, _: str) -> None:
    """Delete with a final snapshot, and continue on a new cluster restored from it."""
    before = world.acknowledged()
    path = world.path(f"?confirm={world.name}&snapshot=true")
    world.expect(world.request("DELETE", path))
    last = world.require_snapshot(before)
    with world.writer.paused:
        world.adopt(_restore_as_new(world, last))
        # With the same CAs, the clients' certificate must still work.
        if _has_tls(world, world.name) and not world.has_key_copies:
            world.tls = ON
            world.issue_certificate()
        switch_model(world, last.contents, may_go_down=True)
    if world.has_authentication:
        set_login(world)


def confirm(world: World, path: str, body: dict[str, Any], **how: Any) -> Outcome:
    """Request a restore, undo or recovery.

    Where the revision cannot be raised, the panel must say so first. The request is
    then repeated with `raise_revision` off, which is also recorded in `body`.
    """
    body["confirm"] = world.name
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


def switch_model(world: World, contents: Contents, *, may_go_down: bool) -> Keys:
    """Replace the model's keys with `contents`; return the replaced keys."""
    world.has_authentication = contents.has_authentication
    cluster_id = world.read().cluster_id
    if may_go_down:
        world.watcher.restart()
    with world.writer.paused:
        return world.known_keys.replace(
            contents.keys, cluster_id, may_go_down=may_go_down
        )


def _restore(world: World, path: str, body: dict[str, Any], source: Snapshot) -> None:
    if accept := restore_warnings(world, source.row, source.contents):
        body["accept"] = accept
    may_fail = [*BLOCKED] if "exceeds_quota" in accept else []
    if minor_version(source.row["etcd_version"]) > minor_version(world.version):
        may_fail.append("snapshot_newer")
    succeeded = world.expect(confirm(world, path, body), may_fail)
    if world.read().cluster_id == world.cluster_id:
        if succeeded:
            raise GuaranteeError(5, "it succeeded, but the old cluster still serves")
        return
    # A cancel after the restored members began serving must report that it was too
    # late.
    is_reported = "restored data is kept" in world.outcome.text
    if not (succeeded or is_reported or world.outcome.code in BLOCKED):
        raise SequenceError(f"the data was replaced, but it is {world.outcome}")
    world.down, world.source = {}, source.row["id"]
    had_authentication = world.has_authentication
    keeps_revision = not body.get("raise_revision", True)
    replaced = switch_model(world, source.contents, may_go_down=keeps_revision)
    world.undo = world.record_snapshot()
    if world.undo is None:
        # Continue, so that the sequence also covers an undo without that snapshot.
        what = f"step {world.number} saved no snapshot of the data that it replaced"
        world.deferred.append(GuaranteeError(1, what))
        contents = Contents(replaced, 0, 0, had_authentication)
        world.undo = Snapshot(source.row, contents, is_manual=False, was_full=False)
    world.undo.require(replaced, 1)
    world.is_full = "exceeds_quota" in accept


def _has_tls(world: World, name: str) -> bool:
    return world.rest.members(name)[0]["client_urls"][0].startswith("https://")


def _restore_as_new(world: World, source: Snapshot) -> str:
    name = next(world.names)
    body = {"name": name, "accept": ["size_even", *world.host.warnings]}
    world.rest.run("POST", f"{source.path}restore/", body).require_success()
    return name

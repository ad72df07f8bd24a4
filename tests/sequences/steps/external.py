"""Steps that use the cluster as an external one, under a second name."""

from typing import Any

from tests.sequences.etcd import PASSWORD, USER, Connection, Endpoint, call
from tests.sequences.failures import GuaranteeError, summarize_keys
from tests.sequences.key_model import missing
from tests.sequences.world import World
from tests.tls_clients import issue
from tests.up.panels import until


def connect(world: World, _: str) -> None:
    """Connect, compare the first verified snapshot, defragment, and disconnect."""
    name, before, rest = next(world.names), world.acknowledged(), world.rest
    body = {"name": name, "accept": ["unencrypted_destination"], **_settings(world)}
    world.expect(world.request("POST", "/external-clusters/", body))
    path = f"/clusters/{name}/"
    row, *_ = until(
        lambda: [r for r in rest.get(f"{path}snapshots/")["results"] if r["proven_at"]],
        300,
        lambda: f"no verified snapshot: {rest.get(path)['operations']}",
        max_interval=1.0,
    )
    if lost := missing(before, world.snapshots.read(row).keys):
        what = f"the first snapshot lacks writes: {summarize_keys(lost)}"
        raise GuaranteeError(5, what)
    rest.run("PUT", f"{path}maintenance/", {"allowed": True}).require_success()
    risk = {"accept": ["unsafe_defragmentation"]}  # of older releases
    rest.run("POST", f"{path}defragment/", risk).require_success()
    rest.run("DELETE", f"{path}?confirm={name}").require_success()


def migrate(world: World, _: str) -> None:
    """Move the cluster's data into a new cluster, compare that, and delete it."""
    source, target, rest = next(world.names), next(world.names), world.rest
    body = {"name": source, "accept": ["unencrypted_destination"], **_settings(world)}
    rest.run("POST", "/external-clusters/", body).require_success()
    body = {
        **world.host.placement(),
        "name": target,
        "size": 3,
        "accept": world.host.warnings,
        "version": world.version,
        "tls": bool(world.files),
        "options": {"quota_backend_bytes": world.quota},
    }
    rest.run("POST", "/clusters/", body).require_success()
    files = issue(rest, target) if world.files else None
    path = f"/clusters/{source}/migration/"
    rest.run("POST", f"{path}rehearsal/", {"to": target}).require_success()
    cut_over = ("POST", f"{path}cut-over/", {"to": target, "confirm": target})
    if (code := rest.run(*cut_over).code) != "source_changing":
        raise GuaranteeError(5, f"a cut-over under a writer ended with {code!r}")
    with world.writer.paused:
        world.expect(world.request(*cut_over))
        keys = world.read().keys
    for member in rest.members(target):
        if call(Endpoint(member["endpoint"], files), Connection.read).keys != keys:
            raise GuaranteeError(5, "the target differs from its source")
    rest.run("DELETE", path).require_success()
    for name in (source, target):
        rest.run("DELETE", f"/clusters/{name}/?confirm={name}").require_success()


def _settings(world: World) -> dict[str, Any]:
    settings: dict[str, Any] = {"endpoints": list(world.members.values())}
    if world.files:
        trust = world.files.trust
        settings |= {"ca": trust.roots, "certificate": trust.cert, "key": trust.key}
    if world.has_authentication:
        settings |= {"user": USER, "password": PASSWORD}
    return settings

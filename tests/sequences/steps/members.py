"""Steps that change the members, their options or their release."""

from clusters.etcd.compat import etcdrpc
from tests.sequences.etcd import Connection, call
from tests.sequences.failures import GuaranteeError
from tests.sequences.world import World
from tests.up.panels import until


def resize(world: World, size: str) -> None:
    before = world.acknowledged()
    if world.change("resize/", {"size": int(size)}):
        _require_size(world, int(size))
        if int(size) < 3:
            world.require_snapshot(before)


def add(world: World, _: str) -> None:
    world.change("members/", {"accept": ["size_even"]})
    _require_size(world, len(world.members) + 1)


def remove(world: World, position: str) -> None:
    member = world.member(position)
    path = world.path(f"members/{member}/?confirm={member}&accept=size_even")
    world.expect(world.request("DELETE", path))
    _require_size(world, len(world.members) - 1)


def replace(world: World, position: str) -> None:
    body = {"accept": ["member_not_lost"]}
    world.change(f"members/{world.member(position)}/replace/", body)


def align(world: World, _: str) -> None:
    """Remove a follower outside the panel, then restore the definition."""
    leader = call(world.endpoints()[0], Connection.status).leader
    listed = call(world.endpoints()[0], Connection.members)
    removed = next(member for member in listed if leader != member.ID)
    other = world.endpoint(next(name for name in world.members if name != removed.name))

    def remove_member(etcd: Connection) -> None:
        if removed.ID in [member.ID for member in etcd.members()]:
            request = etcdrpc.MemberRemoveRequest(ID=removed.ID)
            etcd.cluster.MemberRemove(request, **etcd.options)

    call(other, remove_member)
    until(
        lambda: world.rest.get(world.path())["can_align"],
        explain=lambda: "the panel does not offer to align the members",
    )
    world.change("align/")
    _require_size(world, len(listed))


def lead(world: World, position: str) -> None:
    world.change(f"members/{world.member(position)}/lead/")


def stop(world: World, position: str) -> None:
    member = world.member(position)
    world.change(f"members/{member}/stop/")
    world.down[member] = "stopped"


def restart(world: World, _: str) -> None:
    world.change("restart/", downtime_consent(world))


def options(world: World, count: str) -> None:
    body = {"options": {"snapshot_count": int(count)}, **downtime_consent(world)}
    world.change("options/", body, may_fail=["options_unchanged"])


def upgrade(world: World, _: str) -> None:
    _change_release(world, "upgrade/", adjacent_release(world, +1))


def downgrade(world: World, _: str) -> None:
    _change_release(world, "downgrade/", adjacent_release(world, -1))


def adjacent_release(world: World, distance: int) -> str:
    """Return the next or previous release, or an empty string if the host has none."""
    versions = list(world.host.releases)
    index = versions.index(world.version) + distance
    return versions[index] if 0 <= index < len(versions) else ""


def downtime_consent(world: World) -> dict[str, object]:
    """Return the consent that one or two members need: a restart breaks their
    quorum.
    """
    accepted = {"accept": ["breaks_quorum"], "confirm": world.name}
    return accepted if len(world.members) < 3 else {}


def _change_release(world: World, action: str, version: str) -> None:
    before = world.acknowledged()
    if world.change(action, {"version": version, **downtime_consent(world)}):
        world.require_snapshot(before)
        world.refresh()
        if world.version != version:
            raise GuaranteeError(5, f"it succeeded, but the version is {world.version}")


def _require_size(world: World, size: int) -> None:
    world.refresh()
    if len(world.members) != size:
        raise GuaranteeError(5, f"it succeeded, but the members are {[*world.members]}")

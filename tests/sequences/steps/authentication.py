"""Steps with etcd's authentication."""

from tests.sequences.etcd import PASSWORD, USER, Connection, call
from tests.sequences.failures import GuaranteeError
from tests.sequences.steps.members import adjacent_release, downtime_consent
from tests.sequences.world import OFF, World


def auth(world: World, state: str) -> None:
    """Turn authentication on or off: with TLS through the panel, otherwise in etcd.

    The panel keeps its credentials when it is off.
    """
    world.has_authentication = is_on = state == "on"
    if is_on:
        call(world.endpoints()[0], Connection.add_root)
    if world.tls == OFF:
        enable, disable = (
            Connection.enable_authentication,
            Connection.disable_authentication,
        )
        call(world.endpoints()[0], enable if is_on else disable)
    else:
        world.change_accepting("enable-auth/" if is_on else "disable-auth/", {})
    if is_on:
        for endpoint in world.endpoints():  # until every member has applied it
            call(endpoint, Connection.read)
        set_login(world)


def set_login(world: World) -> None:
    """Give the panel root's password. With TLS it must do without."""
    if world.tls == OFF:
        password(world, "")


def password(world: World, _: str) -> None:
    """Give the panel root's password, also with TLS."""
    body = {"user": USER, "password": PASSWORD}
    world.rest.run("PUT", world.path("login/"), body).require_success()


def failing_snapshot(world: World, change: str) -> None:
    """Request a change whose safety snapshot fails for lack of credentials."""
    requests = {
        "delete": ("DELETE", world.path(f"?confirm={world.name}&snapshot=true"), None),
        "upgrade": (
            "POST",
            world.path("upgrade/"),
            {
                "version": adjacent_release(world, +1),
                "snapshot": True,
                **downtime_consent(world),
            },
        ),
        "resize": ("POST", world.path("resize/"), {"size": 1, "snapshot": True}),
    }
    before = (world.version, world.members)
    world.rest.run("DELETE", world.path("login/")).require_success()
    outcome = world.request(*requests[change])
    if outcome.succeeded:
        raise GuaranteeError(4, f"the {change} went on without its safety snapshot")
    if not outcome.can_skip_snapshot:
        raise GuaranteeError(4, f"no offer to go on without a snapshot: {outcome}")
    set_login(world)
    world.refresh()
    if (world.version, world.members) != before:
        raise GuaranteeError(4, f"the failed {change} changed the cluster")

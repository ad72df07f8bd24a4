"""Steps with etcd's authentication."""

from base64 import b64encode

from clusters.etcd.compat import etcdrpc, grpc
from tests.sequences.etcd import PASSWORD, USER, Connection, call
from tests.sequences.failures import GuaranteeError
from tests.sequences.steps.members import adjacent_release, downtime_consent
from tests.sequences.world import OFF, World

# PASSWORD at bcrypt's lowest cost. At etcd's default, logins that time out on a loaded
# machine are repeated faster than the members can check them.
HASH = b64encode(b"$2a$04$sequencetestsequencetecP/B8.kbrHEApFMKQRX20loM/ayUxFy")


def auth(world: World, state: str) -> None:
    """Turn authentication on or off: with TLS through the panel, otherwise in etcd.

    The panel keeps its credentials when it is off.
    """
    world.has_authentication = is_on = state == "on"
    if is_on:
        call(world.endpoints()[0], _add_root)
    if world.tls == OFF:
        call(world.endpoints()[0], _enable if is_on else _disable)
    else:
        world.change_accepting("enable-auth/" if is_on else "disable-auth/", {})
    if is_on:
        for endpoint in world.endpoints():  # until every member has applied it
            call(endpoint, Connection.read)
        set_login(world)


def set_login(world: World) -> None:
    """Give the panel root's password. With TLS it must do without."""
    if world.tls != OFF:
        return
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


def _add_root(etcd: Connection) -> None:
    calls = (
        (etcd.auth.UserAdd, etcdrpc.AuthUserAddRequest(name=USER, password=PASSWORD)),
        (
            etcd.auth.UserChangePassword,
            etcdrpc.AuthUserChangePasswordRequest(name=USER, hashedPassword=HASH),
        ),
        (etcd.auth.RoleAdd, etcdrpc.AuthRoleAddRequest(name="root")),
        (
            etcd.auth.UserGrantRole,
            etcdrpc.AuthUserGrantRoleRequest(user=USER, role="root"),
        ),
    )
    for method, request in calls:
        try:
            method(request, **etcd.options)
        except grpc.RpcError as error:
            if "already exists" not in error.details():
                raise


def _enable(etcd: Connection) -> None:
    etcd.auth.AuthEnable(etcdrpc.AuthEnableRequest(), **etcd.options)


def _disable(etcd: Connection) -> None:
    etcd.auth.AuthDisable(etcdrpc.AuthDisableRequest(), **etcd.options)

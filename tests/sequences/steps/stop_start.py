"""Steps that stop the whole cluster and start it again, and the checks in between."""

import socket
from datetime import timedelta

from tests.sequences import interruptions
from tests.sequences.backdating import MEMBER_CERTIFICATES, SNAPSHOTS, backdate
from tests.sequences.failures import GuaranteeError
from tests.sequences.world import World
from tests.up.panels import until

_OUTAGES = {"no_quorum", "cluster_unreachable", "member_down"}
_OVERDUE = {"backup_overdue", "change_log_lag", "drill_overdue"}


def stop_cluster(world: World, _: str) -> None:
    """Stop it under the writer. A snapshot must have each acknowledged write."""
    world.change("stop/", {"accept": ["breaks_quorum"], "confirm": world.name})
    world.is_stopped = True
    world.down = {name: how for name, how in world.down.items() if how != "stopped"}
    if "has all its data" not in world.outcome.text:
        raise GuaranteeError(4, f"the stop did not save the data: {world.outcome}")
    world.require_snapshot(world.acknowledged())


def start_cluster(world: World, _: str) -> None:
    world.change("start/")
    world.is_stopped = False


def kill_worker(world: World, _: str) -> None:
    interruptions.kill_worker(world, "")


def stay_stopped(world: World, hours: str) -> None:
    """Let hours pass, after which the members' certificates are due too."""
    world.await_idle()
    backdate(world.rest.panel, SNAPSHOTS, int(hours))
    world.snapshots.backdate(timedelta(hours=int(hours)))
    backdate(world.rest.panel, MEMBER_CERTIFICATES, hours=400 * 24)


def check_stopped(world: World) -> None:
    """Require that no member runs, and that the panel reports nothing as late."""
    world.rest.await_check(world.name, lambda row: row["verdict"]["state"] == "stopped")
    for member, address in world.members.items():
        if _accepts_connections(address):
            raise GuaranteeError(5, f"the cluster was stopped, but {member} runs")

    def find_overdue() -> set[str]:
        return _OVERDUE & {w["code"] for w in world.rest.get(world.path())["warnings"]}

    until(lambda: not find_overdue(), explain=lambda: f"overdue: {find_overdue()}")

    def find_alerts() -> list[object]:
        rows = world.rest.get("/alerts/?state=firing&limit=100")["results"]
        return [
            r for r in rows if world.name in r["clusters"] and r["rule"] in _OUTAGES
        ]

    # The stop ends the alerts of an earlier fault.
    until(lambda: not find_alerts(), explain=lambda: f"it is stopped: {find_alerts()}")


def _accepts_connections(address: str) -> bool:
    host, _, port = address.rpartition(":")
    try:
        socket.create_connection((host, int(port)), timeout=5).close()
    except OSError:
        return False
    return True

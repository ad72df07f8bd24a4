"""Adds rollouts and maintenance windows to a recorded home, and describes them."""

from typing import Any

from tests.promises.home import FIRST_PORT, change, rollouts, windows
from tests.scenarios.panels import PanelClient
from tests.support.plain import PLAIN
from tests.up.panels import until

ACCEPT = "accept=release_corrupting,size_one,breaks_quorum"
OPTIONS = {"snapshot_count": 5000}


def finish_rollout(driven: PanelClient) -> None:
    """Create the cluster `ledger`, with continuous backup."""
    ledger = {
        **PLAIN,
        "name": "ledger",
        "size": 1,
        "hosts": ["local"],
        "client_ports": [FIRST_PORT + 32],
        "peer_ports": [FIRST_PORT + 33],
        "snapshots": {"continuous": True},
    }
    path = _apply(driven, ledger)
    ended = until(lambda: driven.get(path), holds=lambda found: found["is_over"])
    assert ended["state"] == "succeeded", ended


def record_rollouts(driven: PanelClient) -> dict[str, Any]:
    """Pause a rollout during the change of `vault`, and so before that of `met`."""
    default = {"start": "01:00", "end": "05:00", "time_zone": "Europe/Berlin"}
    own = {"days": ["sat", "sun"], "start": "22:00", "end": "04:00"}
    change(driven, "PUT", "/maintenance-window/", default)
    own["time_zone"] = "Asia/Shanghai"
    change(driven, "PUT", "/clusters/shop/maintenance-window/", own)

    path = _apply(driven, *({"name": n, "options": OPTIONS} for n in ("vault", "met")))
    begun = until(lambda: driven.get(path)["clusters"][0]["changes"][0]["operation"])
    change(driven, "POST", path, {"command": "pause"})
    driven.succeeded(begun)
    driven.started("vault")
    states = [turn["state"] for turn in driven.get(path)["clusters"]]
    assert states == ["running", "queued"], "the pause came too late"
    return {"listed": rollouts(driven), "options": OPTIONS, "windows": windows(driven)}


def _apply(driven: PanelClient, *clusters: dict[str, Any]) -> str:
    answer = change(driven, "POST", f"/apply/?{ACCEPT}", {"clusters": clusters})
    return f"/rollouts/{answer['rollout']}/"

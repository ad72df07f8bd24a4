"""Recorder of a panel home: `python -m tests.promises.record_home COMMIT`.

Creates a home with clusters, a discovery store, tokens, backups, history and what the
other `record_*` modules add, stops it cleanly, and archives it with the other
recordings, along with its REST responses. Needs GNU cp and tar: etcd preallocates 64 MB
for nearly empty logs, which are archived as sparse files.
"""

import os
import shutil
import signal
import sqlite3
import subprocess
from contextlib import closing
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from etcdpanel.home import ROOT
from tests.promises.external import running_external, running_source
from tests.promises.home import (
    BROKER_PORT,
    DESTINATION,
    FIRST_PORT,
    RECORDED_PATH,
    WEBHOOK_PORT,
    audit_entries,
    change,
    describe_home,
    etcdctl,
    lock_home,
    panel_at,
    snapshots,
    stop_members,
)
from tests.promises.long_lived import sitecustomize
from tests.promises.record_access import record_access
from tests.promises.record_change_log import describe_segments, record_change_log
from tests.promises.record_damage import record_damage
from tests.promises.record_drills import record_metrics_urls, run_drill
from tests.promises.record_epoch import record_epoch, restore_and_take_over
from tests.promises.record_migrations import record_migrations
from tests.promises.record_rollouts import finish_rollout, record_rollouts
from tests.promises.record_stopped import REMOVED_DESTINATION, record_stopped
from tests.promises.stored import RECORDINGS_DIR, parse_commit, write_recording
from tests.scenarios.panels import PanelClient
from tests.support.alerts.webhook_receiver import WebhookReceiver
from tests.support.external.external_etcd import write_certificates
from tests.up.panels import until

KEYS = {"/shop/greeting": "good morning", "/shop/早": "早上好"}
LOGIN = {"user": "root", "password": "password of a recorded test cluster"}
PASSPHRASE = "passphrase of a recorded test destination"
# Accepts the warning about the packaged etcd release.
ACCEPT_WARNING = {"accept": ["release_corrupting"]}
# So slow that no leader is elected before the panel times out.
NO_LEADER = {"heartbeat_interval": 10_000, "election_timeout": 50_000}
EXTERNAL = RECORDED_PATH / "external"


def main(name: str) -> None:
    with lock_home():
        shutil.rmtree(RECORDED_PATH, ignore_errors=True)
        shutil.rmtree(DESTINATION, ignore_errors=True)
        paths = (Path(sitecustomize.__file__).parent, ROOT)
        panel = panel_at(
            RECORDED_PATH,
            ETCDPANEL_BOOTSTRAP_SECONDS="12",
            PYTHONPATH=os.pathsep.join(map(str, paths)),
        )
        panel.home.create()
        (panel.home.broker / "port").write_text(str(BROKER_PORT))
        try:
            recording = _record(PanelClient(panel.start()))
        finally:
            panel.command("stop")
            panel.end()
            stop_members(panel, signal.SIGTERM)
        recording["change_log"]["segments"] = describe_segments(panel)
        _remove_token_expiry(panel.home.database)
        write_recording(f"home-{name}", recording)
        _pack(name)
        shutil.rmtree(RECORDED_PATH)


def _record(driven: PanelClient) -> dict[str, Any]:
    _fill(driven)
    restore_and_take_over(driven)
    stopped = record_stopped(driven)
    finish_rollout(driven)
    change_log = record_change_log(driven)
    write_certificates(EXTERNAL / "pki")
    with (
        running_external(EXTERNAL) as files,
        running_source(EXTERNAL),
        WebhookReceiver(port=WEBHOOK_PORT),
    ):
        access = record_access(driven, files)
        metrics_urls = record_metrics_urls(driven)
        backups = _back_up(driven)
        drills = run_drill(driven)
        damage = record_damage(driven)
        migrations = record_migrations(driven)
        rollouts = record_rollouts(driven)
        return describe_home(driven) | {
            **migrations,
            "api_token": driven.token,
            "keys": KEYS,
            "backups": backups,
            "change_log": change_log,
            "damage": damage,
            "drills": drills,
            "metrics_urls": metrics_urls,
            "rollouts": rollouts,
            "stopped": stopped,
            "epoch": record_epoch(driven),
            "access": access | {"audit": audit_entries(driven)},
            "recorded_at": datetime.now(UTC).isoformat(),
        }


def _fill(driven: PanelClient) -> None:
    options = {"heartbeat_interval": 150, "election_timeout": 1500}
    driven.succeeded(_create(driven, "shop", 3, FIRST_PORT, options=options))
    driven.succeeded(_create(driven, "watched", 1, FIRST_PORT + 6))
    change(driven, "PATCH", "/clusters/watched/", {"hands_off": True})
    store = {"name": "meet", "protocol": "v2", "host": "local", **ACCEPT_WARNING}
    ports = {"client_port": FIRST_PORT + 8, "peer_port": FIRST_PORT + 9}
    made = change(driven, "POST", "/discovery/stores/", store | ports)
    driven.succeeded(made["operation"])
    until(lambda: driven.get("/discovery/stores/meet/")["usable"])
    discovery_fields = {"bootstrap": "discovery_v2", "discovery": {"store": "meet"}}
    driven.succeeded(_create(driven, "met", 1, FIRST_PORT + 10, **discovery_fields))
    change(driven, "POST", "/discovery/tokens/", {"store": "meet", "size": 3})
    # History: one deleted, one failed and one cancelled cluster.
    driven.succeeded(_create(driven, "gone", 1, FIRST_PORT + 12))
    driven.succeeded(driven.delete("gone"))
    assert _ended(
        driven, _create(driven, "late", 3, FIRST_PORT + 14, options=NO_LEADER)
    )
    unwanted = _create(driven, "unwanted", 3, FIRST_PORT + 14, options=NO_LEADER)
    until(lambda: driven.operation(unwanted)["steps_done"])
    change(driven, "POST", f"/operations/{unwanted}/cancel/", None)
    assert _ended(driven, unwanted) == "cancelled"
    endpoint = driven.get("/clusters/shop/")["endpoints"][0]
    for key, value in KEYS.items():
        etcdctl(endpoint, "put", key, value)
    for name in ("shop", "watched", "met", "meet"):
        driven.started(name)


def _back_up(driven: PanelClient) -> dict[str, Any]:
    DESTINATION.mkdir()
    destination = {
        "name": "offsite",
        "address": str(DESTINATION),
        "passphrase": PASSPHRASE,
    }
    change(driven, "POST", "/places/", destination)
    _with_authentication(driven)
    restore = _resized_and_restored(driven)
    until(lambda: all(row["places"] for row in snapshots(driven).values()))
    assert {restore["scheduled"], restore["manual"]} <= snapshots(driven).keys()
    return {
        "snapshots": snapshots(driven),
        "passphrase": PASSPHRASE,
        "login": LOGIN,
        **restore,
    }


def _with_authentication(driven: PanelClient) -> None:
    driven.succeeded(_create(driven, "vault", 1, FIRST_PORT + 30))
    endpoint = driven.started("vault")[0]["endpoint"]
    etcdctl(endpoint, "put", "/vault/key", "kept")
    etcdctl(endpoint, "user", "add", "{user}:{password}".format(**LOGIN))
    etcdctl(endpoint, "auth", "enable")
    change(driven, "PUT", "/clusters/vault/login/", LOGIN)
    pinned = _snapshot(driven, "vault")
    change(driven, "PATCH", f"/snapshots/{pinned}/", {"pinned": True})


def _resized_and_restored(driven: PanelClient) -> dict[str, Any]:
    """`/orders/2` is in no snapshot: only undoing the restore brings it back."""
    ports = {"client_ports": [FIRST_PORT + 40], "peer_ports": [FIRST_PORT + 50]}
    driven.succeeded(
        driven.create("orders", "local", size=1, **ports, **ACCEPT_WARNING)
    )
    endpoint = driven.started("orders")[0]["endpoint"]
    _operate(driven, "/clusters/orders/resize/", {"size": 3, **ACCEPT_WARNING})
    scheduled = _scheduled_snapshot(driven, "orders")
    etcdctl(endpoint, "put", "/orders/1", "before the snapshot")
    manual = _snapshot(driven, "orders")
    etcdctl(endpoint, "put", "/orders/2", "after the snapshot")
    # The packaged etcdutl cannot raise the revision.
    body = {"in_place": True, "confirm": "orders", "raise_revision": False}
    _operate(driven, f"/snapshots/{manual}/restore/", body)
    driven.started("orders")
    etcdctl(endpoint, "put", "/orders/3", "after the restore")
    # Until this snapshot exists, a drill finds only the replaced data.
    path = "/clusters/orders/snapshots/"
    until(lambda: driven.get(path)["results"][0]["reason"] == "after_restore")
    return {"scheduled": scheduled, "manual": manual}


def _scheduled_snapshot(driven: PanelClient, name: str) -> str:
    """Backdate the cluster by an hour and return its first scheduled snapshot."""
    with closing(sqlite3.connect(driven.panel.home.database)) as conn, conn:
        conn.execute(
            "UPDATE clusters_cluster SET created_at = datetime(created_at, '-1 hour')"
            " WHERE name = ?",
            [name],
        )
    path = f"/clusters/{name}/snapshots/"
    tested = until(lambda: [s for s in driven.get(path)["results"] if s["proven_at"]])
    until(lambda: all(o["finished_at"] for o in driven.get("/operations/")["results"]))
    return tested[0]["id"]


def _snapshot(driven: PanelClient, name: str) -> str:
    _operate(driven, f"/clusters/{name}/snapshots/", None)
    return driven.get(f"/clusters/{name}/snapshots/")["results"][0]["id"]


def _operate(driven: PanelClient, path: str, body: Any) -> None:
    driven.succeeded(change(driven, "POST", path, body)["operation"])


def _create(
    driven: PanelClient, name: str, size: int, first: int, **wanted: Any
) -> str:
    ports = list(range(first, first + 2 * size))
    own = {"client_ports": ports[:size], "peer_ports": ports[size:]}
    return driven.create(name, "local", size=size, **own, **ACCEPT_WARNING, **wanted)


def _ended(driven: PanelClient, operation: str) -> str:
    state = driven.ended(operation)["state"]
    assert state in {"failed", "cancelled"}, driven.operation(operation)
    return state


def _remove_token_expiry(database: Any) -> None:
    """Remove the expiry: tokens last a year at most, and the recording longer."""
    with closing(sqlite3.connect(database)) as conn, conn:
        conn.execute("UPDATE clusters_apitoken SET expiry = NULL")


def _pack(name: str) -> None:
    """Archive the home without static files, which each panel regenerates."""
    holed = RECORDED_PATH / "packed"
    holed.mkdir()
    copy = (
        "cp",
        "--archive",
        "--sparse=always",
        RECORDED_PATH / "var",
        EXTERNAL,
        REMOVED_DESTINATION,
        holed,
    )
    subprocess.run(copy, check=True)
    shutil.move(DESTINATION, holed / "destination")
    subprocess.run(
        [
            *("tar", "--create", "--xz", "--sparse", "--hole-detection=raw"),
            *("--sort=name", "--owner=0", "--group=0", "--numeric-owner"),
            *(
                "--exclude=var/static",
                f"--file={RECORDINGS_DIR / f'home-{name}.tar.xz'}",
            ),
            *(f"--directory={holed}", "var", "destination", "external"),
            REMOVED_DESTINATION.name,
        ],
        check=True,
    )


if __name__ == "__main__":
    main(parse_commit("home"))

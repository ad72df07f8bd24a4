"""Long copies occupy no worker process, start once, and end with the worker."""

import hashlib
import threading
from contextlib import contextmanager

import psutil

from clusters.backups.folder import SnapshotFolder
from tests.scenarios.conftest import driven_panel
from tests.scenarios.panels import unique
from tests.support.backups.manifests import manifest
from tests.support.backups.s3 import BUCKET, KEY, s3_server
from tests.support.backups.s3_proxy import s3_proxy
from tests.up.panels import alive, until

DESTINATIONS = ("one", "two")  # as many as the pool's largest size


def test_operations_run_during_long_uploads_to_all_destinations(tmp_path):
    parts, released = [], threading.Event()

    def hold(request):
        if "partNumber" in request.path:
            parts.append(request.path)
            released.wait(600)

    with (
        s3_server(tmp_path) as server,
        s3_proxy(server, hold) as url,
        contextmanager(driven_panel)(tmp_path / "panel", {}) as driven,
    ):
        folder = SnapshotFolder(driven.panel.home.path / "snapshots")
        folder.save(
            manifest(), [b"keys", hashlib.sha256(b"keys").digest()], lambda: None
        )
        key = {"access_key": KEY.access_key, "secret_key": KEY.secret_key}
        for destination in DESTINATIONS:
            body = {
                "name": destination,
                "address": f"{url}/{BUCKET}/{destination}",
                "encryption": False,
                **key,
            }
            assert driven.ask("POST", "/places/", body)[0] == 201
        until(lambda: len(parts) == len(DESTINATIONS), 120)

        name = unique("meanwhile")
        driven.succeeded(driven.create(name, "local"))
        until(lambda: driven.get(f"/clusters/{name}/")["verdict"]["state"] == "healthy")
        assert len(parts) == len(DESTINATIONS)

        worker = psutil.Process(driven.panel.pids()["worker"])
        syncs = driven.panel.find_running("clusters.engine.backups.sync_process")
        copiers = [process.pid for process in syncs]
        assert len(copiers) == len(DESTINATIONS)
        worker.kill()
        until(lambda: not any(map(alive, copiers)), 60)
        released.set()
        until(
            lambda: all(driven.get(f"/places/{p}/")["copies"] for p in DESTINATIONS),
            120,
        )

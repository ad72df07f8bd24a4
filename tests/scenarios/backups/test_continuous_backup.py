"""Whole panels record a cluster, recover it, and restore it from only a destination."""

import os
import signal

from tests.scenarios.backups.test_destinations import add_destination, another_panel
from tests.scenarios.backups.test_restore import keys
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.data_loss import lose_process
from tests.scenarios.panels import ports, unique
from tests.support.backups.s3 import s3_server
from tests.support.etcd.continuous_writer import ContinuousWriter
from tests.up.panels import until


def record(driven, name):
    path = f"/clusters/{name}/snapshots/schedule/"
    assert driven.ask("PATCH", path, {"continuous": True})[1]["continuous"]
    until(lambda: window(driven, name)["ranges"])


def window(driven, name):
    return driven.get(f"/clusters/{name}/restore-window/")


def find_recorders(panel):
    return panel.find_running("clusters.engine.change_log.process")


def test_writes_after_the_last_snapshot_are_recovered_and_restored_on_a_new_panel(
    discovery_panel, name, tmp_path
):
    driven = discovery_panel.driven
    driven.succeeded(
        driven.create(name, "local", size=1, accept=["size_one"], **ports(1))
    )
    with s3_server(tmp_path) as url:
        add_destination(driven, url)
        try:
            record(driven, name)
            with ContinuousWriter(endpoints(driven, name)).going_on() as writes:
                until(lambda: len(writes.kept) > 10)
                (recorder,) = find_recorders(driven.panel)
                os.kill(recorder.pid, signal.SIGKILL)
                until(lambda: len(writes.kept) > 30)
            before, last = keys(driven, name), 1 + len(writes.kept)
            until(lambda: window(driven, name)["ranges"][-1]["last_revision"] >= last)
            lose_process(driven.panel, name, driven.members(name)[0]["name"])
            path = f"/clusters/{name}/recover/"
            until(lambda: driven.ask("POST", f"{path}?dry_run=true", {})[1]["snapshot"])

            with another_panel(tmp_path / "new") as fresh:
                add_destination(fresh, url)
                snapshots = f"/clusters/{name}/snapshots/"
                submit_and_wait(fresh, "POST", snapshots, {"at": "latest"})
                rows = fresh.get("/snapshots/")["results"]
                (written,) = (row for row in rows if row["reason"] == "point_in_time")
                other = unique("returned")
                body = {"name": other, "accept": ["size_one"], **ports(1)}
                submit_and_wait(
                    fresh, "POST", f"/snapshots/{written['id']}/restore/", body
                )
                assert keys(fresh, other) == before
                fresh.succeeded(fresh.delete(other))
        finally:
            driven.ask("DELETE", "/places/offsite/?confirm=offsite&accept=only_copies")

    submit_and_wait(
        driven, "POST", path, {"confirm": name, "accept": ["from_snapshot"]}
    )
    assert keys(driven, name) == before
    until(
        lambda: window(driven, name)["gaps"][-1:],
        holds=lambda gaps: gaps and gaps[0]["reason"] == "restored",
    )
    driven.ask(
        "PATCH",
        f"/clusters/{name}/snapshots/schedule/",
        {"continuous": False, "accept": ["less_protection"]},
    )
    until(lambda: not find_recorders(driven.panel))

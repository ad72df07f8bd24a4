"""Recovery and restores choose the newest acknowledged data, on real etcd."""

import shutil
import sys
from datetime import UTC, datetime, timedelta

import pytest

from clusters.etcd.compat import open_client
from tests.scenarios.backups.test_continuous_backup import record, window
from tests.scenarios.backups.test_panel_backup import copy_database
from tests.scenarios.backups.test_restore import keys
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.conftest import driven_panel
from tests.scenarios.data_loss import lose_process
from tests.scenarios.panels import ports, unique
from tests.support import dependencies
from tests.up.panels import until

pytestmark = pytest.mark.guarantee

YEAR = 400 * 86_400  # longer than a token lasts
WARNINGS = "SELECT snapshot_warnings FROM clusters_installation"
FUTURE_SNAPSHOTS = "SELECT key FROM clusters_snapshot WHERE taken_at > %s"
PERIODIC_TASK = "SELECT 1 FROM clusters_installation WHERE last_task_at < %s"
UUID = "SELECT cluster_uuid AS uuid FROM clusters_snapshot"


def write(driven, name, count, tag="a"):
    """Write keys through the first member, and wait until they are recorded."""
    host, _, port = endpoints(driven, name)[0].rpartition(":")
    with open_client(host, int(port), 10.0) as client:
        for number in range(count):
            revision = client.put(f"key-{tag}{number}", "value").header.revision
    until(lambda: window(driven, name)["ranges"][-1]["last_revision"] >= revision)
    return revision


def create_alone(driven, name):
    driven.succeeded(
        driven.create(name, "local", size=1, accept=["size_one"], **ports(1))
    )
    record(driven, name)


def test_recovery_takes_the_writes_that_a_stale_survivor_lacks_from_the_log(
    discovery_panel, name
):
    driven, path = discovery_panel.driven, f"/clusters/{name}"
    driven.succeeded(driven.create(name, "local", **ports()))
    record(driven, name)
    write(driven, name, 5)
    submit_and_wait(driven, "POST", f"{path}/members/etcd3/stop/", {})
    last = write(driven, name, 20, "b")
    for member in ("etcd1", "etcd2"):
        lose_process(driven.panel, name, member)
    driven.await_check(
        name, lambda page: (page["next_act"] or {}).get("offer") == "recover"
    )
    preview = driven.ask("POST", f"{path}/recover/?dry_run=true", {})[1]
    assert f"Revision {last} is the newest in the change log" in preview["lost"]

    report = driven.manage("recover_cluster", name, "--confirm", name, "--wait")
    assert f"(keys: 25, revision {last})" in report
    assert len(keys(driven, name)) == 25


def test_a_recovery_from_the_log_previews_its_leases(discovery_panel, name):
    driven = discovery_panel.driven
    create_alone(driven, name)
    write(driven, name, 3)
    lose_process(driven.panel, name, "etcd1")
    driven.await_check(
        name, lambda page: (page["next_act"] or {}).get("offer") == "recover"
    )
    preview = driven.ask("POST", f"/clusters/{name}/recover/?dry_run=true", {})[1]
    assert "Every lease keeps its ID and its TTL." in str(preview)


def test_a_time_is_restored_in_place_and_a_deleted_cluster_under_its_name(
    discovery_panel, name
):
    driven, path = discovery_panel.driven, f"/clusters/{name}"
    create_alone(driven, name)
    driven.ask("PATCH", f"{path}/snapshots/schedule/", {"window_hours": 720})
    kept = write(driven, name, 3)
    write(driven, name, 4, "discarded")
    body = {"revision": kept, "in_place": True, "confirm": name}
    submit_and_wait(driven, "POST", f"{path}/restore/", body)
    assert len(keys(driven, name)) == 3
    rows = driven.get(f"{path}/snapshots/")["results"]
    (written,) = (row for row in rows if row["reason"] == "point_in_time")
    assert (datetime.fromisoformat(written["expires_at"]) - datetime.now(UTC)).days == 7

    until(lambda: window(driven, name)["gaps"])
    write(driven, name, 2, "b")
    before = keys(driven, name)
    driven.succeeded(driven.delete(name))
    as_new = ("--as", name, "--accept", "size_one")
    newest = ("restore_cluster", name, *as_new)
    assert "The new cluster has no TLS." in driven.manage(*newest, "--dry-run")
    driven.manage(*newest, "--wait")
    assert keys(driven, name) == before
    schedule = driven.get(f"{path}/snapshots/schedule/")
    assert (schedule["continuous"], schedule["window_hours"]) == (True, 720)
    until(lambda: window(driven, name)["ranges"])


@pytest.fixture
def first(tmp_path_factory):
    yield from driven_panel(tmp_path_factory.mktemp("first"), {})


@pytest.fixture
def second(tmp_path_factory):
    yield from driven_panel(tmp_path_factory.mktemp("second"), {})


def test_the_first_request_to_a_second_panel_restores_a_revision_and_the_settings(
    first, second, tmp_path
):
    driven, name, nas = first, unique("lost"), tmp_path / "nas"
    path = f"/clusters/{name}"
    nas.mkdir()
    destination = {"name": name, "address": str(nas), "encryption": False}
    assert driven.ask("POST", "/places/", destination)[0] == 201
    create_alone(driven, name)
    driven.ask("PATCH", f"{path}/snapshots/schedule/", {"hours": 6})
    submit_and_wait(driven, "POST", f"{path}/snapshots/")
    last = write(driven, name, 4)
    until(lambda: any(nas.glob(f"*/changes/*_{last}_*")))
    until(lambda: not driven.get(f"/places/{name}/")["waiting"])
    shutil.copytree(nas, copy := tmp_path / "copy")

    assert (
        second.ask("POST", "/places/", destination | {"address": str(copy)})[0] == 201
    )
    body = {"revision": last - 1, "name": name, "accept": ["size_one"], **ports(1)}
    submit_and_wait(second, "POST", f"{path}/restore/", body)
    assert len(keys(second, name)) == 3
    assert second.get(f"{path}/snapshots/schedule/")["hours"] == 6


@pytest.fixture
def skewed(tmp_path):
    """Yield a panel whose clock is ahead by the seconds in the file `offset`."""
    (offset := tmp_path / "offset").write_bytes(bytes(8))
    library = str(dependencies.clock_library())
    yield from driven_panel(
        tmp_path, {"LD_PRELOAD": library, "CLOCK_AHEAD": str(offset)}
    )


def test_a_wrong_clock_deletes_nothing_and_an_older_database_recovers_the_newest_data(
    skewed, tmp_path
):
    driven, name, nas = skewed, unique("clock"), tmp_path / "nas"
    nas.mkdir()
    future = f"{datetime.now(UTC) + timedelta(days=300):%Y-%m-%d}"

    def step(seconds):
        with (tmp_path / "offset").open("r+b") as file:
            file.write(seconds.to_bytes(8, sys.byteorder, signed=True))

    path, panel = f"/clusters/{name}", driven.panel
    assert (
        driven.ask(
            "POST",
            "/places/",
            {"name": "nas", "address": str(nas), "encryption": False},
        )[0]
        == 201
    )
    create_alone(driven, name)
    kept = write(driven, name, 3)
    write(driven, name, 4, "discarded")
    copy_database(panel.home.database, tmp_path / "backup")
    body = {"revision": kept, "in_place": True, "confirm": name}
    submit_and_wait(driven, "POST", f"{path}/restore/", body)
    until(lambda: window(driven, name)["gaps"])
    first = write(driven, name, 2, "b")
    moment = await_recorded_time(driven, name)
    until(lambda: not driven.get("/places/nas/")["waiting"])
    stored = {*nas.glob("*/*.db"), *panel.home.path.glob("hosts/local/volumes/*")}

    step(YEAR)
    until(lambda: "clock_jumped" in str(driven.rows.ask(WARNINGS)))
    until(lambda: driven.rows.ask(FUTURE_SNAPSHOTS, future))
    assert driven.ask("GET", path + "/")[0] == 401  # expired, but not deleted
    step(0)
    write(driven, name, 2, "c")
    until(lambda: driven.rows.ask(PERIODIC_TASK, future))
    submit_and_wait(driven, "POST", f"{path}/snapshots/")
    assert driven.get(f"{path}/snapshots/")["results"][0]["reason"] == "manual"
    assert driven.get(f"{path}/snapshots/schedule/")["next_at"] < future
    last = write(driven, name, 2, "d")
    times = {moment: first, await_recorded_time(driven, name): last}
    for at, revision in times.items():
        chosen = driven.ask(
            "POST", f"{path}/restore/?dry_run=true", {"at": at, "name": "b"}
        )
        assert chosen[1].get("revision") == revision, chosen
    assert all(file.exists() for file in stored)

    before = keys(driven, name)
    until(lambda: any(nas.glob(f"*/changes/*_{last}_*")))
    panel.end()
    lose_process(panel, name, "etcd1")
    shutil.rmtree(panel.home.path / "snapshots" / driven.rows.ask(UUID)[0]["uuid"])
    for instance in panel.home.path.glob("hosts/local/instances/*/"):
        shutil.rmtree(instance)
    copy_database(tmp_path / "backup", panel.home.database)
    panel.start()
    driven.await_check(
        name, lambda page: (page["next_act"] or {}).get("offer") == "recover"
    )
    body = {"confirm": name, "accept": ["from_snapshot"]}
    submit_and_wait(driven, "POST", f"{path}/recover/", body)
    assert keys(driven, name) == before


def await_recorded_time(driven, name):
    """Return the current time, once the change log has passed it."""
    now = datetime.now(UTC)
    until(
        lambda: datetime.fromisoformat(window(driven, name)["ranges"][-1]["end"]) > now
    )
    return now.isoformat()

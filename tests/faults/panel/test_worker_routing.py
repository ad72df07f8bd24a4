"""Two workers with separate homes on one PostgreSQL and Redis."""

import os
import signal
from contextlib import suppress

import psutil
import psycopg
import pytest
import redis

from tests.faults.panel.breakable_panel import TIMEOUT, breakable, database
from tests.faults.panel.private_servers import own_redis
from tests.scenarios.changes import submit_and_wait
from tests.up.panels import until


@pytest.fixture
def panel(tmp_path):
    with own_redis(tmp_path) as broker, database() as url:
        broker.start()
        with breakable(tmp_path, database=url, broker=broker.url) as started:
            yield started


@pytest.fixture
def far_home(panel, tmp_path):
    """Return a second home, which shares only the secret key and the snapshots."""
    home = tmp_path / "far"
    (home / "run").mkdir(parents=True)
    (panel.panel.home.path / "snapshots").mkdir(exist_ok=True)
    for name in ("secret_key", "snapshots"):
        (home / name).symlink_to(panel.panel.home.path / name)
    yield home
    panel.end_others()
    for process in psutil.process_iter():
        with suppress(psutil.Error):
            if any(str(home) in argument for argument in process.cmdline()):
                process.kill()


def start_far_worker(panel, home):
    return panel.start_another(
        "-m", "etcdpanel.worker", ETCDPANEL_HOME=str(home), ETCDPANEL_WORKER_NAME="Far"
    )


def execute(panel, statement):
    url = panel.panel.environment["ETCDPANEL_DATABASE_URL"]
    with psycopg.connect(url, autocommit=True) as connection:
        cursor = connection.execute(statement)
        return cursor.fetchall() if cursor.description else []


def volumes(home):
    return [path.name for path in home.glob("hosts/*/volumes/*-data")]


def state(panel, name):
    return panel.get(f"/clusters/{name}/")["verdict"]["state"]


def test_each_worker_runs_and_checks_only_its_own_process_host(panel, far_home):
    worker = start_far_worker(panel, far_home)
    body = {"name": "far", "kind": "process", "worker": "far"}
    assert panel.ask("POST", "/hosts/", body)[0] == 201
    until(lambda: panel.get("/hosts/far/")["usable"], TIMEOUT)

    creates = panel.begin("near"), panel.begin("away", hosts=["far"])
    for operation in creates:
        panel.succeeded(operation)
    submit_and_wait(panel, "POST", "/clusters/away/snapshots/", {})
    snapshot = panel.get("/clusters/away/snapshots/")["results"][0]
    submit_and_wait(panel, "POST", f"/snapshots/{snapshot['id']}/verify/", {})

    assert volumes(panel.panel.home.path) == ["near-etcd1-data"]
    assert volumes(far_home) == ["away-etcd1-data"]
    assert not (panel.panel.home.path / "hosts/far").exists()
    until(lambda: state(panel, "near") == state(panel, "away") == "healthy", TIMEOUT)

    # Without its worker, the host says so and its work waits in the worker's queue.
    os.killpg(worker.pid, signal.SIGKILL)
    worker.wait()
    waiting = panel.delete("away")
    with redis.Redis.from_url(panel.panel.environment["ETCDPANEL_REDIS_URL"]) as broker:
        until(
            lambda: any(
                waiting.encode() in m for m in broker.lrange("worker.far", 0, -1)
            )
        )
        execute(
            panel,
            "UPDATE clusters_observation SET seen_at = seen_at - interval '1 minute'"
            " WHERE host_id = (SELECT id FROM clusters_host WHERE name = 'far')",
        )
        until(lambda: panel.get("/hosts/far/")["code"] == "worker_absent", TIMEOUT)
        assert panel.operation(waiting)["state"] == "queued"

        start_far_worker(panel, far_home)
        panel.succeeded(waiting)
        until(lambda: not broker.llen("worker.far"), TIMEOUT)

    assert volumes(far_home) == []
    until(lambda: panel.get("/hosts/far/")["usable"], TIMEOUT)
    statuses = execute(panel, "SELECT DISTINCT status FROM clusters_statetransition")
    assert ("healthy",) in statuses
    assert ("lost",) not in statuses
    panel.remove("near")

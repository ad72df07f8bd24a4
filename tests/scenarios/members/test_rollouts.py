"""`apply`, the upgrade of many clusters and automatic defragmentation, on real etcd."""

import json
import os
import signal

import psutil
import pytest

from clusters.etcd.compat import open_client
from tests.scenarios.conftest import driven_panel
from tests.scenarios.panels import ports
from tests.support.etcd.continuous_writer import ContinuousWriter
from tests.support.plain import PLAIN
from tests.up.panels import is_monitor, until


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    yield from driven_panel(tmp_path_factory.mktemp("rollouts"), {})


def define(name, size, **more):
    return {
        **PLAIN,
        "name": name,
        "hosts": ["local"],
        "size": size,
        "version": "3.5",
        **ports(size),
        **more,
    }


def await_rollout(api, answer, holds=lambda found: found["is_over"]):
    return until(lambda: api.get(f"/rollouts/{answer['rollout']}/"), 400, holds=holds)


def apply(api, *clusters):
    status, answer = api.ask("POST", "/apply/", {"clusters": clusters})
    assert status == 202, answer
    done = await_rollout(api, answer)
    assert done["state"] == "succeeded", done


def test_a_file_is_applied_under_a_writer(api, tmp_path):
    clusters = [define("one", 3), define("two", 1), define("three", 1)]
    apply(api, *clusters)
    port = clusters[0]["client_ports"][0]
    writer = ContinuousWriter([f"127.0.0.1:{n}" for n in clusters[0]["client_ports"]])
    clusters[0] |= {"size": 5, "version": "3.6", "options": {"log_level": "warn"}}
    with writer.going_on():
        apply(api, *clusters)
    assert writer.kept
    assert writer.missing(f"127.0.0.1:{port}") == set()
    assert [m["version"][:3] for m in api.started("one")] == ["3.6"] * 5
    assert api.ask("POST", "/apply/", {"clusters": clusters})[1]["unchanged"] == 3
    (file := tmp_path / "one.yaml").write_text(
        api.manage("export_cluster", "one", "--format=definition")
    )
    assert (
        json.loads(api.manage("apply", str(file), "--check", "--json"))["unchanged"]
        == 1
    )

    with open_client("127.0.0.1", port, 30) as client:
        for _ in range(8):
            revision = client.put("large", b"x" * 1_000_000).header.revision
        client.compact(revision, physical=True)
        client.put("after", "the compaction")
    body = {"enabled": True, "min_size": "5MB"}
    assert api.ask("PUT", "/clusters/one/auto-defragment/", body)[0] == 200
    until(lambda: all(0 < (m["db_size"] or 0) < 4e6 for m in api.members("one")), 120)
    for cluster in clusters:  # their members would slow the next test down
        api.succeeded(api.delete(cluster["name"]))


def test_upgrades_stop_at_the_third_of_five_clusters(api):
    names = [f"c{n}" for n in range(1, 6)]
    apply(api, *(define(name, 1) for name in names))
    body = {
        "clusters": names,
        "version": "3.7",
        "observe_seconds": 2,
        "accept": ["breaks_quorum"],
    }
    status, answer = api.ask("POST", "/upgrades/", body)
    assert status == 202, answer
    assert api.ask("PATCH", "/clusters/c3/", {"hands_off": True})[0] == 200
    stop = {"accept": ["breaks_quorum"], "confirm": "c3"}
    api.succeeded(
        api.ask("POST", "/clusters/c3/members/etcd1/stop/", stop)[1]["operation"]
    )
    await_rollout(
        api, answer, lambda found: found["clusters"][0]["state"] == "succeeded"
    )
    for process in psutil.Process(api.panel.process.pid).children(recursive=True):
        if is_monitor(process):  # which advances rollouts
            os.kill(process.pid, signal.SIGKILL)
    assert await_rollout(api, answer)["state"] == "failed"
    found = [api.get(f"/clusters/{name}/")["version"][:3] for name in names]
    assert found == ["3.7", "3.7", "3.5", "3.5", "3.5"]
    until(lambda: "left untouched: 2" in json.dumps(api.get("/alerts/")), 120)

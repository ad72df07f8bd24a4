"""Upgrades of clusters whose WAL has entries of etcd 3.4."""

import json
import re
import subprocess
import threading
from contextlib import contextmanager, suppress

import pytest

from clusters.core.etcd.default_options import COMPACTION, NARROW_CORS
from clusters.etcd.compat import open_client
from clusters.etcd.http import http_get
from tests.scenarios.changes import endpoints
from tests.scenarios.discovery_setup import KINDS, version
from tests.scenarios.panels import is_healthy, ports, unique
from tests.support import dependencies
from tests.support.ports import free_ports

MARKED = "members_marked_removed"
SINGLE = ("--accept", "breaks_quorum", "--confirm")
# Earlier releases of the panel restarted each member only once.
EARLIER_UPGRADE = """
from unittest import mock
from clusters import actions
from clusters.queries import ChangeRequest
request = ChangeRequest(kind="upgrade", version="{version}")
with mock.patch("clusters.queries.members.changes.build_replay_request") as build:
    build.return_value = dict()
    actor = actions.Actor(user=None, via="command")
    consent = dict(accept=["breaks_quorum"], confirm="{name}")
    change = actions.change_members(actor, "{name}", request, **consent)
print(change.pk)
"""


@pytest.fixture
def driven(discovery_panel):
    return discovery_panel.driven


@pytest.fixture
def other(driven):
    """The name of a second cluster, which is removed after the test."""
    chosen = unique("other")
    yield chosen
    status, answer = driven.ask(
        "DELETE", f"/clusters/{chosen}/?confirm={chosen}&snapshot=false"
    )
    if status == 202:
        driven.succeeded(answer["operation"])


@pytest.fixture
def source(tmp_path):
    """The endpoint of an etcd 3.4 with one key, which the panel did not create."""
    client, peer = (f"http://127.0.0.1:{port}" for port in free_ports(2))
    command = [
        dependencies.etcd_dir("3.4") / "etcd",
        f"--data-dir={tmp_path / 'source'}",
        f"--listen-client-urls={client}",
        f"--advertise-client-urls={client}",
        f"--listen-peer-urls={peer}",
        f"--initial-advertise-peer-urls={peer}",
        f"--initial-cluster=default={peer}",
    ]
    with subprocess.Popen(command, stderr=subprocess.DEVNULL) as process:
        try:
            etcdctl(client, "--command-timeout=25s", "put", "a", "b")
            yield client.removeprefix("http://")
        finally:
            process.kill()


def create(driven, name, host="local", size=3, line="3.4", **wanted):
    wanted |= {"size": size, "version": version(line), **ports(size)}
    driven.succeeded(driven.create(name, host, **wanted))
    driven.await_check(name, is_healthy)


def run(driven, name, *words):
    driven.manage(*words, "--wait")
    driven.await_check(name, is_healthy)


def replace_member(driven, name, member):
    run(driven, name, "replace_member", name, member, "--accept", "member_not_lost")


def upgrade(driven, name, *flags, lines=("3.5", "3.6")):
    for line in lines:
        run(driven, name, "upgrade_cluster", name, version(line), *flags)


def upgrade_as_earlier_release(driven, name, line):
    script = EARLIER_UPGRADE.format(name=name, version=version(line))
    return driven.ended(driven.manage("shell", "-c", script).split()[-1])


def assert_all_serve_on_3_6(driven, name):
    cluster = driven.await_check(name, is_healthy)
    assert {row["version"] for row in driven.started(name)} == {version("3.6")}
    assert (cluster["drift"], cluster["options"]) == ([], COMPACTION | NARROW_CORS)


@contextmanager
def client_of(driven, name):
    host, _, port = endpoints(driven, name)[0].rpartition(":")
    client = open_client(host, int(port), 5.0)
    try:
        yield client
    finally:
        client.close()


def ask_health(addresses):
    for address in addresses:
        with suppress(OSError):
            http_get(address, "/health", 1.0)


@contextmanager
def probing_health(addresses):
    stop = threading.Event()

    def probe():
        while not stop.wait(0.1):
            ask_health(addresses)

    ask_health(addresses)
    thread = threading.Thread(target=probe)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


@pytest.mark.parametrize("host", KINDS)
def test_empty_cluster_with_a_health_probe_stays_empty(driven, host, name):
    create(driven, name, host)
    with probing_health(endpoints(driven, name)):
        upgrade(driven, name)
    assert_all_serve_on_3_6(driven, name)
    with client_of(driven, name) as client:
        assert client.get_all_response().header.revision == 1
    replace_member(driven, name, "etcd2")


def test_grown_cluster_with_a_replaced_member_in_a_rollout(driven, name):
    create(driven, name, size=1)
    with client_of(driven, name) as client:
        client.put("a", "b")
    run(driven, name, "resize_cluster", name, "3")
    replace_member(driven, name, "etcd1")
    ask_health(endpoints(driven, name))
    run(driven, name, "apply", str(write_definition(driven, name, "3.5")))
    goal = ("--version", version("3.6"), "--observe", "1s")
    run(driven, name, "upgrade_clusters", name, *goal)
    assert_all_serve_on_3_6(driven, name)
    with client_of(driven, name) as client:
        assert client.get("a")[0] == b"b"


def write_definition(driven, name, line):
    path = driven.panel.home.path.parent / f"{name}.yaml"
    path.write_text(
        json.dumps({"clusters": [{"name": name, "version": version(line)}]})
    )
    return path


def test_restored_cluster_with_tls_and_authentication(driven, name):
    create(driven, name, tls=True)
    driven.manage("enable_auth", name, "--accept", "gateway_clients_refused")
    run(driven, name, "snapshot_cluster", name)
    run(driven, name, "restore_cluster", name, "--in-place", "--confirm", name)
    upgrade(driven, name, "--accept", "upgrade_with_auth")
    assert_all_serve_on_3_6(driven, name)


@pytest.mark.parametrize("size", [1, 3])
def test_cluster_that_the_panel_probes_without_credentials(driven, name, size):
    create(driven, name, size=size)
    for words in (("user", "add", "root:secret"), ("auth", "enable")):
        etcdctl(endpoints(driven, name)[0], *words)
    driven.await_check(name)
    flags = ("--accept", "upgrade_with_auth", *SINGLE, name)
    body = {"version": version("3.5"), "snapshot": False, "confirm": name}
    body["accept"] = ["upgrade_with_auth", "breaks_quorum"]
    _, answer = driven.ask("POST", f"/clusters/{name}/upgrade/", body)
    done = driven.ended(answer["operation"])
    # Only a leader with other members needs credentials, to hand over.
    if size > 1:
        assert (done["state"], done["code"]) == ("rejected", "login_needed")
    else:
        assert done["state"] == "succeeded"
    login = {"user": "root", "password": "secret"}
    status, answer = driven.ask("PUT", f"/clusters/{name}/credentials/", login)
    assert status == 200, answer
    driven.await_check(name)
    upgrade(driven, name, *flags, lines=("3.5", "3.6") if size > 1 else ("3.6",))
    assert_all_serve_on_3_6(driven, name)


def etcdctl(endpoint, *words):
    binary = dependencies.etcd_dir("3.4") / "etcdctl"
    command = [binary, f"--endpoints={endpoint}", *words]
    return subprocess.check_output(command, env={}, text=True, timeout=30).strip()


def find_marked(driven, name):
    """Return the members that the check-up reports, and its advice."""
    items = driven.get(f"/clusters/{name}/checkup/")["items"]
    text = json.dumps([item for item in items if item["code"] == MARKED])
    return sorted(set(re.findall(r"etcd\d\b", text))), text


def test_damage_by_an_earlier_release_is_refused_until_cured(driven, name):
    create(driven, name)
    ask_health(endpoints(driven, name))
    assert upgrade_as_earlier_release(driven, name, "3.5")["state"] == "succeeded"
    driven.await_check(name, is_healthy)
    path, body = f"/clusters/{name}/upgrade/", {"version": version("3.6")}
    done = driven.ended(driven.ask("POST", path, body)[1]["operation"])
    assert (done["state"], done["code"]) == ("rejected", MARKED)
    assert not [
        s for s in done["steps"] if s["kind"] == "stop_member" and s["started_at"]
    ]
    marked, _ = find_marked(driven, name)
    assert len(marked) == 2
    status, answer = driven.ask("POST", path, body)
    assert status in {400, 409}
    assert f"member replace {name} {marked[0]}" in json.dumps(answer)
    for member in marked:
        replace_member(driven, name, member)
    assert find_marked(driven, name)[0] == []
    upgrade(driven, name, lines=("3.6",))
    assert_all_serve_on_3_6(driven, name)


def test_damaged_single_member_is_cured_as_advised(driven, name):
    create(driven, name)
    # The WAL adds the members in the order of their IDs, and the first is not marked.
    last = max(driven.started(name), key=lambda row: int(row["id"], 16))["name"]
    for row in driven.members(name):
        if row["name"] != last:
            flags = ("--accept", "size_even", "--confirm", row["name"])
            run(driven, name, "remove_member", name, row["name"], *flags)
    assert upgrade_as_earlier_release(driven, name, "3.5")["state"] == "succeeded"
    run(driven, name, "snapshot_cluster", name)
    marked, advice = find_marked(driven, name)
    assert marked == [last]
    assert f"cluster resize {name} 3" in advice
    run(driven, name, "resize_cluster", name, "3")
    replace_member(driven, name, last)
    upgrade(driven, name, lines=("3.6",))
    assert_all_serve_on_3_6(driven, name)


def test_health_requests_are_named_as_the_cause_and_a_retry_succeeds(driven, name):
    create(driven, name, size=1)
    ask_health(endpoints(driven, name))
    assert upgrade_as_earlier_release(driven, name, "3.5")["state"] == "succeeded"
    driven.await_check(name, is_healthy)
    assert upgrade_as_earlier_release(driven, name, "3.6")["code"] == "v2_requests_left"
    driven.await_check(name, is_healthy)
    upgrade(driven, name, *SINGLE, name, lines=("3.6",))
    assert_all_serve_on_3_6(driven, name)


def test_expelled_members_are_recovered_without_advice_to_start_them(driven, name):
    create(driven, name)
    assert upgrade_as_earlier_release(driven, name, "3.5")["state"] == "succeeded"
    driven.await_check(name, is_healthy)
    assert upgrade_as_earlier_release(driven, name, "3.6")["state"] != "succeeded"
    driven.await_check(name, lambda cluster: cluster["verdict"]["state"] == "no_quorum")
    accept = ("--accept", "empties_cluster")  # it never had keys
    run(driven, name, "recover_cluster", name, "--confirm", name, *accept)


def test_snapshot_of_3_4_is_restored_into_3_6(driven, name, other):
    create(driven, name)
    ask_health(endpoints(driven, name))
    run(driven, name, "snapshot_cluster", name)
    target = ("--as", other, "--version", version("3.6"))
    run(driven, other, "restore_cluster", name, *target)
    run(driven, other, "restart_cluster", other)
    assert_all_serve_on_3_6(driven, other)


def test_source_on_3_4_is_migrated_into_3_5_and_upgraded(driven, name, other, source):
    ask_health([source])
    run(driven, other, "connect_cluster", other, f"--endpoints={source}")
    create(driven, name, line="3.5")
    driven.manage("migration", "rehearse", other, name, "--wait")
    run(driven, name, "migration", "cut-over", other, name, "--confirm", name)
    driven.manage("migration", "end", name)
    upgrade(driven, name, lines=("3.6",))
    assert_all_serve_on_3_6(driven, name)
    with client_of(driven, name) as client:
        assert client.get("a")[0] == b"b"

"""`make demo` from scratch: it starts three members and cleans up completely."""

import re
import time

import pytest

from tests.scenarios.demo_environments import Containers, Fetched, Processes
from tests.scenarios.panels import PanelClient, etcdctl
from tests.support.ports import free_port
from tests.up.panels import Panel, until

ROW = re.compile(r"^(etcd\d) +([0-9a-f]+) +started +(?:voter|leader) ", re.MULTILINE)


@pytest.fixture(params=[Containers, Processes, Fetched])
def demo_host(request):
    return request.param()


@pytest.fixture
def panel(demo_host, tmp_path):
    panel = Panel(tmp_path / "var", free_port(), **demo_host.environment())
    panel.reserve_broker_port()
    yield panel
    panel.command("stop")
    panel.end()
    demo_host.clear(panel)


def run_command(panel, command):
    done = panel.command(command)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def parse_output(printed):
    """Return member names by ID and an endpoint from the demo's output."""
    endpoint = re.search(r"--endpoints=([^, ]+)", printed)[1]
    return {number: name for name, number in ROW.findall(printed)}, endpoint


def has_expected_warning(demo_host, panel, printed):
    cluster = PanelClient(panel).get("/clusters/demo/")
    marks = {mark["code"] for mark in cluster["marks"]}
    warned = "it can corrupt data" in printed
    return ("release_corrupting" in marks) == demo_host.corrupts == warned


def test_demo_starts_three_members_and_cleans_up(demo_host, panel, record_property):
    began = time.monotonic()
    printed = run_command(panel, "demo")
    record_property("seconds_to_the_table", round(time.monotonic() - began, 1))
    words = f"3 members of etcd {demo_host.version()} as {demo_host.words}."
    assert f"Creating demo: {words}" in printed
    assert demo_host.why in printed
    assert "It has no TLS. Any program or web page on" in printed
    assert re.search(r"login  admin / \S{20}", printed)
    shown, endpoint = parse_output(printed)
    assert sorted(shown.values()) == ["etcd1", "etcd2", "etcd3"]
    assert shown == etcdctl(demo_host.etcdctl, endpoint)
    assert has_expected_warning(demo_host, panel, printed)
    members = demo_host.members(panel)
    assert len(members) == 3
    assert "The cluster demo already exists." in run_command(panel, "demo")
    assert demo_host.members(panel) == members
    assert "Members keep running." in run_command(panel, "stop")
    assert panel.pids() == {}
    assert demo_host.members(panel) == members
    assert shown == etcdctl(demo_host.etcdctl, endpoint)
    assert "Deleting the cluster demo." in run_command(panel, "demo-clean")
    until(lambda: demo_host.left(panel) == [])
    assert list(panel.home.path.glob("snapshots/**/*.db")) == []
    assert panel.pids() == {}

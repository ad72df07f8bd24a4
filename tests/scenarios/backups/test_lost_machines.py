"""A machine with two of three members is lost, and later returns with stale data."""

import socket
import time
from contextlib import ExitStack

import pytest

from clusters.etcd.compat import etcd3
from tests.scenarios.backups.test_recovery import keys
from tests.scenarios.backups.test_restore_kills import wait_for_random_step, write
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.operations.test_worker_kills import dice, kill_group
from tests.scenarios.overlay_machines import NETWORK, run_machines
from tests.scenarios.panels import (
    PASSWORD,
    PanelClient,
    find_containers,
    home_of,
    is_healthy,
    ports,
    unique,
)
from tests.support import dependencies
from tests.support.etcd.continuous_writer import ContinuousWriter
from tests.support.ports import free_port
from tests.up.panels import Panel, until

__all__ = ["dice"]

LINE = "3.6"
# Hosts are checked every 10 s and clusters every 5 s; the rest allows for load.
OBSERVE_SECONDS = 120.0


@pytest.fixture(scope="module")
def racks(tmp_path_factory):
    folder = tmp_path_factory.mktemp("racks")
    with run_machines(folder, 2, dependencies.etcd_dir(LINE).name) as racks:
        yield racks


@pytest.fixture(scope="module")
def driven(racks, tmp_path_factory):
    """Yield a panel that knows both machines; this thread is in their namespace."""
    wanted = {
        "ETCDPANEL_ETCD_DIRS": str(dependencies.etcd_dir(LINE)),
        "ETCDPANEL_ADMIN_PASSWORD": PASSWORD,
        "DOCKER_HOST": racks[0].url,
    }
    panel = Panel(home_of(tmp_path_factory.mktemp("panel")), free_port(), **wanted)
    try:
        driven = PanelClient(panel.start())
        row = f"name='rack2', kind='docker', address='{racks[1].url}'"
        line = f"from clusters.models import Host; Host.objects.create({row})"
        driven.manage("shell", "-c", line)
        until(lambda: usable(driven)["rack2"], OBSERVE_SECONDS)
        yield driven
    finally:
        panel.end()


@pytest.fixture(autouse=True)
def _keep_stacks_after_a_failure(racks, request):
    """An engine has been seen to hang when several of its containers stop at once."""
    failed_before = request.session.testsfailed
    yield
    if request.session.testsfailed > failed_before:
        for rack in racks:
            rack.keep_stacks()


def usable(driven):
    hosts = driven.get("/hosts/")["results"]
    return {host["name"]: host["usable"] for host in hosts}


@pytest.fixture
def spread(driven, racks):
    """Yield a cluster with keys: two members on the first machine, one on the
    second.
    """
    name = unique("spread")
    until(lambda: usable(driven)["docker"], OBSERVE_SECONDS)
    wanted = {"hosts": ["docker", "rack2"], "network": NETWORK, **ports()}
    version = dependencies.etcd_dir(LINE).name
    driven.succeeded(driven.create(name, "docker", version=version, **wanted))
    with ContinuousWriter(endpoints(driven, name)).going_on() as writes:
        until(lambda: len(writes.kept) > 20)
    yield name
    driven.succeeded(driven.delete(name))


def list_objects(rack, name):
    client = rack.client()
    found = [one.name for one in find_containers(client, name)]
    volumes = [one.name for one in client.volumes.list(filters={"name": name})]
    client.close()
    return found, volumes


def state(driven, name):
    return driven.get(f"/clusters/{name}/")["verdict"]["state"]


@pytest.mark.parametrize("are_taken", [False, True])
def test_recovered_cluster_ignores_a_machine_that_returns(
    driven, racks, spread, are_taken, record_property
):
    """Stale members cannot start while the new ones hold their ports.

    If the ports differ, the two serve stale data until the panel removes them.
    """
    name, first = spread, racks[0]
    members = driven.members(name)
    old = [row["endpoint"] for row in members if row["host"] == "docker"]
    assert len(old) == 2
    before = keys(members[1]["endpoint"])
    first.die()
    until(lambda: usable(driven)["docker"] is False, OBSERVE_SECONDS)
    until(lambda: state(driven, name) == "no_quorum", OBSERVE_SECONDS)

    with ExitStack() as stack:
        for endpoint in old if are_taken else ():
            port = int(endpoint.rpartition(":")[2])
            stack.enter_context(socket.create_server(("127.0.0.1", port)))
        body = {"confirm": name, "accept": ["superseded_may_serve"]}
        submit_and_wait(driven, "POST", f"/clusters/{name}/recover/", body)
    now = driven.started(name)
    assert {row["host"] for row in now} == {"rack2"}
    assert old == [m["endpoint"] for m in now if m["endpoint"] in old] or are_taken
    for row in now:
        assert keys(row["endpoint"]) == before

    first.start()
    began, answered = time.monotonic(), 0.0

    def are_removed():
        nonlocal answered
        if are_taken and serves_keys(old[0]):
            answered = time.monotonic() - began
        return not list_objects(first, name)[0]

    until(are_removed, OBSERVE_SECONDS)
    record_property("old_members_answered_for", round(answered, 1))
    record_property("ended_after", round(time.monotonic() - began, 1))
    assert len(list_objects(first, name)[1]) == 2, "their data is kept"
    driven.await_check(name, is_healthy)
    assert [row["id"] for row in driven.members(name)] == [row["id"] for row in now]
    for row in now:
        assert keys(row["endpoint"]) == before


def serves_keys(endpoint):
    try:
        return bool(keys(endpoint))
    except etcd3.exceptions.Etcd3Exception:
        return False


@pytest.fixture
def kept(driven, racks):
    """Yield a single-machine cluster with a snapshot and one newer key."""
    name = unique("kept")
    until(lambda: usable(driven)["rack2"], OBSERVE_SECONDS)
    version = dependencies.etcd_dir(LINE).name
    wanted = {"hosts": ["rack2"], "version": version, **ports()}
    driven.succeeded(driven.create(name, "rack2", **wanted))
    write(driven, name, "key-1", "key-2")
    submit_and_wait(driven, "POST", f"/clusters/{name}/snapshots/")
    (row,) = driven.get(f"/clusters/{name}/snapshots/")["results"]
    write(driven, name, "key-3")
    yield name, row["id"], racks[1]
    driven.succeeded(driven.delete(name))


@pytest.mark.parametrize("is_cancelled", [False, True])
@pytest.mark.parametrize("moment", range(5))
def test_killed_restore_on_docker_leaves_nothing_half_done(
    driven, kept, dice, moment, is_cancelled, record_property
):
    """Also after a cancel, when its containers could still hold the new volumes."""
    name, snapshot, rack = kept
    body = {"in_place": True, "confirm": name}
    status, answer = driven.ask("POST", f"/snapshots/{snapshot}/restore/", body)
    assert status == 202, answer
    operation = answer["operation"]
    wait_for_random_step(driven, operation, dice)
    kill_group(driven)
    if is_cancelled:
        driven.ask("POST", f"/operations/{operation}/cancel/")
    state = driven.ended(operation)["state"]
    record_property("state", state)
    assert state in ({"succeeded", "cancelled"} if is_cancelled else {"succeeded"})
    then = {b"key-1", b"key-2"} | (set() if state == "succeeded" else {b"key-3"})
    for endpoint in endpoints(driven, name):
        assert keys(endpoint) == then
    # The snapshot's daily verification briefly has a container and a volume too.
    counts = (3, 6 if state == "succeeded" else 3)
    until(
        lambda: list_objects(rack, name),
        holds=lambda found: tuple(map(len, found)) == counts,
    )

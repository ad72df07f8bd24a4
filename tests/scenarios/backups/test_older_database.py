"""The panel's advice heals real members that differ from its database."""

import re
import shutil
import subprocess
from contextlib import ExitStack, closing

import psutil
import pytest

from tests.incidents.real_follower import RealFollower
from tests.scenarios.backups.test_panel_backup import client_of, copy_database
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.conftest import driven_panel
from tests.scenarios.discovery_setup import KINDS, version
from tests.scenarios.panels import (
    engine_client,
    find_containers,
    find_member_processes,
    ports,
    remove_containers,
    unique,
)
from tests.support.ports import free_port
from tests.support.tls.tls_clients import etcdctl
from tests.up.panels import until

pytestmark = pytest.mark.guarantee

# The size before, the request, and the size after.
CHANGES = {
    "shrink": (3, "resize/", {"size": 1, "accept": ["single_member"]}, 1),
    "grow": (1, "resize/", {"size": 3}, 3),
    "replace": (3, "members/etcd2/replace/", {"accept": ["member_not_lost"]}, 3),
}


@pytest.fixture
def driven(tmp_path):
    yield from driven_panel(tmp_path, {})


@pytest.fixture
def prefix():
    chosen = unique("older")
    yield chosen
    remove_containers(chosen)


def put(endpoint, *keys):
    for key in keys:
        until(
            lambda key=key: (
                not etcdctl("3.6", endpoint, None, "put", key, "v").returncode
            )
        )


def read_keys(driven, name):
    """Return the keys, which all members must have."""
    found = set()
    for endpoint in endpoints(driven, name):
        with client_of(endpoint) as client:
            found.add(frozenset(meta.key.decode() for _, meta in client.get_all()))
    (keys,) = found
    return keys


def kill(processes):
    for process in processes:
        process.kill()
    assert not psutil.wait_procs(processes, timeout=60)[1]


def stop_members(driven, name):
    kill(find_member_processes(driven.panel, name))
    with closing(engine_client()) as engine:
        for container in find_containers(engine, name):
            if container.status == "running":
                container.kill()


def remove_process(panel, name, member):
    """Remove a member's process and its folder, and keep its data."""
    processes = find_member_processes(panel, name)
    kill([p for p in processes if f"--name={member}" in p.cmdline()])
    (folder,) = panel.home.path.glob(f"**/instances/{name}-{member}")
    shutil.rmtree(folder)


def await_code(driven, name, code):
    def is_shown(cluster):
        return cluster["verdict"]["code"] == code and not cluster["operation"]

    return driven.await_check(name, is_shown)


def list_alerts(driven, name):
    """Return the rules whose condition holds for the cluster."""
    return {
        alert["rule"]
        for alert in driven.get("/alerts/")["results"]
        if alert["subject"] == name
        and alert["state"] != "resolved"
        and not alert["is_recovering"]
    }


@pytest.mark.parametrize("are_down", [False, True], ids=["running", "down"])
@pytest.mark.parametrize("host", KINDS)
def test_the_advice_after_an_older_database_keeps_every_write(
    prefix, driven, host, are_down, tmp_path
):
    panel, backup = driven.panel, tmp_path / "backup"
    names = {f"{prefix}-{change}": change for change in CHANGES}
    for name, change in names.items():
        size = CHANGES[change][0]
        wanted = ports(size) | {"size": size, "version": version("3.6")}
        driven.succeeded(driven.create(name, host, **wanted))
        put(endpoints(driven, name)[0], "before")
    copy_database(panel.home.database, backup)
    for name, change in names.items():
        _, path, body, _ = CHANGES[change]
        confirm = {"confirm": name} if change == "shrink" else {}
        submit_and_wait(driven, "POST", f"/clusters/{name}/{path}", body | confirm)
        put(endpoints(driven, name)[0], "after")
    current = {name: endpoints(driven, name) for name in names}

    panel.end()
    for name in names if are_down else ():
        stop_members(driven, name)
    copy_database(backup, panel.home.database)
    panel.start()

    for name, change in names.items():
        cluster = await_code(driven, name, "definition_outdated")
        differences = " ".join(cluster["outdated"]["differences"])
        assert "was recreated" not in differences
        assert "could not check" not in differences
        if change == "shrink" or not are_down:
            assert cluster["verdict"]["state"] == "degraded"
            until(lambda name=name: list_alerts(driven, name) == {"needs_attention"})
        follower = RealFollower(driven, name)
        follower.follow()
        assert follower.actions == ["adopt"]
        assert endpoints(driven, name) == current[name]
        assert len(current[name]) == CHANGES[change][3]
        assert read_keys(driven, name) == {"before", "after"}


@pytest.mark.parametrize("state", ["running", "down", "without a process"])
def test_one_adoption_drops_the_members_whose_ports_were_reused(
    prefix, driven, state, tmp_path
):
    name, panel, backup = prefix, driven.panel, tmp_path / "backup"
    path = f"/clusters/{name}/"
    wanted = ports(5) | {"size": 5, "version": version("3.6")}
    driven.succeeded(driven.create(name, "local", **wanted))
    put(endpoints(driven, name)[0], "before")
    before = endpoints(driven, name)
    copy_database(panel.home.database, backup)
    for member in ("etcd5", "etcd4", "etcd3"):
        query = f"confirm={member}&accept=size_even"
        submit_and_wait(driven, "DELETE", f"{path}members/{member}/?{query}")
    submit_and_wait(driven, "POST", f"{path}resize/", {"size": 3})
    put(endpoints(driven, name)[0], "after")
    assert endpoints(driven, name) == before[:3]

    def list_members():
        members = driven.await_check(name)["members"]
        return [(member["name"], member["id"]) for member in members]

    current = list_members()
    panel.end()
    if state == "down":
        stop_members(driven, name)
    elif state == "without a process":
        remove_process(panel, name, "etcd6")
    copy_database(backup, panel.home.database)
    panel.start()

    differences = await_code(driven, name, "definition_outdated")["outdated"]
    assert "etcd3 is no longer a member." in differences["differences"]
    follower = RealFollower(driven, name)
    follower.follow()
    assert follower.actions == ["adopt"]
    assert list_members() == current
    assert read_keys(driven, name) == {"before", "after"}


@pytest.mark.parametrize("host", KINDS)
def test_newer_members_of_which_only_the_volumes_are_left_form_the_quorum(
    prefix, driven, host, tmp_path
):
    name, panel, backup = prefix, driven.panel, tmp_path / "backup"
    wanted = ports(1) | {"size": 1, "version": version("3.6")}
    driven.succeeded(driven.create(name, host, **wanted))
    copy_database(panel.home.database, backup)
    submit_and_wait(driven, "POST", f"/clusters/{name}/resize/", {"size": 3})
    current = endpoints(driven, name)
    put(current[0], "after")

    panel.end()
    stop_members(driven, name)
    for folder in list(panel.home.path.glob(f"**/instances/{name}-*")):
        shutil.rmtree(folder)
    with closing(engine_client()) as engine:
        for container in find_containers(engine, name):
            container.remove(force=True)
    copy_database(backup, panel.home.database)
    panel.start()

    await_code(driven, name, "definition_outdated")
    follower = RealFollower(driven, name)
    follower.follow()
    assert follower.actions == ["adopt"]
    assert endpoints(driven, name) == current
    assert read_keys(driven, name) == {"after"}


def start_forced(stack, command):
    """Start a member by hand. Were its peer port reachable, the others would exit."""
    flags = [word for word in command if not word.startswith("--listen-peer-urls")]
    own = ("--force-new-cluster", f"--listen-peer-urls=http://127.0.0.1:{free_port()}")
    process = subprocess.Popen([*flags, *own], stderr=subprocess.DEVNULL)
    stack.callback(process.wait)
    stack.callback(process.kill)


def test_a_delete_keeps_the_data_of_an_etcd_on_other_ports_until_that_stops(
    prefix, driven
):
    name, panel = prefix, driven.panel
    wanted = ports(1) | {"size": 1, "version": version("3.6")}
    driven.succeeded(driven.create(name, "local", **wanted))
    panel.end()
    (member,) = find_member_processes(panel, name)
    command, endpoint = member.cmdline(), f"127.0.0.1:{free_port()}"
    kill([member])
    path = f"/clusters/{name}/?confirm={name}&snapshot=false"
    with ExitStack() as by_hand:
        start_forced(by_hand, [*command, f"--listen-client-urls=http://{endpoint}"])
        put(endpoint, "by-hand")
        panel.start()
        until(lambda: driven.ask("DELETE", path), holds=lambda got: got[0] == 202)
        operations = driven.get("/operations/")["results"]
        delete = next(row["id"] for row in operations if row["kind"] == "delete")
        assert driven.ended(delete)["code"] == "volume_in_use"
        assert list(panel.home.path.glob(f"**/{name}-etcd1-data/data/member/snap/db"))
    submit_and_wait(driven, "DELETE", path)
    assert not list(panel.home.path.glob(f"**/{name}-etcd1-data"))


def assert_recovery_is_refused(driven, name):
    before = {process.pid for process in find_member_processes(driven.panel, name)}
    body = {"confirm": name, "accept": ["cluster_split"]}
    status, answer = driven.ask("POST", f"/clusters/{name}/recover/", body)
    assert status == 400, answer
    assert "cannot stop the etcd that serves as etcd1" in str(answer)
    assert {p.pid for p in find_member_processes(driven.panel, name)} == before


@pytest.mark.parametrize(
    ("state", "line"),
    [("both serve", "3.6"), ("others down", "3.5"), ("all down", "3.7")],
)
def test_the_advice_after_force_new_cluster_keeps_the_writes_of_both_sides(
    prefix, driven, state, line
):
    name, panel = prefix, driven.panel
    driven.succeeded(driven.create(name, "local", **ports(), version=version(line)))
    alone, other, _ = endpoints(driven, name)
    # force-new-cluster discards a write until a later one has synced its commit.
    put(alone, "shared", "shared")
    own = [f"forced-{number}" for number in range(5)]  # a higher revision
    panel.end()
    first, *others = sorted(
        find_member_processes(panel, name),
        key=lambda process: "--name=etcd1" not in process.cmdline(),
    )
    command = first.cmdline()
    kill([first])
    put(other, "majority")
    if state != "both serve":
        kill(others)

    with ExitStack() as by_hand:
        start_forced(by_hand, command)
        put(alone, *own)
        if state == "all down":
            by_hand.close()
        panel.start()
        cluster = await_code(driven, name, "cluster_split")
        assert (cluster["verdict"]["state"], cluster["outdated"]) == ("degraded", None)
        assert "Stop any etcd that was started by hand" in cluster["verdict"]["do"]
        status, refusal = driven.ask("POST", f"/clusters/{name}/adopt/")
        assert (status, refusal["code"]) == (409, "cluster_split")
        if state != "all down":
            assert_recovery_is_refused(driven, name)

    follower = RealFollower(driven, name)
    follower.follow()
    assert follower.actions == ["recover"]
    kept = ["majority"] if state == "both serve" else own
    assert read_keys(driven, name) == {"shared", *kept}

    operations = driven.get("/operations/")["results"]
    recovery = next(row["id"] for row in operations if row["kind"] == "recover")
    snapshot = re.search(r"key restore (\w+) ", str(driven.events(recovery)))[1]
    restore = ("key", "restore", snapshot, "--cluster", name, "--prefix", "")
    done = panel.command(*restore, "--wait", module="etcdpanel")
    assert done.returncode == 0, done.stdout + done.stderr
    assert read_keys(driven, name) == {"shared", "majority", *own}

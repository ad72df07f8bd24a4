"""A recovery without a change log, whose newest snapshot is only at a destination."""

from contextlib import suppress

import pytest

from clusters.etcd.compat import open_client
from tests.scenarios.backups.test_restore import keys
from tests.scenarios.changes import submit_and_wait
from tests.scenarios.conftest import driven_panel
from tests.scenarios.data_loss import lose_process
from tests.scenarios.panels import find_member_processes, ports
from tests.up.panels import until

pytestmark = pytest.mark.guarantee

PATH = "/clusters/a"


@pytest.fixture
def driven(tmp_path):
    yield from driven_panel(tmp_path, {})


@pytest.fixture
def nas(tmp_path_factory):
    return tmp_path_factory.mktemp("nas")


def create(driven, nas):
    """Create the cluster and its destination; return the members, the leader last."""
    body = {"name": "nas", "address": str(nas), "encryption": False}
    assert driven.ask("POST", "/places/", body)[0] == 201
    driven.succeeded(driven.create("a", "local", **ports()))
    until(lambda: any(row["is_leader"] for row in driven.members("a")))
    return sorted(driven.members("a"), key=lambda row: row["is_leader"])


def put(member, key, seconds=10.0):
    """Return whether the write was acknowledged."""
    host, _, port = member["endpoint"].rpartition(":")
    with open_client(host, int(port), seconds) as client, suppress(Exception):
        return bool(client.put(key, "value"))
    return False


def find_process(driven, member):
    volume = f"/a-{member['name']}-data"
    found = find_member_processes(driven.panel)
    return next(one for one in found if volume in " ".join(one.info["cmdline"]))


def take_remote_snapshot(driven):
    submit_and_wait(driven, "POST", f"{PATH}/snapshots/")
    until(lambda: driven.get("/snapshots/")["results"][0]["places"])
    for file in driven.panel.home.path.glob("snapshots/*/*.*"):
        file.unlink()
    until(lambda: not driven.get("/snapshots/")["results"][0]["is_here"])


def recover_without(driven, lost):
    for member in lost:
        lose_process(driven.panel, "a", member["name"])
    driven.await_check(
        "a", lambda page: (page["next_act"] or {}).get("offer") == "recover"
    )
    return driven.manage("recover_cluster", "a", "--confirm", "a", "--wait")


def test_it_replaces_a_deposed_leaders_unacknowledged_writes(driven, nas):
    *followers, leader = members = create(driven, nas)
    *others, deposed = (find_process(driven, member) for member in members)
    for process in others:
        process.suspend()
    assert not any(put(leader, f"key-lost{number}", 0.1) for number in range(8))
    deposed.suspend()
    for process in others:
        process.kill()
    until(lambda: put(followers[0], "key-kept"))
    driven.await_check("a", lambda page: page["verdict"]["state"] == "degraded")
    take_remote_snapshot(driven)
    for member in followers:
        lose_process(driven.panel, "a", member["name"])
    deposed.kill()

    recover_without(driven, [])

    (key,) = keys(driven, "a")
    assert "key-kept" in str(key)


@pytest.mark.parametrize("copy", ["intact", "damaged", "known as damaged", "deleted"])
def test_a_survivor_keeps_its_later_writes(driven, nas, copy):
    *followers, leader = create(driven, nas)
    assert put(leader, "key-before")
    take_remote_snapshot(driven)
    assert put(leader, "key-after")
    (file,) = nas.glob("*/*.db")
    if "damaged" in copy:
        file.write_bytes(file.read_bytes()[::-1])
    elif copy == "deleted":
        file.unlink()
    if copy == "known as damaged":
        path = f"/snapshots/{driven.get('/snapshots/')['results'][0]['id']}/"
        driven.ask("POST", f"{path}fetch/")
        until(lambda: driven.get(path)["damaged_places"])

    report = recover_without(driven, followers)

    assert len(keys(driven, "a")) == 2
    if copy != "deleted":  # a sync may have noticed that first
        assert ("The survivor's data is used." in report) == ("damaged" in copy)

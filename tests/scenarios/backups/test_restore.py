"""Restore in place, restore as new, undo and recovery on each etcd minor version."""

import json

import pytest

from clusters.etcd.compat import open_client
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.data_loss import lose_container, lose_process
from tests.scenarios.discovery_setup import KINDS, LINES, version
from tests.scenarios.panels import engine_client, find_member_processes, ports
from tests.support.etcd.continuous_writer import ContinuousWriter
from tests.up.panels import until


def keys(driven, name):
    """Return the cluster's keys, asserting that all members have the same."""
    held = {frozenset(_keys(endpoint)) for endpoint in endpoints(driven, name)}
    assert len(held) == 1
    return held.pop()


def _keys(endpoint):
    host, _, port = endpoint.rpartition(":")
    client = open_client(host, int(port), 10.0)
    try:
        return [found.key for _, found in client.get_prefix("key-", keys_only=True)]
    finally:
        client.close()


def delete_keys(driven, name):
    host, _, port = endpoints(driven, name)[0].rpartition(":")
    client = open_client(host, int(port), 10.0)
    client.delete_prefix("key-")
    client.close()


@pytest.fixture
def kept(discovery_panel, host, line, name):
    """Return a snapshot and its keys, which are then deleted from the cluster."""
    driven = discovery_panel.driven
    body = discovery_panel.body("static", host, name, version=version(line))
    submit_and_wait(driven, "POST", "/clusters/", body)
    with ContinuousWriter(endpoints(driven, name)).going_on() as writes:
        until(lambda: len(writes.kept) > 20)
    submit_and_wait(driven, "POST", f"/clusters/{name}/snapshots/")
    before = keys(driven, name)
    assert len(before) > 20
    delete_keys(driven, name)
    (row,) = driven.get(f"/clusters/{name}/snapshots/")["results"]
    return row, before


@pytest.mark.parametrize("host", KINDS)
@pytest.mark.parametrize("line", LINES)
def test_deleted_keys_are_restored_and_the_restore_is_undone(
    discovery_panel, line, host, name, kept
):
    driven = discovery_panel.driven
    snapshot, before = kept
    restore = f"/snapshots/{snapshot['id']}/restore/"

    submit_and_wait(driven, "POST", f"/snapshots/{snapshot['id']}/prove/")
    verification = driven.get(f"/snapshots/{snapshot['id']}/")["manifest"]["proof"]
    assert verification["sound"], verification
    assert verification["same"], verification

    submit_and_wait(driven, "POST", restore, {"in_place": True, "confirm": name})
    assert keys(driven, name) == before
    assert driven.get(f"/clusters/{name}/")["verdict"]["state"] == "healthy"

    undo = {"confirm": name, "accept": ["empties_cluster"]}
    submit_and_wait(driven, "POST", f"/clusters/{name}/undo-restore/", undo)
    assert keys(driven, name) == frozenset()

    other = f"{name}-2"
    try:
        submit_and_wait(driven, "POST", restore, {"name": other, **ports()})
        assert keys(driven, other) == before
        assert keys(driven, name) == frozenset()
        page = driven.get(f"/clusters/{other}/")
        assert page["verdict"]["state"] == "healthy", json.dumps(page["verdict"])
    finally:
        driven.succeeded(driven.delete(other))


@pytest.mark.parametrize("is_restarted", [False, True])
@pytest.mark.parametrize("host", KINDS)
@pytest.mark.parametrize("line", LINES)
def test_recovery_keeps_all_keys_of_the_last_member(
    discovery_panel, line, host, name, is_restarted
):
    driven = discovery_panel.driven
    body = discovery_panel.body("static", host, name, version=version(line))
    submit_and_wait(driven, "POST", "/clusters/", body)
    with ContinuousWriter(endpoints(driven, name)).going_on() as writes:
        until(lambda: len(writes.kept) > 20)
    before = keys(driven, name)
    for member in ("etcd1", "etcd2"):
        if host == "docker":
            lose_container(name, member)
        else:
            lose_process(driven.panel, name, member)
    if is_restarted:
        restart(driven, host, f"{name}-etcd3")
    until(lambda: _recommended_action(driven, name) == "recover", 120)

    submit_and_wait(driven, "POST", f"/clusters/{name}/recover/", {"confirm": name})
    assert keys(driven, name) == before
    assert driven.get(f"/clusters/{name}/")["verdict"]["state"] == "healthy"
    (kept,) = snapshots_for(driven, name, "recovery")
    assert (kept["member"], kept["is_sound"]) == ("etcd3", False)


def snapshots_for(driven, name, reason):
    """Return the cluster's snapshots with this reason, newest first."""
    rows = driven.get(f"/clusters/{name}/snapshots/")["results"]
    return [row for row in rows if row["reason"] == reason]


def restart(driven, host, instance):
    """Restart a member as after a reboot; it then waits for its peers."""
    if host == "docker":
        client = engine_client()
        client.containers.get(instance).restart(timeout=1)
        client.close()
        return
    (process,) = find_member_processes(driven.panel, instance.removesuffix("-etcd3"))
    process.kill()
    until(lambda: _pids(driven, instance) - {process.pid})


def _pids(driven, instance):
    found = find_member_processes(driven.panel, instance.removesuffix("-etcd3"))
    return {process.pid for process in found}


def _recommended_action(driven, name):
    found = driven.get(f"/clusters/{name}/")["next_act"]
    return found and found["offer"]

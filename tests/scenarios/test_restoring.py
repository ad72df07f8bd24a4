"""Data comes back: real members of each line, in place and beside, and back again."""

import json

import pytest

from clusters.etcd.compat import open_client
from tests.scenarios.changing import ask, endpoints
from tests.scenarios.losing import lose, lose_container
from tests.scenarios.meeting import KINDS, LINES, version
from tests.scenarios.panels import engine_client, etcds_of
from tests.up.panels import until
from tests.writes import Writes


def keys(driven, name):
    """What each member holds, which is the same on all."""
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


def empty(driven, name):
    host, _, port = endpoints(driven, name)[0].rpartition(":")
    client = open_client(host, int(port), 10.0)
    client.delete_prefix("key-")
    client.close()


@pytest.fixture
def kept(met, host, line, name):
    """A snapshot with keys that are deleted afterwards."""
    driven = met.driven
    body = met.body("static", host, name, version=version(line))
    ask(driven, "POST", "/clusters/", body)
    with Writes(endpoints(driven, name)).going_on() as writes:
        until(lambda: len(writes.kept) > 20)
    ask(driven, "POST", f"/clusters/{name}/snapshots/")
    before = keys(driven, name)
    assert len(before) > 20
    empty(driven, name)
    (row,) = driven.get(f"/clusters/{name}/snapshots/")["results"]
    return row, before


@pytest.mark.sampled(rows=())
@pytest.mark.parametrize("host", KINDS)
@pytest.mark.parametrize("line", LINES)
def test_deleted_keys_come_back_and_go_again(met, line, host, name, kept):
    driven = met.driven
    snapshot, before = kept
    restore = f"/snapshots/{snapshot['id']}/restore/"

    ask(driven, "POST", f"/snapshots/{snapshot['id']}/prove/")
    proof = driven.get(f"/snapshots/{snapshot['id']}/")["manifest"]["proof"]
    assert proof["sound"], proof
    assert proof["same"], proof

    ask(driven, "POST", restore, {"in_place": True, "confirm": name})
    assert keys(driven, name) == before
    assert driven.get(f"/clusters/{name}/")["verdict"]["state"] == "healthy"

    ask(driven, "POST", f"/clusters/{name}/undo-restore/", {"confirm": name})
    assert keys(driven, name) == frozenset()

    other = f"{name}-2"
    try:
        ask(driven, "POST", restore, {"name": other})
        assert keys(driven, other) == before
        assert keys(driven, name) == frozenset()
        page = driven.get(f"/clusters/{other}/")
        assert page["verdict"]["state"] == "healthy", json.dumps(page["verdict"])
    finally:
        driven.succeeded(driven.delete(other))


@pytest.mark.sampled(rows=["is_restarted"])
@pytest.mark.parametrize("is_restarted", [False, True])
@pytest.mark.parametrize("host", KINDS)
@pytest.mark.parametrize("line", LINES)
def test_a_majority_that_is_gone_for_good_costs_no_key_that_is_left(
    met, line, host, name, is_restarted
):
    driven = met.driven
    body = met.body("static", host, name, version=version(line))
    ask(driven, "POST", "/clusters/", body)
    with Writes(endpoints(driven, name)).going_on() as writes:
        until(lambda: len(writes.kept) > 20)
    before = keys(driven, name)
    for member in ("etcd1", "etcd2"):
        if host == "docker":
            lose_container(name, member)
        else:
            lose(driven.panel, name, member)
    if is_restarted:
        restart(driven, host, f"{name}-etcd3")
    until(lambda: _next(driven, name) == "recover", 120)

    ask(driven, "POST", f"/clusters/{name}/recover/", {"confirm": name})
    assert keys(driven, name) == before
    assert driven.get(f"/clusters/{name}/")["verdict"]["state"] == "healthy"
    (kept,) = driven.get(f"/clusters/{name}/snapshots/")["results"]
    assert (kept["member"], kept["is_sound"]) == ("etcd3", False)


def restart(driven, host, instance):
    """As a machine does it that comes back: the member waits for the others then."""
    if host == "docker":
        client = engine_client()
        client.containers.get(instance).restart(timeout=1)
        client.close()
        return
    (process,) = etcds_of(driven.panel, instance.removesuffix("-etcd3"))
    process.kill()
    until(lambda: _pids(driven, instance) - {process.pid})


def _pids(driven, instance):
    found = etcds_of(driven.panel, instance.removesuffix("-etcd3"))
    return {process.pid for process in found}


def _next(driven, name):
    found = driven.get(f"/clusters/{name}/")["next_act"]
    return found and found["offer"]

"""Success means that writes work, and requests are decided on the current state."""

import pytest

from clusters.etcd.compat import etcdrpc, grpc, open_client
from tests.etcd.test_write_check import activate
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.discovery_setup import version
from tests.scenarios.panels import find_member_processes, ports
from tests.up.panels import until

pytestmark = pytest.mark.guarantee

MIB = 1024**2
QUOTA = 16 * MIB


def create(discovery_panel, name, host="local", line="3.6", size=3):
    options = {"quota_backend_bytes": QUOTA}
    body = discovery_panel.body(
        "static", host, name, size=size, version=version(line), options=options
    )
    submit_and_wait(discovery_panel.driven, "POST", "/clusters/", body)
    return endpoints(discovery_panel.driven, name)[0]


def accepts(endpoint, key="key"):
    """Return whether a put of 100 KB is accepted, retrying on timeouts."""
    host, _, port = endpoint.rpartition(":")
    request = etcdrpc.PutRequest(key=key.encode(), value=b"x" * 100_000)

    def attempt():
        try:
            with open_client(host, int(port), 60) as client:
                client.kvstub.Put(request)
        except grpc.RpcError as error:
            return None if error.code().name == "UNAVAILABLE" else "refused"
        return "accepted"

    return until(attempt) == "accepted"


def blocked(driven, path, body=None):
    status, answer = driven.ask("POST", path, body or {})
    assert status == 202, answer
    ended = driven.ended(answer["operation"])
    assert (ended["state"], ended["code"]) == ("failed", "writes_blocked"), ended
    return ended


def next_step(driven, name, action_code):
    def act():
        return driven.get(f"/clusters/{name}/")["next_act"] or {}

    return until(
        lambda: (found := act()).get("offer") == action_code and found, explain=act
    )


def test_free_space_shrinks_every_member(discovery_panel, name):
    endpoint = create(discovery_panel, name, "docker", "3.7")
    assert not all(accepts(endpoint) for _ in range(1000))
    assert (
        "cluster show"
        in blocked(discovery_panel.driven, f"/clusters/{name}/clear-alarms/")["advice"]
    )

    submit_and_wait(discovery_panel.driven, "POST", f"/clusters/{name}/free-space/", {})
    assert all(
        member["db_size"] < 4 * MIB for member in discovery_panel.driven.started(name)
    )
    assert accepts(endpoint)


def test_a_database_full_of_current_keys_needs_a_larger_quota(discovery_panel, name):
    driven, path = discovery_panel.driven, f"/clusters/{name}/"
    endpoint = create(discovery_panel, name, line="3.5")
    keys = (f"key{number:04}" for number in range(1000))
    for _ in range(10):  # the first rounds may still reclaim free pages
        assert accepts(endpoint, next(keys))
        assert not all(accepts(endpoint, key) for key in keys)
        _, answer = driven.ask("POST", f"{path}free-space/", {})
        ended = driven.ended(answer["operation"])
        if ended["state"] != "succeeded":
            break

    assert ended["code"] == "writes_blocked", ended
    assert "Nothing to reclaim" in ended["explanation"]
    quota = next_step(driven, name, "raise_quota")["quota"]
    submit_and_wait(driven, "PATCH", path, {"options": {"quota_backend_bytes": quota}})
    assert accepts(endpoint)


def test_a_corrupt_alarm_stays_until_its_member_is_replaced(discovery_panel, name):
    driven, path = discovery_panel.driven, f"/clusters/{name}"
    endpoint = create(discovery_panel, name)
    activate(endpoint, "CORRUPT", int(driven.members(name)[1]["id"], 16))

    assert (
        f"member replace {name} etcd2"
        in blocked(driven, f"{path}/clear-alarms/")["advice"]
    )
    assert next_step(driven, name, "replace")["member"] == "etcd2"
    submit_and_wait(
        driven,
        "POST",
        f"{path}/members/etcd2/replace/",
        {"accept": ["member_not_lost"]},
    )
    assert accepts(endpoint)


def test_a_new_cluster_drops_the_alarms_of_its_snapshot(discovery_panel, name):
    driven = discovery_panel.driven
    endpoint = create(discovery_panel, name, size=1)
    for kind in ("NOSPACE", "CORRUPT"):
        activate(endpoint, kind, int(driven.members(name)[0]["id"], 16))
    submit_and_wait(driven, "POST", f"/clusters/{name}/snapshots/", {})
    snapshot = driven.get(f"/clusters/{name}/snapshots/")["results"][0]["id"]
    driven.succeeded(driven.delete(name))

    submit_and_wait(
        driven,
        "POST",
        f"/snapshots/{snapshot}/restore/",
        {"name": name, "hosts": ["local"], **ports(1)},
    )
    assert accepts(endpoints(driven, name)[0])


def test_a_stop_right_after_a_failure_is_refused(discovery_panel, name):
    driven = discovery_panel.driven
    create(discovery_panel, name)
    driven.started(name)
    members = driven.members(name)
    frozen, other = (m["name"] for m in members if not m["is_leader"])
    (process,) = [
        p
        for p in find_member_processes(driven.panel, name)
        if f"--name={frozen}" in p.cmdline()
    ]
    process.suspend()
    try:
        path = f"/clusters/{name}/members/{other}/stop/"
        status, answer = driven.ask("POST", path, {})
    finally:
        process.resume()
    assert answer.get("code") == "breaks_quorum", (status, answer)

"""Members join a restored cluster under writes, although some of the joins stall.

ETCDPANEL_TEST_JOINS sets the number of joins of each case, and ETCDPANEL_TEST_JOIN_MB
the size of the database. With `-s`, each join prints its duration.
"""

import os
import shutil
import time
from contextlib import closing

import pytest

from clusters.etcd.compat import open_client
from tests.faults.panel.breakable_panel import LINE, breakable
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.discovery_setup import LINES, version
from tests.scenarios.panels import (
    engine_client,
    find_member_processes,
    is_healthy,
)
from tests.support.etcd.continuous_writer import ContinuousWriter
from tests.support.etcd.etcd_auth import add_user, enable_auth
from tests.support.tls.tls_clients import issue
from tests.up.panels import until

JOINS = int(os.environ.get("ETCDPANEL_TEST_JOINS") or 3)
MEGABYTES = int(os.environ.get("ETCDPANEL_TEST_JOIN_MB") or 1)
# More than half of all joins stall.
MAX_JOINS_UNTIL_STALL = 20
MEMBERS = ("etcd1", "etcd2", "etcd3")
CASES = [
    *((line, "local", "plain") for line in LINES),
    ("3.7", "docker", "plain"),
    ("3.6", "local", "tls"),
]


def fill(endpoint, trust):
    host, _, port = endpoint.rpartition(":")
    with closing(open_client(host, int(port), 60.0, trust)) as client:
        for number in range(4 * MEGABYTES):
            client.put(f"large-{number}", b"x" * 250_000)


def restore_in_place(driven, name):
    """A restored cluster lacks its first Raft entries, so it must send snapshots."""
    submit_and_wait(driven, "POST", f"/clusters/{name}/snapshots/")
    snapshot = driven.get(f"/clusters/{name}/snapshots/")["results"][0]["id"]
    body = {"in_place": True, "confirm": name}
    submit_and_wait(driven, "POST", f"/snapshots/{snapshot}/restore/", body)


def list_starts(driven, name, host, but):
    """Return what changes when a member other than `but` restarts."""
    if host == "local":
        found = find_member_processes(driven.panel, name)
        return {one.pid for one in found if f"--name={but}" not in one.info["cmdline"]}
    with closing(engine_client()) as client:
        found = (client.containers.get(f"{name}-{m}") for m in MEMBERS if m != but)
        return {one.attrs["State"]["StartedAt"] for one in found}


def replace(driven, name, host, member):
    """Replace a member without restarting another; return what its restart step did."""
    old_data = list(driven.panel.home.path.glob(f"hosts/*/volumes/{name}-{member}-*"))
    others = list_starts(driven, name, host, member)
    path = f"/clusters/{name}/members/{member}/replace/"
    done = submit_and_wait(driven, "POST", path, {"accept": ["member_not_lost"]})
    assert len(others) == 2
    assert list_starts(driven, name, host, member) == others
    for folder in old_data:  # it would fill the disk
        shutil.rmtree(folder)
    return read_restart(done)


def read_restart(operation):
    (step,) = (s for s in operation["steps"] if s["kind"] == "restart_stalled_learner")
    return step["message"]


@pytest.mark.timeout(900 + JOINS * (30 + MEGABYTES // 5))
@pytest.mark.parametrize(("line", "host", "security"), CASES)
def test_joins_lose_no_write_and_restart_no_voter(embedded, name, line, host, security):
    has_tls = security == "tls"
    embedded.succeeded(embedded.create(name, host, version=version(line), tls=has_tls))
    trust = issue(embedded, name).trust if has_tls else None
    fill(endpoints(embedded, name)[0], trust)
    restore_in_place(embedded, name)
    if has_tls:
        add_user(embedded, name, "app", prefix="key-")
        enable_auth(embedded, name)
    with ContinuousWriter(endpoints(embedded, name), trust).going_on() as writes:
        for number in range(JOINS):
            embedded.await_check(name, is_healthy)
            began, written = time.monotonic(), len(writes.kept)
            outcome = replace(embedded, name, host, MEMBERS[number % 3])
            print(f"join {number + 1}: {time.monotonic() - began:.1f} s, {outcome}")  # noqa: T201
            until(lambda written=written: len(writes.kept) > written)
    for endpoint in writes.endpoints:
        assert not writes.missing(endpoint)
    assert embedded.await_check(name, is_healthy)["drift"] == []
    assert embedded.get(f"/alerts/?cluster={name}")["results"] == []
    operations = embedded.get(f"/operations/?cluster={name}")["results"]
    assert "repair" not in {operation["kind"] for operation in operations}


def test_worker_killed_during_the_restart_loses_nothing(tmp_path):
    failpoints = [f"restart_stalled_learner.{b}_call" for b in ("before", "after")]
    with breakable(tmp_path, *(f"{one}=kill" for one in failpoints)) as driven:
        driven.succeeded(driven.create("a", "local", version=version(LINE)))
        restore_in_place(driven, "a")
        for failpoint in failpoints:
            driven.break_at(failpoint)
        with ContinuousWriter(endpoints(driven, "a")).going_on() as writes:
            for _ in range(MAX_JOINS_UNTIL_STALL):
                driven.await_check("a", is_healthy)
                if replace(driven, "a", "local", "etcd2").startswith("restarted"):
                    break
            else:
                pytest.fail("no join stalled")
        assert not any((driven.folder / one).exists() for one in failpoints)
        for endpoint in writes.endpoints:
            assert not writes.missing(endpoint)
        assert driven.await_check("a", is_healthy)["drift"] == []

"""A member's logs outlive the operations that recreate it."""

import threading

import pytest

from clusters import actions
from clusters.core.errors import Unavailable
from clusters.core.logs.entries import parse_entry
from clusters.core.text import say
from clusters.drivers.memory import MemoryDriver
from clusters.engine import sweep
from clusters.engine.logs import keeping
from clusters.engine.logs.member_log import prepare_log_read
from clusters.models import Cluster, MemberLog, Snapshot
from tests.engine.conftest import ACTOR

STARTED = "starting an etcd server"
OPTIONS = {"snapshot_count": 5000}


def read(member):
    """Return the messages of a member's logs, and their marks as (kind, operation)."""
    params = {"cluster": Cluster.objects.get().pk, "member": member, "cursor": None}
    result = prepare_log_read(params | {"tail": 100, "filter": {}})()
    messages = [parse_entry(record.raw).message for record in result["records"]]
    return messages, [mark[1:] for mark in result["marks"]]


def test_logs_outlive_options_restore_and_recovery_but_not_the_cluster(
    cluster, change, world, finish, settings, tmp_path
):
    settings.PANEL_HOME = tmp_path
    assert read("etcd3") == ([STARTED], [])
    change("configure", options=OPTIONS)
    finish(actions.take_snapshot(ACTOR, "a"))
    finish(
        actions.restore_in_place(
            ACTOR, Snapshot.objects.get().pk, confirm="a", accept=["empties_cluster"]
        )
    )
    for lost in Cluster.objects.get().to_spec().members[:2]:
        world.remove(f"a-{lost.name}")
        world.remove(lost.volume)
    sweep.check_clusters()
    done = finish(
        actions.recover_cluster(ACTOR, "a", confirm="a", accept=["empties_cluster"])
    )
    assert done.state == "succeeded", done

    marks = [("begins", kind) for kind in ("configure", "restore", "recover")]
    assert read("etcd3") == ([STARTED] * 4, marks)
    assert read("etcd1") == ([STARTED] * 3, [*marks[:2], ("unreadable", ""), marks[2]])
    assert finish(actions.delete_cluster(ACTOR, "a", confirm="a")).state == "succeeded"
    assert not MemberLog.objects.exists()


def test_log_of_a_failed_start_outlives_the_rollback(cluster, change, world):
    world.die_on_start("a-etcd3", ["bad option"])
    assert change("configure", options=OPTIONS).state == "failed"
    messages, marks = read("etcd3")
    assert [m for m in messages if m != STARTED] == ["bad option"]
    assert messages[0] == messages[-1] == STARTED
    assert marks == [("begins", "configure"), ("rolled_back", "configure")]


def test_oldest_logs_are_deleted(cluster, change, monkeypatch):
    monkeypatch.setattr(keeping, "MAX_KEPT_LOGS", 2)
    for count in (5000, 6000, 7000):
        change("configure", options={"snapshot_count": count})
    assert read("etcd1") == (
        [STARTED] * 3,
        [("over_limit", ""), *[("begins", "configure")] * 3],
    )


@pytest.mark.parametrize("fault", ["refused", "hung", "bug"])
def test_a_log_that_cannot_be_kept_fails_no_operation(
    cluster, change, world, monkeypatch, fault
):
    release = threading.Event()
    with monkeypatch.context() as patch:
        if fault == "refused":
            world.refuse("log_tail", times=3)
        elif fault == "hung":
            patch.setattr(keeping, "READ_SECONDS", 0.01)
            patch.setattr(MemoryDriver, "read_log", lambda *_: release.wait())
        else:
            patch.setattr(keeping, "pack_lines", lambda _: 1 / 0)
        try:
            assert change("configure", options=OPTIONS).state == "succeeded"
        finally:
            release.set()
    assert read("etcd1") == ([STARTED], [("unreadable", ""), ("begins", "configure")])


@pytest.mark.parametrize("call", ["remove_instance", "create_instance"])
def test_a_repeated_step_repeats_no_log(cluster, change, monkeypatch, call):
    """The step begins again, as it does when its worker dies just before the call."""
    original, tried = getattr(MemoryDriver, call), []

    def fail_once(driver, target):
        tried.append(getattr(target, "name", target))
        if tried.count(tried[-1]) == 1:
            raise Unavailable(say("away"), code="host_unreachable")
        original(driver, target)

    monkeypatch.setattr(MemoryDriver, call, fail_once)
    assert change("configure", options=OPTIONS).state == "succeeded"
    assert len(tried) == 6
    for member in ("etcd1", "etcd2", "etcd3"):
        assert read(member) == ([STARTED] * 2, [("begins", "configure")])

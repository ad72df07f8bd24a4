"""The rows that show each member's progress, from operations on the fake driver."""

from dataclasses import replace

import pytest

from clusters import actions, queries
from clusters.core.request import DiscoveryRequest
from clusters.drivers.memory import MemoryDriver
from clusters.engine import failpoints
from clusters.engine.operations import dispatch
from clusters.engine.steps import stuck_members
from clusters.models import Operation, StepRecord
from clusters.queries import ChangeRequest
from tests.engine.conftest import ACTOR
from tests.engine.members.test_stop_start import CONSENT
from tests.up.panels import until

V2 = {"bootstrap": "discovery_v2", "version": "3.5.36"}
DNS = {"bootstrap": "dns_srv", "discovery": DiscoveryRequest(domain="etcd.test")}
NAMES = ("etcd1", "etcd2", "etcd3")


def reached(*milestones):
    return dict.fromkeys(milestones, "reached")


def milestones(progress):
    return {row.name: row.milestones for row in progress.membership}


def leaders(progress):
    return [row.name for row in progress.membership if row.is_leader]


def run_until(operation, condition):
    """Run slices until the rows, by name, meet the condition; return those rows."""

    def advance():
        dispatch.advance_operation(operation.pk)
        rows = queries.operation_progress(operation.pk).membership
        by_name = {row.name: row for row in rows}
        return by_name if condition(by_name) else None

    return until(advance)


@pytest.fixture
def early_diagnosis(monkeypatch, short_slices):
    monkeypatch.setattr(stuck_members, "DIAGNOSIS_SECONDS", 0.2)


@pytest.mark.parametrize(
    ("wanted", "expected"),
    [
        ({}, ("started", "joined")),
        (V2, ("started", "registered", "joined")),
        (DNS, ("in_dns", "started", "joined")),
    ],
)
def test_create_has_the_milestones_of_its_mode(create, store, finish, wanted, expected):
    done = finish(create(**wanted))
    assert milestones(done) == dict.fromkeys(NAMES, reached(*expected))
    assert len(leaders(done)) == 1
    assert all(row.version and not row.why for row in done.membership)


def test_rows_outlast_later_operations_and_the_cluster(create, finish, change, delete):
    operation = create()
    rows = finish(operation).membership
    change("restart")
    deleted = finish(delete())
    assert queries.operation_progress(operation.pk).membership == rows
    gone = reached("stopped", "data_removed")
    assert milestones(deleted) == dict.fromkeys(NAMES, gone)


def test_member_that_does_not_register_waits_and_says_why(
    create, store, finish, world, early_diagnosis
):
    world.hold_registration("a-etcd2")
    operation = create(**V2)
    rows = run_until(operation, lambda rows: rows["etcd2"].why)
    assert rows["etcd2"].milestones == {
        "started": "reached",
        "registered": "waiting",
        "joined": "waiting",
    }
    assert rows["etcd1"].milestones["registered"] == "reached"
    assert not any(row.is_leader for row in rows.values())
    world.let_register("a-etcd2")
    done = finish(operation)
    assert not any(row.why for row in done.membership)
    assert milestones(done)["etcd2"] == reached("started", "registered", "joined")


def test_failed_create_keeps_who_registered_and_shows_the_rollback(
    create, store, finish, world, settings, early_diagnosis
):
    settings.PANEL_BOOTSTRAP_SECONDS = 2
    world.hold_registration("a-etcd2")
    done = finish(create(**V2))
    registered = {name: row["registered"] for name, row in milestones(done).items()}
    assert registered == {"etcd1": "reached", "etcd2": "failed", "etcd3": "reached"}
    stuck = done.membership[1]
    assert stuck.why
    assert stuck.rollback == reached("stopped", "data_removed")
    assert stuck.notes[-1] == "Rollback: It was stopped. Its data was removed."


@pytest.mark.parametrize(
    ("state", "expected"),
    [
        ("waiting", "Rollback in progress. It was stopped."),
        ("failed", "Rollback: It was stopped. Its data may remain."),
        ("not_checked", "Rollback: It was stopped. Its data may remain."),
    ],
)
def test_unfinished_rollback_says_what_may_remain(create, finish, state, expected):
    row = finish(create()).membership[0]
    rollback = {"stopped": "reached", "data_removed": state}
    assert replace(row, rollback=rollback).notes == (expected,)


def test_discovery_timeout_shows_only_the_log_of_the_missing_member(
    create, store, finish, world, settings, monkeypatch
):
    settings.PANEL_BOOTSTRAP_SECONDS = 2
    world.hold_registration("a-etcd2")
    monkeypatch.setattr(
        MemoryDriver, "log_tail", lambda _, name, _lines: (f"by {name}",)
    )
    done = finish(create(**V2))
    assert done.evidence == ("Log of etcd2:", "by a-etcd2")


def test_store_outage_is_not_shown_as_a_missing_registration(
    create, store, finish, world, short_slices
):
    world.hold_registration("a-etcd2")
    operation = create(**V2)
    run_until(operation, lambda r: r["etcd1"].milestones["registered"] == "reached")
    world.stop_registry()
    step = operation.steps.filter(kind="await_registration")
    run_until(operation, lambda _: step.get().observed["is_incomplete"])
    actions.cancel_operation(ACTOR, operation.pk)
    rows = milestones(finish(operation))
    assert rows["etcd1"]["registered"] == "reached"
    assert rows["etcd2"]["registered"] == "not_checked"


def test_waiting_does_not_read_logs_or_write_at_every_poll(
    create, store, world, short_slices, monkeypatch
):
    monkeypatch.setattr(stuck_members, "DIAGNOSIS_SECONDS", 3600)
    world.hold_registration("a-etcd2")
    operation = create(**V2)
    steps = operation.steps.filter(kind="await_registration")
    run_until(operation, lambda _: len(steps.get().observed.get("confirmed", ())) == 2)
    writes = []
    monkeypatch.setattr(
        "clusters.engine.operations.journal.Journal.write_progress", writes.append
    )
    monkeypatch.setattr(stuck_members, "_diagnose", pytest.fail)
    Operation.objects.filter(pk=operation.pk).update(next_run_at=operation.created_at)
    assert dispatch.advance_operation(operation.pk)
    assert operation.steps.filter(state="running").count() == 2
    assert writes == []


def test_only_the_member_that_exited_is_blamed(create, finish, world):
    world.die_on_start("a-etcd2", ["panic: no luck"])
    done = finish(create())
    why = {row.name: row.why for row in done.membership}
    assert "no luck" in why.pop("etcd2")
    assert set(why.values()) == {""}
    assert not leaders(done)


def test_resize_shows_the_new_members_beside_the_others(cluster, change):
    done = change("resize", size=5)
    new = reached("started", "joined")
    assert milestones(done) == {name: {} for name in NAMES} | {
        "etcd4": new,
        "etcd5": new,
    }
    assert len(leaders(done)) == 1


@pytest.mark.parametrize(
    ("step", "expected"),
    [
        ("join_cluster", reached("left", "data_removed")),
        ("start_member", reached("stopped", "left", "data_removed")),
    ],
)
def test_cancelled_resize_reports_only_what_its_rollback_undid(
    cluster, change, monkeypatch, step, expected
):
    def cancel(_):
        actions.cancel_operation(ACTOR, Operation.objects.first().pk)

    monkeypatch.setitem(failpoints.MODES, "cancel", cancel)
    monkeypatch.setitem(failpoints._ARMED, f"{step}.after_record", "cancel")
    done = change("resize", size=5)
    begun, untouched = done.membership[3:]
    assert (done.state, begun.rollback) == ("cancelled", expected)
    assert untouched.milestones["started"] == "not_checked"
    assert (untouched.rollback, untouched.notes) == ({}, ())


def test_removed_member_has_left_and_does_not_lead(cluster, change):
    done = change("remove", "etcd1", accept=("size_even",))
    assert milestones(done)["etcd1"] == reached("stopped", "left")
    assert leaders(done) in (["etcd2"], ["etcd3"])


def test_replaced_member_leaves_and_joins(cluster, finish):
    expected = reached("stopped", "left", "started", "joined")
    done = finish(
        actions.replace_member(ACTOR, "a", "etcd2", accept=("member_not_lost",))
    )
    assert milestones(done)["etcd2"] == expected


def test_upgrade_shows_each_members_new_version(form, change):
    form(version="3.5.36")
    done = change("upgrade", version="3.6.17", accept=("no_way_back",))
    expected = reached("stopped", "started", "joined")
    assert milestones(done) == dict.fromkeys(NAMES, expected)
    assert {row.version for row in done.membership} == {"3.6.17"}


def test_cluster_stop_and_start_have_rows(cluster, change):
    stopped = change("stop_cluster", **CONSENT)
    assert milestones(stopped) == dict.fromkeys(NAMES, reached("stopped"))
    assert not leaders(stopped)
    started = change("start_cluster")
    assert milestones(started) == dict.fromkeys(NAMES, reached("started", "joined"))
    assert len(leaders(started)) == 1


def test_planned_steps_reach_nothing(cluster, finish):
    operation = actions.change_members(ACTOR, "a", ChangeRequest(kind="restart"))
    actions.pause_operation(ACTOR, operation.pk)
    rows = run_until(operation, lambda rows: rows)
    states = {state for row in rows.values() for state in row.milestones.values()}
    assert states == {"pending"}


def test_snapshot_has_no_rows(cluster, finish):
    assert finish(actions.take_snapshot(ACTOR, "a")).membership == ()


def test_operation_of_an_earlier_release_shows_what_its_steps_prove(
    create, store, finish
):
    operation = create(**V2)
    finish(operation)
    StepRecord.objects.update(observed={})
    progress = queries.operation_progress(operation.pk)
    assert milestones(progress) == dict.fromkeys(NAMES, reached("started", "joined"))
    assert not leaders(progress)

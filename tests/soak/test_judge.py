"""The judge finds what it is there to find, in records that are invented."""

import dataclasses

import pytest

from tests.soak.judge import judge
from tests.soak.neighbours import IN_VOLUMES
from tests.soak.records import (
    Findings,
    Glance,
    Life,
    Memory,
    OperationSeen,
    Record,
    Size,
    Strike,
    Submission,
)
from tests.soak.table import table

MIB = 2**20


def done(pk, kind="create", cluster="a", state="succeeded", **more):
    return OperationSeen(pk, kind, cluster, state, last_event=2, **more)


def asked(kind, cluster, *operations, key="", at=100.0):
    answers = [(202, pk) for pk in operations]
    return Submission(kind, cluster, key or f"{kind}-{cluster}", at, answers)


@pytest.fixture
def record():
    """One cluster lived and went, another one lost a member and stands."""
    record = Record()
    record.submissions = [
        asked("create", "a", "1"),
        asked("delete", "a", "2", at=200.0),
        asked("create", "b", "3"),
    ]
    record.injections = [Strike("member", 150.0, (12,), "b", "/b", recovered_after=5.0)]
    record.lives = [
        Life(11, 110.0, "/a", "a", 110.0, 201.0),
        Life(12, 110.0, "/b", "b", 110.0, 150.0),
        Life(13, 154.0, "/b", "b", 154.0, 300.0),
    ]
    record.health_reports = [
        Glance("b", "healthy", 140.0),
        Glance("b", "no_quorum", 152.0),
    ]
    record.seconds = 1.0
    return record


@pytest.fixture
def found(record):
    operations = [
        done("1", key="create-a"),
        done("2", kind="delete", key="delete-a"),
        done("3", cluster="b", key="create-b"),
        done("4", kind="repair", cluster="b", via="panel"),
    ]
    return Findings(
        operations=operations,
        events={o.id: log(f"operation_{o.state}") for o in operations},
        running=[record.lives[2]],
        memory=(Memory({"web": 90 * MIB}), Memory({"web": 95 * MIB})),
        size=(Size(MIB, 0, 4), Size(MIB + 40_000, 4 * MIB, 8)),
    )


def log(*codes):
    return list(enumerate(("asked", *codes), 1))


def kinds(record, found):
    return [fault.kind for fault in judge(record, found)]


def change(found, pk, **fields):
    """One operation that is otherwise than it should be, with a log that fits."""
    found.operations = [
        dataclasses.replace(o, **fields) if o.id == pk else o for o in found.operations
    ]
    state = fields.get("state", "succeeded")
    ends = () if state in ("queued", "running") else (f"operation_{state}",)
    found.events[pk] = log(*(ends or ("begun",)))


def test_a_good_record_has_no_fault(record, found):
    assert judge(record, found) == []


def test_an_operation_that_was_promised_and_is_not_there_is_lost(record, found):
    found.operations = found.operations[1:]
    assert kinds(record, found) == ["lost"]


def test_a_key_that_was_promised_two_operations_is_a_duplicate(record, found):
    record.submissions[0].answers.append((202, "3"))
    assert kinds(record, found) == ["duplicated"]


def test_two_operations_of_one_key_are_a_duplicate(record, found):
    change(found, "3", key="create-a")
    assert kinds(record, found) == ["duplicated"]


def test_an_operation_that_nobody_asked_for_is_a_duplicate(record, found):
    found.operations.append(done("5", key="unknown"))
    found.events["5"] = log("operation_succeeded")
    assert kinds(record, found) == ["duplicated"]


def test_an_answer_that_never_came_is_no_duplicate(record, found):
    """The request was taken, its answer was lost, and the person went away."""
    record.submissions.append(Submission("create", "c", "unheard", 1.0, [(0, "")]))
    found.operations.append(done("5", cluster="c", key="unheard"))
    found.events["5"] = log("operation_succeeded")
    assert judge(record, found) == []


@pytest.mark.parametrize("state", ["queued", "running"])
def test_an_operation_that_does_not_end_is_stuck(record, found, state):
    change(found, "3", state=state)
    assert kinds(record, found) == ["stuck"]


def test_a_panel_that_does_not_come_to_rest_is_stuck(record, found):
    found.seconds_to_rest = 61.0
    assert kinds(record, found) == ["stuck"]


@pytest.mark.parametrize("state", ["errored", "needs_operator"])
def test_an_end_that_no_kill_may_cause_is_a_fault(record, found, state):
    change(found, "3", state=state)
    assert kinds(record, found) == [state]


@pytest.mark.parametrize("state", ["failed", "rejected", "cancelled"])
def test_an_operation_that_nobody_stopped_succeeds(record, found, state):
    change(found, "3", state=state)
    assert kinds(record, found) == ["failed"]


def test_whoever_was_asked_to_stop_may_be_cancelled(record, found):
    change(found, "1", state="cancelled")
    assert judge(record, found) == []


def test_a_delete_that_ends_as_a_create_that_succeeded_is_lost(record, found):
    record.submissions[1].answers = [(202, "1")]
    assert "lost" in kinds(record, found)


@pytest.mark.parametrize(
    ("code", "faults"), [("name_conflict", []), ("port_in_use", ["failed"])]
)
def test_a_create_on_a_strangers_folder_is_refused_for_that(
    record, found, code, faults
):
    record.submissions.append(asked("create", IN_VOLUMES, "5"))
    row = done("5", cluster=IN_VOLUMES, state="failed", code=code)
    found.operations.append(row)
    found.events["5"] = log("operation_failed")
    assert kinds(record, found) == faults


def test_a_create_on_a_strangers_folder_does_not_succeed(record, found):
    record.submissions.append(asked("create", IN_VOLUMES, "5"))
    found.operations.append(done("5", cluster=IN_VOLUMES))
    found.events["5"] = log("operation_succeeded")
    assert kinds(record, found) == ["failed"]


@pytest.mark.parametrize(
    "told",
    [
        [(1, "asked"), (3, "operation_succeeded")],
        [(1, "asked")],
        [(1, "asked"), (2, "begun")],
        [(1, "asked"), (2, "operation_failed")],
        [(1, "operation_succeeded"), (2, "begun")],
        [(1, "operation_succeeded"), (2, "operation_succeeded")],
    ],
)
def test_a_gap_or_a_wrong_end_in_a_log_is_found(record, found, told):
    found.events["3"] = told
    assert kinds(record, found) == ["events"]


def test_a_broken_invariant_of_the_database_is_told(record, found):
    found.broken_invariants = ["ports_are_lent_once: [(1, 23791, 7)]"]
    assert kinds(record, found) == ["invariant"]


def test_what_a_kill_broke_must_be_whole_again(record, found):
    record.injections.append(Strike("web", 100.0, (9,)))
    assert kinds(record, found) == ["not recovered"]


def test_a_member_whose_cluster_is_deleted_need_not_come_back(record, found):
    record.injections.append(Strike("member", 190.0, (11,), "a", "/a", excused=True))
    assert judge(record, found) == []


def test_a_member_that_nobody_killed_keeps_its_process(record, found):
    record.injections[0].pids = (99,)
    assert kinds(record, found) == ["restarted"]


def test_a_member_that_ends_long_before_its_cluster_is_deleted_is_found(record, found):
    record.lives[0].last = 140.0
    assert kinds(record, found) == ["restarted"]


def test_a_dead_member_is_not_called_healthy(record, found):
    record.lives[2].started = 205.0
    record.health_reports.append(Glance("b", "healthy", 190.0))
    assert kinds(record, found) == ["not healthy"]


@pytest.mark.parametrize(
    ("where", "kind"),
    [
        ("unhealthy", "unhealthy"),
        ("left_over", "orphan"),
        ("foreign_touched", "foreign touched"),
    ],
)
def test_what_is_there_and_should_not_be_is_told(record, found, where, kind):
    getattr(found, where).append("the folder c-etcd1-data")
    assert kinds(record, found) == [kind]


def test_what_was_wrong_at_once_is_told_in_the_end(record, found):
    record.live_violations.append(("twins", "two processes of /a"))
    assert kinds(record, found) == ["twins"]


def test_memory_that_was_not_given_back_is_found(record, found):
    found.memory = (Memory({"web": 90 * MIB}), Memory({"web": 300 * MIB}))
    assert kinds(record, found) == ["memory"]


@pytest.mark.parametrize("size", [Size(9 * MIB, 0, 8), Size(MIB, 900 * MIB, 8)])
def test_a_database_that_grows_too_much_is_found(record, found, size):
    found.size = (Size(MIB, 0, 4), size)
    assert kinds(record, found) == ["growth"]


def test_a_soak_in_which_little_happened_shows_nothing(record, found):
    record.seconds = 60.0
    assert kinds(record, found) == ["rate", "rate"]


def test_the_table_tells_each_fault_and_what_was_counted(record, found):
    found.left_over.append("the folder c-etcd1-data")
    lines = list(table(record, found, judge(record, found), "title"))
    assert lines[0] == "title"
    assert "FAULT orphan: the folder c-etcd1-data" in lines
    assert any("0 lost, 0 duplicated" in line and "1 orphans" in line for line in lines)
    assert lines[-1] == "1 faults"

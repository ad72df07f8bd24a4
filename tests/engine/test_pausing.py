"""An operation stands still between two members, and a person says how it goes on."""

import os
from datetime import timedelta

import pytest
from django.db.models.functions import Now

from clusters import actions, queries
from clusters.core.errors import ConflictError
from clusters.engine import failpoints, run, sweep, watch
from clusters.engine.journal import Journal
from clusters.models import Cluster, Operation
from clusters.queries import ChangeRequest
from tests.engine.changing import is_well
from tests.engine.conftest import ASKER
from tests.engine.failpoint_runs import in_a_child, status_of
from tests.racing import at_once

pytestmark = pytest.mark.siblings(one_in=2)

OLD, NEW = "3.5.36", "3.6.17"
ASKED = {
    "upgrade": {"version": NEW},
    "configure": {"options": {"snapshot_count": 5000}},
}
SLOW = {"options": {"heartbeat_interval": 1500, "election_timeout": 15_000}}


@pytest.fixture
def begin(arrange, create, finish, world):
    """An operation that waits for a worker; etcd1 leads, so it comes last."""

    def make():
        for release in (OLD, NEW):
            world.offer_image(f"quay.io/coreos/etcd:v{release}")
        assert finish(create(version=OLD)).state == "succeeded"
        look()
        lead = actions.change_members(
            ASKER, "a", ChangeRequest(kind="lead", member="etcd1")
        )
        assert finish(lead).state == "succeeded"

    arrange("etcd1 leads", make)

    def ask(kind="upgrade", *, pauses=False, **wish):
        look()
        asked = wish or ASKED.get(kind, {})
        return actions.change_members(
            ASKER, "a", ChangeRequest(kind=kind, pause_on_failure=pauses, **asked)
        )

    return ask


@pytest.fixture
def pause_at(monkeypatch):
    """Ask for a pause as soon as such a step has begun."""

    def prepare(step):
        def begin_and_ask(self, records, lines, *, touching):
            begin(self, records, lines, touching=touching)
            if any(f"{r.kind} {r.target}" == step for r in records):
                monkeypatch.setattr(Journal, "begin", begin)
                actions.pause_operation(ASKER, self.operation.pk)

        begin = Journal.begin
        monkeypatch.setattr(Journal, "begin", begin_and_ask)

    return prepare


def look():
    watch.observe_cluster(Cluster.objects.get())


def rest(operation):
    """Be the worker until it stands still or is over."""
    for _ in range(200):
        Operation.objects.filter(pk=operation.pk).update(next_run_at=Now())
        run.advance_operation(operation.pk)
        operation.refresh_from_db()
        if operation.is_over or operation.paused_at:
            return queries.operation_progress(operation.pk)
    raise AssertionError(f"{operation} neither ends nor stands still")


def releases():
    """What etcd1, etcd2 and etcd3 run."""
    look()
    return [member.version for member in queries.cluster_page("a").members]


def test_it_stands_still_before_the_next_member_and_goes_on(begin, pause_at):
    operation = begin()
    pause_at("stop_member etcd2")
    held = rest(operation)
    assert (held.state, held.paused_by, held.deadline) == ("running", "(command)", None)
    assert held.how_far == "Members on the new version: 1 of 3."
    assert releases() == [OLD, NEW, OLD]
    is_well(3)
    actions.resume_operation(ASKER, operation.pk)
    assert rest(operation).state == "succeeded"
    assert releases() == [NEW] * 3


def test_while_it_stands_still_no_worker_takes_it_and_no_time_runs_out(begin):
    operation = begin()
    actions.pause_operation(ASKER, operation.pk)
    held = rest(operation)
    assert held.how_far == "Members on the new version: 0 of 3."
    long_ago = Now() - timedelta(days=9)
    Operation.objects.filter(pk=operation.pk).update(
        next_run_at=long_ago, started_at=long_ago, paused_at=long_ago
    )
    assert sweep.enqueue_due_operations(run.advance_operation) == 0
    assert not run.advance_operation(operation.pk)
    assert releases() == [OLD] * 3
    actions.resume_operation(ASKER, operation.pk)
    assert rest(operation).state == "succeeded"


def test_a_worker_that_dies_on_the_way_to_the_pause_changes_nothing_of_it(
    begin, pause_at
):
    operation = begin()
    pause_at("stop_member etcd2")

    def die():
        failpoints._ARMED["create_member.after_call"] = "kill"
        run.advance_operation(operation.pk)

    assert os.WIFSIGNALED(status_of(in_a_child(die)))
    assert sweep.enqueue_due_operations(run.advance_operation) == 1
    assert rest(operation).paused_by
    assert releases() == [OLD, NEW, OLD]


def test_a_worker_that_dies_while_one_is_taken_back_is_followed_by_another(
    begin, pause_at
):
    operation = begin()
    pause_at("stop_member etcd2")
    rest(operation)
    actions.roll_back_member(ASKER, operation.pk)

    def die():
        failpoints._ARMED["remove_member.after_call"] = "kill"
        run.advance_operation(operation.pk)

    assert os.WIFSIGNALED(status_of(in_a_child(die)))
    assert sweep.enqueue_due_operations(run.advance_operation) == 1
    assert rest(operation).latest_member == ""
    assert releases() == [OLD] * 3


@pytest.mark.parametrize("kind", ["upgrade", "configure", "restart", "defragment"])
def test_a_cancel_ends_it_where_it_stands(begin, pause_at, kind, world):
    operation = begin(kind)
    step = "defragment" if kind == "defragment" else "stop_member"
    pause_at(f"{step} etcd2")
    assert rest(operation).can_cancel
    actions.cancel_operation(ASKER, operation.pk)
    assert rest(operation).state == "cancelled"
    assert releases() == [OLD] * 3
    is_well(3)
    assert queries.cluster_page("a").options == {}


def test_a_restart_is_cancelled_between_two_members(begin, monkeypatch):
    """Before the leader, whom nobody touches then."""
    operation = begin("restart")
    assert queries.operation_progress(operation.pk).can_cancel
    begun = Journal.begin

    def begin_and_cancel(self, records, lines, *, touching):
        begun(self, records, lines, touching=touching)
        if records[0].target == "etcd3":
            actions.cancel_operation(ASKER, operation.pk)

    monkeypatch.setattr(Journal, "begin", begin_and_cancel)
    done = rest(operation)
    assert done.state == "cancelled"
    stopped = {step.target for step in done.steps if step.state == "succeeded"}
    assert stopped == {"etcd2", "etcd3"}
    is_well(3)


def test_whoever_does_not_come_back_is_left_to_a_person(begin, world):
    operation = begin(pauses=True)
    world.die_on_start("a-etcd3", ["it died"])
    held = rest(operation)
    assert (held.state, held.code) == ("running", "member_exited")
    assert "etcd3" in held.explanation
    assert (held.paused_by, held.latest_member) == ("etcdpanel", "etcd3")
    assert held.how_far == "Members on the new version: 1 of 3."
    actions.resume_operation(ASKER, operation.pk)
    done = rest(operation)
    assert (done.state, done.code, done.evidence) == ("succeeded", "", ())
    assert releases() == [NEW] * 3
    is_well(3)


@pytest.mark.parametrize("kind", ["upgrade", "configure"])
def test_it_alone_is_taken_back_and_tried_again(begin, world, kind):
    operation = begin(kind, pauses=True)
    world.die_on_start("a-etcd3", ["it died"])
    assert rest(operation).code == "member_exited"
    actions.roll_back_member(ASKER, operation.pk)
    held = rest(operation)
    assert (held.state, held.paused_by) == ("running", "(command)")
    assert held.advice == "etcd3 was rolled back to its previous state."
    assert not any(step.rollback for step in held.steps)
    is_well(3)
    if kind == "upgrade":
        assert releases() == [OLD, NEW, OLD]
    actions.resume_operation(ASKER, operation.pk)
    assert rest(operation).state == "succeeded"
    assert not operation.steps.exclude(state="succeeded").exists()


def test_one_after_the_other_is_taken_back_as_somebody_asks(begin, pause_at):
    operation = begin()
    pause_at("stop_member etcd3")
    assert rest(operation).latest_member == "etcd3"
    actions.roll_back_member(ASKER, operation.pk)
    assert rest(operation).latest_member == "etcd2"
    assert releases() == [OLD, NEW, OLD]
    actions.roll_back_member(ASKER, operation.pk)
    assert rest(operation).latest_member == ""
    assert releases() == [OLD] * 3
    with pytest.raises(ConflictError, match="No member"):
        actions.roll_back_member(ASKER, operation.pk)
    actions.resume_operation(ASKER, operation.pk)
    assert rest(operation).state == "succeeded"


def test_a_cancel_after_a_failure_takes_all_back_and_says_why(begin, world):
    operation = begin(pauses=True)
    world.die_on_start("a-etcd3", ["it died"])
    rest(operation)
    actions.cancel_operation(ASKER, operation.pk)
    done = rest(operation)
    assert (done.state, done.code) == ("failed", "member_exited")
    assert releases() == [OLD] * 3
    is_well(3)


def test_one_that_cannot_go_back_either_is_still_left_to_a_person(begin, world):
    operation = begin(pauses=True)
    world.die_on_start("a-etcd3", ["it died"], times=2)
    rest(operation)
    actions.roll_back_member(ASKER, operation.pk)
    held = rest(operation)
    assert (held.code, held.latest_member) == ("roll_back_failed", "etcd3")
    actions.resume_operation(ASKER, operation.pk)
    assert rest(operation).state == "succeeded"
    is_well(3)


def test_a_cancel_while_one_is_taken_back_takes_back_all(begin, world, monkeypatch):
    operation = begin(pauses=True)
    world.die_on_start("a-etcd3", ["it died"])
    rest(operation)
    actions.roll_back_member(ASKER, operation.pk)
    begun = Journal.begin

    def begin_and_cancel(self, records, lines, *, touching):
        begun(self, records, lines, touching=touching)
        if records[0].rollback:
            actions.cancel_operation(ASKER, operation.pk)

    monkeypatch.setattr(Journal, "begin", begin_and_cancel)
    assert rest(operation).state == "cancelled"
    assert releases() == [OLD] * 3
    is_well(3)


def test_options_that_come_in_two_rounds_go_back_one_round(begin, pause_at):
    """The members must not elect anew again and again meanwhile."""
    operation = begin("configure", **SLOW)
    first, then = (dict(o) for o in two_rounds(operation))
    assert first != then
    Operation.objects.filter(pk=operation.pk).update(pause_actor="")
    pause_at("keep_options a")
    assert rest(operation).how_far == "Members with the new options: 0 of 3."
    actions.roll_back_member(ASKER, operation.pk)
    assert rest(operation).latest_member == "etcd3"
    actions.resume_operation(ASKER, operation.pk)
    assert rest(operation).state == "succeeded"
    is_well(3)


def two_rounds(operation):
    """The options of both, once it is planned."""
    actions.pause_operation(ASKER, operation.pk)
    rest(operation)
    actions.resume_operation(ASKER, operation.pk)
    return operation.plan["spec"]["rounds"]


def test_what_cannot_be_paused_says_why(begin, monkeypatch):
    stop = begin("stop", member="etcd2")
    with pytest.raises(ConflictError, match="Only rolling operations"):
        actions.pause_operation(ASKER, stop.pk)
    rest(stop)
    with pytest.raises(ConflictError, match="already ended"):
        actions.pause_operation(ASKER, stop.pk)


def test_when_the_last_member_is_under_way_there_is_nothing_to_pause(begin, pause_at):
    operation = begin()
    pause_at("start_member etcd1")
    with pytest.raises(ConflictError, match="etcd1 is the last member"):
        rest(operation)


def test_two_people_at_once_ask_for_one_pause_and_one_resume(begin, pause_at):
    operation = begin()
    for act, code in (("pause", "pause_asked"), ("resume", "resumed")):
        ask = getattr(actions, f"{act}_operation")
        answers = at_once(2, lambda _, ask=ask: ask(ASKER, operation.pk))
        assert {answer.pk for answer in answers} == {operation.pk}
        assert operation.events.filter(code=code).count() == 1
    assert rest(operation).state == "succeeded"


def test_others_are_told_who_has_paused_it(begin):
    operation = begin()
    actions.pause_operation(ASKER, operation.pk)
    rest(operation)
    with pytest.raises(ConflictError, match="paused") as busy:
        begin("restart")
    assert busy.value.code == "operation_running"

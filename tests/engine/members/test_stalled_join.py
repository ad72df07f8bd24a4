"""A new learner is restarted once if its join stalls, and in no other case."""

from dataclasses import replace
from datetime import timedelta

import pytest
from django.utils import timezone

from clusters import actions, queries
from clusters.core.errors import Unavailable
from clusters.core.members.stalled_join import JoinState
from clusters.core.plan import StepKind
from clusters.core.text import say
from clusters.engine import epochs
from clusters.engine.health import full_check
from clusters.engine.operations.step_runner import StepRunner
from clusters.engine.steps import stalled_learner
from clusters.etcd.fake_connection import FakeConnection, FakeMembership
from clusters.models import Cluster, StepRecord
from tests.engine.conftest import ACTOR
from tests.engine.members.test_replace import lose_member

LEARNER = "a-etcd2"


@pytest.fixture
def replacement(cluster, world):
    """A pending replacement whose learner will stall."""
    lose_member(world)
    world.hold_joins("STALLED")
    return actions.replace_member(ACTOR, "a", "etcd2")


def list_stops(world):
    return [c["target"] for c in world.calls() if c["verb"] == "stop_instance"]


def assert_healthy():
    full_check.observe_cluster(Cluster.objects.get(name="a"))
    page = queries.cluster_page("a")
    assert (page.verdict.state, page.drift) == ("healthy", ())


def test_stalled_learner_is_restarted_once_before_its_promotion(
    replacement, world, finish
):
    before = len(world.calls())
    assert finish(replacement).state == "succeeded"
    wanted = {"start_instance", "stop_instance", "member_promote"}
    verbs = [call["verb"] for call in world.calls()[before:] if call["verb"] in wanted]
    assert verbs == [
        *("start_instance", "stop_instance", "start_instance", "member_promote")
    ]
    assert list_stops(world) == [LEARNER]
    assert_healthy()


@pytest.mark.parametrize("state", ["ANSWERS", "PENDING"])
def test_learner_that_answers_or_still_loads_is_not_restarted(
    replacement, world, finish, monkeypatch, state
):
    monkeypatch.setattr(stalled_learner, "STALL_SECONDS", 0.1)
    world.hold_joins(state)
    assert finish(replacement).state == "succeeded"
    assert list_stops(world) == []


def test_learner_of_a_large_database_is_not_restarted(replacement, world, finish):
    world.fill("a-etcd1", 200 << 20)
    assert finish(replacement).state == "succeeded"
    assert list_stops(world) == []


def test_learner_is_not_restarted_if_a_voter_may_have_sent_a_faulty_snapshot(
    replacement, world, finish, monkeypatch
):
    probe_all = FakeConnection.probe_all

    def with_old_voter(*arguments):
        reports = probe_all(*arguments)
        return reports | {"etcd3": replace(reports["etcd3"], version="3.5.4")}

    def probe_join(*_):
        monkeypatch.setattr(FakeConnection, "probe_all", with_old_voter)
        return JoinState.STALLED

    monkeypatch.setattr(FakeConnection, "probe_join", probe_join)
    assert finish(replacement).state == "succeeded"
    assert list_stops(world) == []


def test_learner_is_stopped_only_once_the_epoch_on_its_host_was_read(
    replacement, world, finish, monkeypatch
):
    enter, confirm_host, stops = stalled_learner._enter, epochs.confirm_host, []

    def fail_once(*arguments):
        stops.append(list_stops(world))
        if len(stops) == 1:
            raise Unavailable(say("Try again."), code="host_unreachable")
        confirm_host(*arguments)

    def watch_epoch(job, stage):
        monkeypatch.setattr(epochs, "confirm_host", fail_once)
        return enter(job, stage)

    monkeypatch.setattr(stalled_learner, "_enter", watch_epoch)
    assert finish(replacement).state == "succeeded"
    assert stops[:3] == [[], [], [LEARNER]]


def test_member_that_was_promoted_meanwhile_is_not_restarted(
    replacement, world, finish, monkeypatch
):
    voter = FakeMembership(world.socket, queries.cluster_page("a").endpoints[0])
    enter = stalled_learner._enter

    def promote_first(job, stage):
        voter.promote(int(job.member.etcd_id, 16))
        return enter(job, stage)

    monkeypatch.setattr(stalled_learner, "_enter", promote_first)
    assert finish(replacement).state == "succeeded"
    assert list_stops(world) == []


def test_join_continues_if_the_host_refuses_the_stop(replacement, world, finish):
    world.refuse("stop_instance", times=100)
    assert finish(replacement).state == "succeeded"
    assert_healthy()


def test_retry_finishes_a_join_whose_learner_died_in_its_restart(
    replacement, world, finish, monkeypatch
):
    probe_join = FakeConnection.probe_join

    def doom(*arguments):
        world.die_on_start(LEARNER, ["no space left on device"])
        return probe_join(*arguments)

    monkeypatch.setattr(FakeConnection, "probe_join", doom)
    assert finish(replacement).state == "failed"
    step = StepRecord.objects.get(operation=replacement, state="failed")
    assert step.kind == StepKind.RESTART_STALLED_LEARNER
    assert finish(actions.retry_operation(ACTOR, replacement.pk)).state == "succeeded"
    assert list_stops(world) == [LEARNER]
    assert_healthy()


def test_operation_that_ends_during_the_restart_leaves_the_learner_running(
    replacement, world, finish, monkeypatch
):
    enter, check = stalled_learner._enter, StepRunner._check_stop_conditions

    def expire(job, stage):
        if stage == "start":
            monkeypatch.setattr(StepRunner, "_check_stop_conditions", time_out)
        return enter(job, stage)

    def time_out(runner):
        runner.journal.operation.deadline = timezone.now() - timedelta(days=1)
        check(runner)

    monkeypatch.setattr(stalled_learner, "_enter", expire)
    assert finish(replacement).state == "failed"
    verbs = [call["verb"] for call in world.calls() if call["target"] == LEARNER]
    assert verbs[-2:] == ["stop_instance", "start_instance"]

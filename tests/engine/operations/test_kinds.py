"""A new operation kind needs only a rules entry, a planner and step handlers."""

from dataclasses import replace

import pytest

from clusters import actions, queries
from clusters.core.operations.kinds import (
    OPERATIONS,
    ClusterPermission,
    OperationRules,
    select_kinds,
)
from clusters.core.outcome import Done
from clusters.core.plan import StepKind, member_step
from clusters.core.plan.order import in_sequence, with_dependencies
from clusters.core.text import say
from clusters.engine.operations.executor import HANDLERS
from clusters.engine.steps.base import StepHandler
from clusters.models import Operation
from clusters.models.operation import OperationKind
from tests.engine.conftest import ACTOR


def plan_greeting(spec, observed):
    assert observed.hosts
    cause = say("it is polite")
    return with_dependencies(
        member_step(member, StepKind.AWAIT_MEMBER, cause) for member in spec.members
    )


class Greet(StepHandler):
    """Fake step handler that records the members it greeted."""

    def __init__(self):
        self.greeted = []

    def evaluate(self, job, observed):
        self.greeted.append(job.member.name)
        return Done(message=say("{name} said hello", name=job.member.name))


@pytest.fixture
def greet(monkeypatch):
    rules = OperationRules(
        planner=plan_greeting,
        deadline_minutes=1,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Greet {name}", name=name),
        watch_label=say("Watch the greeting"),
        success=say("All members were greeted."),
    )
    monkeypatch.setitem(OPERATIONS, "greet", rules)
    handler = Greet()
    monkeypatch.setitem(HANDLERS, StepKind.AWAIT_MEMBER, handler)
    return handler


def test_every_kind_has_rules():
    assert set(select_kinds(bool)) == set(OperationKind)


def test_new_kind_needs_only_rules_a_planner_and_a_handler(cluster, finish, greet):
    operation = Operation.open_for(cluster, "greet", {}, via="command")
    done = finish(operation)
    assert (done.state, done.explanation) == ("succeeded", "All members were greeted.")
    assert sorted(greet.greeted) == ["etcd1", "etcd2", "etcd3"]
    assert next(step.message for step in done.steps) == "etcd1 said hello"


def test_rules_of_a_new_kind_apply(cluster, greet):
    operation = Operation.open_for(cluster, "greet", {}, via="command")
    assert queries.operation_progress(operation.pk).can_cancel
    assert queries.cluster_page("a").verdict.state == "healthy"
    cancelled = actions.cancel_operation(ACTOR, operation.pk)
    assert cancelled.cancel_requested_at


def test_steps_run_in_plan_order(cluster, finish, greet, monkeypatch):
    def plan_round(spec, observed):
        return in_sequence([*plan_greeting(spec, observed)] * 2)

    rules = replace(OPERATIONS["greet"], planner=plan_round)
    monkeypatch.setitem(OPERATIONS, "greet", rules)
    operation = Operation.open_for(cluster, "greet", {}, via="command")
    assert finish(operation).state == "succeeded"
    assert greet.greeted == ["etcd1", "etcd2", "etcd3"] * 2

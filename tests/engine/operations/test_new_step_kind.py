"""A new operation kind can bring its own step kind and handler."""

import pytest

from clusters import queries
from clusters.core.operations.kinds import OPERATIONS, ClusterPermission, OperationRules
from clusters.core.outcome import Done
from clusters.core.plan import StepKind, member_step
from clusters.core.plan.order import in_sequence
from clusters.core.plan.step_rules import STEPS, StepRules
from clusters.core.text import say
from clusters.engine.operations.executor import HANDLERS
from clusters.engine.steps.base import StepHandler
from clusters.models import Cluster, Operation
from tests.engine.conftest import ACTOR


@pytest.fixture
def new_step_kind(monkeypatch):
    """Return a new step kind, registered as if it were a member of StepKind."""
    kind = str.__new__(StepKind, "send_notice")
    kind._name_, kind._value_ = "SEND_NOTICE", "send_notice"
    monkeypatch.setitem(StepKind._value2member_map_, "send_notice", kind)
    return kind


def test_new_operation_runs_with_a_new_step_kind(
    create, finish, monkeypatch, new_step_kind, client
):
    woken = []

    def plan_wake(spec, _observed):
        return in_sequence(
            member_step(member, new_step_kind, say("it sleeps"))
            for member in spec.voters
        )

    class WakeMember(StepHandler):
        def observe(self, job):
            return job.member.name in woken

        def evaluate(self, job, observed):
            return (
                Done(message=say("{name} is awake", name=observed))
                if observed
                else None
            )

        def apply(self, job, observed):
            woken.append(job.member.name)

    rules = OperationRules(
        planner=plan_wake,
        deadline_minutes=1,
        permission=ClusterPermission.CHANGE,
        title=lambda name: say("Wake {name}", name=name),
        watch_label=say("Watch it wake up"),
        success=say("All are awake."),
    )
    monkeypatch.setitem(OPERATIONS, "wake", rules)
    step = StepRules(say("Wake {name}"), say("Members"))
    monkeypatch.setitem(STEPS, new_step_kind, step)
    monkeypatch.setitem(HANDLERS, new_step_kind, WakeMember())

    assert finish(create()).state == "succeeded"
    cluster = Cluster.objects.get()
    actor_fields = {"actor_name": ACTOR.name, "via": ACTOR.via}
    operation = Operation.open_for(cluster, "wake", {}, **actor_fields)
    busy = queries.cluster_page("a")
    assert busy.next_act.words == "Watch it wake up"
    done = finish(operation)
    assert (done.state, done.explanation) == ("succeeded", "All are awake.")
    assert sorted(woken) == ["etcd1", "etcd2", "etcd3"]
    assert [step.kind for step in done.steps] == ["send_notice"] * 3

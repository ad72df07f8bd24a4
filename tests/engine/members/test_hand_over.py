"""No plan stops a serving leader before it has handed over, unless all members stop."""

import pytest

from clusters import actions, queries
from clusters.core.plan import StepKind
from clusters.engine import sweep
from clusters.engine.steps.members import RemoveMember
from clusters.models import Cluster
from clusters.queries import ChangeRequest
from tests.engine.conftest import ACTOR
from tests.web.conftest import Visitor

ENDS_MEMBER = {StepKind.STOP_MEMBER, StepKind.REMOVE_MEMBER, StepKind.LEAVE_CLUSTER}


@pytest.fixture
def spanning(form_on_machines):
    form_on_machines(5, 3)
    sweep.check_hosts()
    sweep.check_clusters()


def get_leader():
    sweep.check_clusters()
    return next(m.name for m in queries.cluster_page("a").members if m.is_leader)


@pytest.mark.parametrize("host", ["", "m4"])
def test_a_replaced_leader_hands_over_first(spanning, finish, monkeypatch, host):
    leader, leaders, remove = get_leader(), [], RemoveMember.apply

    def note_leader(self, job, observed):
        reports = job.backends.etcd(Cluster.objects.get().to_spec()).probe_all(
            [leader], 1.0
        )
        leaders.append(reports[leader].leader_id == reports[leader].member_id)
        remove(self, job, observed)

    monkeypatch.setattr(RemoveMember, "apply", note_leader)
    preview = queries.preview_replacement("a", leader, host)
    operation = actions.replace_member(
        ACTOR, "a", leader, host=host, accept=["member_not_lost"]
    )

    assert finish(operation).state == "succeeded"
    assert leaders == [False]
    assert StepKind.HAND_OVER in [step.kind for step in preview.steps]


def test_a_lost_member_has_nothing_to_hand_over(cluster, world):
    world.remove("a-etcd2")
    sweep.check_clusters()
    assert "hand_over" not in queries.preview_replacement("a", "etcd2").text


@pytest.mark.parametrize(
    "wanted",
    [
        {"kind": "restart"},
        {"kind": "stop", "member": "etcd1"},
        {"kind": "remove", "member": "etcd1"},
        {"kind": "resize", "size": 1},
        {"kind": "move", "member": "etcd1"},
        {"kind": "configure", "options": {"snapshot_count": 500}},
        {"kind": "enable_tls"},
    ],
    ids=lambda wanted: wanted["kind"],
)
def test_each_member_hands_over_before_it_stops(spanning, wanted):
    steps = queries.member_change("a", ChangeRequest(**wanted)).steps
    stopped = {step.target for step in steps if step.kind in ENDS_MEMBER}
    assert stopped
    for name in stopped:
        kinds = [step.kind for step in steps if step.target == name]
        first = next(k for k in kinds if k in {StepKind.HAND_OVER, *ENDS_MEMBER})
        assert first == StepKind.HAND_OVER, name


def test_the_only_member_has_nobody_to_hand_over_to(form, request):
    form(size=1, version="3.5.36")
    ann = request.getfixturevalue("ann")  # `form` replaces all rows
    for wanted in (
        {"kind": "upgrade"},
        {"kind": "downgrade", "version": "3.5.30"},
        {"kind": "restart"},
        {"kind": "restart", "member": "etcd1"},
        {"kind": "stop", "member": "etcd1"},
        {"kind": "configure", "options": {"snapshot_count": 500}},
        {"kind": "bind", "bind_address": "0.0.0.0"},
        {"kind": "enable_tls"},
    ):
        steps = queries.member_change("a", ChangeRequest(**wanted)).steps
        kinds = {step.kind for step in steps}
        assert kinds & {StepKind.STOP_MEMBER, StepKind.HAND_OVER} == {
            StepKind.STOP_MEMBER
        }, wanted
    for path in ("upgrade", "restart", "options", "defragment"):
        page = Visitor(ann).get(f"/clusters/a/{path}/")
        assert "The only member" in page.root.one("div", id="change-heading").text

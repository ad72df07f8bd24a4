"""Plans that enable TLS or rotate the CAs, simulated step by step."""

from dataclasses import replace
from itertools import permutations

import pytest

from clusters.core.members.tls_notes import describe_unfinished
from clusters.core.observed import (
    HostFacts,
    ObservedCluster,
    ObservedHost,
    ObservedImage,
    ObservedInstance,
    RunState,
)
from clusters.core.plan import StepKind
from clusters.core.plan.definition import apply_step
from clusters.core.plan.tls import (
    plan_ca_replacement,
    plan_tls_change,
    plan_tls_rollback,
    tls_rollback_target,
)
from clusters.core.spec import ClusterSpec, HostKind, MemberSpec, Role
from clusters.core.tls.stage_validation import mixed_release_problems, stage_problems
from clusters.core.tls.stages import Stage, available_stages, next_state, plan_rounds
from clusters.core.tls_state import INITIAL_TLS, NO_TLS, TlsMode

pytestmark = pytest.mark.quick

NAMES = ("etcd1", "etcd2", "etcd3")
MIXED = replace(INITIAL_TLS, mode=TlsMode.MIXED)
ROTATING = replace(INITIAL_TLS, trusted=(1, 2))
ROTATED = replace(INITIAL_TLS, trusted=(2,), issuer=2)
# The state before each stage, the new generation, and the state afterwards.
STAGES = {
    Stage.ENABLE_TLS: (NO_TLS, 1, MIXED),
    Stage.FINISH_TLS: (MIXED, 1, INITIAL_TLS),
    Stage.UNDO_TLS: (MIXED, 1, NO_TLS),
    Stage.ROTATE_CA: (INITIAL_TLS, 2, ROTATING),
    Stage.FINISH_ROTATION: (ROTATING, 2, ROTATED),
    Stage.UNDO_ROTATION: (ROTATING, 2, INITIAL_TLS),
}


def cluster(tls=NO_TLS, **fields):
    members = tuple(
        MemberSpec(name=name, host="h", client_port=2379 + n, peer_port=2479 + n)
        for n, name in enumerate(NAMES)
    )
    values = {"name": "a", "size": 3, "version": "3.6.17", "members": members} | fields
    return ClusterSpec(host_kind=HostKind.PROCESS, token="t", tls=tls, **values)


def running(spec):
    instances = {
        name: ObservedInstance(id=name, name=name, state=RunState.RUNNING)
        for name in map(spec.instance, spec.members)
    }
    host = ObservedHost(
        name="h",
        facts=HostFacts(usable=True),
        image=ObservedImage(id="", reference="", pinned=""),
        instances=instances,
    )
    return ObservedCluster(installation="", hosts={"h": host})


def target(spec, stage, new):
    return replace(spec, named=NAMES, tls_rounds=plan_rounds(spec, stage, new))


def simulate(spec, planner=plan_tls_change):
    """Return the definition before the plan and after each of its commits."""
    definitions = [spec]
    for step in planner(spec, running(spec)):
        if step.kind == StepKind.COMMIT_TLS:
            spec = apply_step(spec, step, {"tls": next_state(spec).as_json()})
            definitions.append(spec)
    return definitions


def assert_peers_connect(spec):
    """Check every pair, including a member that would join in the cluster's state."""
    for one, other in permutations([spec.tls, *map(spec.tls_of, spec.members)], 2):
        if one.peer_scheme == "https":
            assert other.issuer in one.trusted
            assert one.issuer in other.trusted


@pytest.mark.parametrize("stage", STAGES)
def test_a_stage_can_be_run_again_or_rolled_back_from_every_commit(stage):
    before, new, after = STAGES[stage]
    *partial, last = simulate(target(cluster(before), stage, new))
    assert (last.tls, [m.tls for m in last.members]) == (after, [None] * 3)

    for spec in partial:
        assert stage in available_stages(spec)
        again = simulate(target(spec, stage, new))
        back = simulate(tls_rollback_target(spec, spec, ()), plan_tls_rollback)
        for each in (*again, *back):
            assert_peers_connect(each)
        assert again[-1].tls == after
        assert [member.tls for member in back[-1].members] == [None] * 3
    command = {
        Stage.ENABLE_TLS: "tls enable",
        Stage.FINISH_TLS: "tls finish",
        Stage.UNDO_TLS: "tls undo",
    }.get(stage, f"certificate {stage.replace('_', '-')}")
    for spec in partial[1:]:
        found = describe_unfinished(spec)
        assert found.code == "tls_change_interrupted"
        assert f"`etcdpanel {command} {spec.name}`" in str(found.advice)


def test_finishing_a_rotation_restarts_each_member_once():
    spec = target(cluster(ROTATING), Stage.FINISH_ROTATION, 2)
    plan = plan_tls_change(spec, running(spec))

    assert tuple(s.target for s in plan if s.kind == StepKind.STOP_MEMBER) == NAMES
    assert [step.kind for step in plan[1:8]] == [
        *(["commit_tls", "install_tls"] * 3),
        "commit_tls",
    ]


def test_the_second_stage_commits_a_member_without_an_instance_then_updates_its_url():
    spec = target(cluster(MIXED), Stage.FINISH_TLS, 1)
    plan = plan_tls_change(spec, running(spec))

    assert [step.kind for step in plan if step.target == "etcd1"] == [
        *("hand_over", "stop_member", "remove_member", "commit_tls", "create_member"),
        *("start_member", "update_peer_url", "await_member", "install_tls"),
    ]
    assert ClusterSpec.from_json(spec.as_json()) == spec


def test_a_replacement_stops_all_members_before_it_commits():
    spec = target(cluster(INITIAL_TLS), Stage.REPLACE_CA, 2)
    kinds = [step.kind for step in plan_ca_replacement(spec, running(spec))]

    assert kinds[:7] == [*["stop_member"] * 3, "commit_tls", *["start_member"] * 3]
    assert simulate(spec, plan_ca_replacement)[-1].tls == ROTATED


PROXY = MemberSpec(name="p", host="h", client_port=1, peer_port=2, role=Role.PROXY)


@pytest.mark.parametrize(
    ("spec", "stage", "code"),
    [
        (cluster(version="3.4.45"), Stage.ENABLE_TLS, "tls_needs_newer_etcd"),
        (cluster(version="3.5.7"), Stage.ENABLE_TLS, "tls_needs_newer_etcd"),
        (cluster(serves="v3"), Stage.ENABLE_TLS, "store_without_tls"),
        (cluster(members=(PROXY,)), Stage.ENABLE_TLS, "proxies_without_tls"),
        (cluster(INITIAL_TLS), Stage.ENABLE_TLS, "tls_on"),
        (cluster(MIXED), Stage.ENABLE_TLS, "wrong_stage"),
        (cluster(), Stage.FINISH_TLS, "wrong_stage"),
        (cluster(), Stage.UNDO_TLS, "wrong_stage"),
        (cluster(MIXED), Stage.ROTATE_CA, "tls_not_on"),
        (cluster(), Stage.REPLACE_CA, "tls_not_on"),
        (cluster(ROTATING), Stage.ROTATE_CA, "wrong_stage"),
        (cluster(INITIAL_TLS), Stage.FINISH_ROTATION, "wrong_stage"),
        (cluster(replace(ROTATING, issuer=2)), Stage.UNDO_ROTATION, "wrong_stage"),
    ],
)
def test_a_stage_that_cannot_follow_is_refused(spec, stage, code):
    assert [problem.code for problem in stage_problems(spec, stage)] == [code]


@pytest.mark.parametrize(
    ("tls", "release", "count"),
    [
        (MIXED, "3.4.45", 1),
        (MIXED, "3.5.7", 1),
        (MIXED, "3.5.8", 0),
        (ROTATING, "3.5.1", 0),
    ],
)
def test_only_a_release_that_serves_both_schemes_fits_between_the_stages(
    tls, release, count
):
    assert len(list(mixed_release_problems(cluster(tls), release))) == count

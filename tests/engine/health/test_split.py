"""A cluster that has split is left alone, and its recovery saves every side."""

from dataclasses import replace

import pytest

from clusters import actions, queries
from clusters.core.errors import ConflictError, SpecError
from clusters.core.members.split import group_serving
from clusters.core.plan import StepKind
from clusters.engine import sweep
from clusters.models import Cluster, Observation, Operation, Snapshot, StepRecord
from clusters.queries import ChangeRequest
from tests.engine.backups import test_recovery
from tests.engine.change_helpers import assert_healthy
from tests.engine.conftest import ACTOR
from tests.engine.health.test_outdated_definition import (
    back_up,
    observe_page,
    stop_member,
)
from tests.support import builders

pytestmark = pytest.mark.guarantee

CODE = "cluster_split"
other, other_world = test_recovery.other, test_recovery.other_world


@pytest.fixture
def split(cluster, world):
    """Return a function after which etcd1 has five writes, and the others two."""

    def force(*, others_serve):
        first, second, _ = observe_page().endpoints
        world.force_new_cluster("a-etcd1")
        revisions = [
            world.write(endpoint) for endpoint in (*[first] * 5, *[second] * 2)
        ]
        for name in () if others_serve else ("a-etcd2", "a-etcd3"):
            stop_member(name)
        return revisions[4], revisions[-1]

    return force


@pytest.fixture
def recover(finish):
    """Return a function that recovers, and returns the revisions kept and set aside."""

    def run():
        with pytest.raises(SpecError) as refusal:
            actions.recover_cluster(ACTOR, "a", confirm="a")
        assert [problem.code for problem in refusal.value.problems] == [CODE]
        operation = actions.recover_cluster(ACTOR, "a", confirm="a", accept=[CODE])
        done = finish(operation)
        assert done.state == "succeeded", done
        observe_page()
        assert_healthy(3)
        report = queries.recovery_report("a")
        saved = Snapshot.objects.get(manifest__reason="manual")
        assert f"key restore {str(saved.pk)[:8]} --cluster a" in report.lost
        return report.revision, saved.revision

    return run


def assert_split():
    assert sweep.check_clusters() == 0
    page = queries.cluster_page("a")
    assert (page.verdict.code, page.next_act.offer) == (CODE, "recover")
    assert (page.outdated, page.drift) == (None, ())
    return page


@pytest.mark.parametrize("others_serve", [True, False])
def test_a_recovery_keeps_the_larger_serving_side_and_saves_the_other(
    others_serve, split, recover
):
    alone, others = split(others_serve=others_serve)
    assert assert_split().verdict.state == "degraded"
    assert recover() == ((others, alone) if others_serve else (alone, others))


@pytest.mark.parametrize("others_serve", [True, False])
def test_a_split_refuses_adoption_and_changes(others_serve, split, world):
    split(others_serve=others_serve)
    assert_split()
    for request in (
        lambda: actions.adopt_members(ACTOR, "a"),
        lambda: actions.change_members(ACTOR, "a", ChangeRequest(kind="align")),
        lambda: actions.replace_member(ACTOR, "a", "etcd2"),
        lambda: actions.delete_cluster(ACTOR, "a", confirm="a"),
    ):
        with pytest.raises(ConflictError) as refusal:
            request()
        assert refusal.value.code == CODE


def test_a_queued_repair_stops_before_any_check(split, finish):
    split(others_serve=False)
    done = finish(Operation.open_for(Cluster.objects.get(), "repair", {}, via="panel"))
    assert (done.state, done.code) == ("rejected", CODE)


@pytest.mark.parametrize("others_serve", [True, False])
def test_a_split_outlasts_the_member_that_shows_it(others_serve, split, world, recover):
    alone, others = split(others_serve=others_serve)
    assert_split()
    stop_member("a-etcd1")
    assert_split()
    assert recover() == ((others, alone) if others_serve else (alone, others))


def test_a_split_ends_with_the_data_of_one_side(split, world):
    split(others_serve=False)
    assert_split()
    for name in ("a-etcd2", "a-etcd3", "a-etcd2-data", "a-etcd3-data"):
        world.remove(name)
    assert observe_page().next_act.offer == "adopt"


def test_stopped_members_without_later_writes_are_no_split(cluster, world):
    for name in ("a-etcd2", "a-etcd3"):
        stop_member(name)
    world.force_new_cluster("a-etcd1")
    assert observe_page().next_act.offer == "adopt"
    actions.adopt_members(ACTOR, "a")
    observe_page()
    assert_healthy(1)


def test_a_split_of_members_that_the_database_lacks_is_recovered(
    split, finish, recover
):
    backup = back_up()
    replacement = actions.replace_member(
        ACTOR, "a", "etcd2", accept=["member_not_lost"]
    )
    assert finish(replacement).state == "succeeded"
    revisions = split(others_serve=False)
    backup.put_back()
    assert_split()
    assert recover() == revisions


@pytest.mark.parametrize("answering", [("etcd1", "etcd2"), ("etcd1",)])
def test_an_answer_from_just_before_a_removal_is_no_side(answering, cluster):
    spec = cluster.to_spec()
    before = builders.reports(spec)
    after = {n: replace(before[n], members=before[n].members[:2]) for n in answering}
    assert group_serving({"etcd3": before["etcd3"], **after}) == [answering]


def test_an_earlier_failed_removal_hides_no_side(split):
    step = StepRecord.objects.filter(target="etcd1").first()
    step.kind, step.state, step.fence = StepKind.LEAVE_CLUSTER, "failed", 1
    step.save()
    split(others_serve=True)
    assert_split()
    sides = Observation.split(Cluster.objects.get()).sides
    assert sides == (("etcd2", "etcd3"), ("etcd1",))


def test_a_split_cluster_on_a_lost_host_is_recovered_from_its_backup(
    split, world, other, finish
):
    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    split(others_serve=True)
    assert_split()
    test_recovery.make_unreachable(world)
    test_recovery.recover(finish, accept=["from_snapshot", "empties_cluster"])
    assert observe_page().verdict.state == "healthy"


def test_a_split_is_still_known_when_its_host_returns(split, world):
    split(others_serve=False)
    assert_split()
    stop_member("a-etcd1")
    test_recovery.make_unreachable(world)
    test_recovery.make_reachable(world)
    assert_split()
    assert not Operation.objects.filter(kind="repair").exists()

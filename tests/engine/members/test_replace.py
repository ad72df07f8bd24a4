"""Replacement of a member whose data is lost."""

import pytest

from clusters import actions, queries
from clusters.core.errors import SpecError
from clusters.engine import sweep
from clusters.engine.health import full_check
from clusters.models import Cluster, Member, Observation, Operation
from clusters.web.timeline import build_timeline
from tests.engine.conftest import ACTOR


def lose_member(world, name="a-etcd2"):
    """Remove a member's container and volume, then observe the cluster."""
    world.remove(name)
    world.remove(f"{name}-data")
    full_check.observe_cluster(Cluster.objects.get(name="a"))


def test_a_lost_member_is_replaced(cluster, world, finish):
    before = {m.name: m.id for m in queries.cluster_page("a").members}
    lose_member(world)
    assert queries.cluster_page("a").members[1].status == "lost"
    done = finish(actions.replace_member(ACTOR, "a", "etcd2"))
    assert done.state == "succeeded", done
    full_check.observe_cluster(cluster)
    page = queries.cluster_page("a")
    assert (page.verdict.state, page.drift) == ("healthy", ())
    now = {m.name: m.id for m in page.members}
    assert now["etcd2"] != before["etcd2"]
    assert now | {"etcd2": ""} == before | {"etcd2": ""}
    assert "a-etcd2-data-2" in world.things()["volumes"]


def test_timeline_shows_the_steps_in_order(cluster, world, finish):
    lose_member(world)
    shown = build_timeline(finish(actions.replace_member(ACTOR, "a", "etcd2")))
    members = next(phase for phase in shown.phases if phase.title == "Members")
    done = [line.step for line in members.steps]
    assert [step.seq for step in done] == sorted(step.seq for step in done)
    assert (shown.phases[0].title, shown.phases[-1].title) == ("Checks", "Final steps")


def test_definition_is_updated_after_each_change(cluster, world, finish):
    lose_member(world)
    actions.replace_member(ACTOR, "a", "etcd2")
    finish(Operation.objects.get(kind="replace"))
    cluster.refresh_from_db()
    member = Member.objects.get(cluster=cluster, name="etcd2")
    assert (member.role, member.volume) == ("voter", "a-etcd2-data-2")
    assert int(member.etcd_id, 16)
    assert cluster.generation == 4  # leave, join, promote
    assert [old["volume"] for old in cluster.old_data] == ["a-etcd2-data"]


def test_delete_also_removes_the_old_data(cluster, world, finish, delete):
    done = finish(
        actions.replace_member(ACTOR, "a", "etcd2", accept=["member_not_lost"])
    )
    assert done.state == "succeeded", done
    assert {"a-etcd2-data", "a-etcd2-data-2"} <= set(world.things()["volumes"])
    assert finish(delete()).state == "succeeded"
    assert not any(world.things().values())


def test_a_second_replacement_gets_a_volume_of_its_own(cluster, world, finish):
    for number in (2, 3):
        lose_member(world, "a-etcd2")
        world.remove(f"a-etcd2-data-{number - 1}")
        full_check.observe_cluster(cluster)
        done = finish(actions.replace_member(ACTOR, "a", "etcd2"))
        assert done.state == "succeeded", done
        assert f"a-etcd2-data-{number}" in world.things()["volumes"]


# Validation errors


def get_rejection_codes(member="etcd2", **options):
    with pytest.raises(SpecError) as refused:
        actions.replace_member(ACTOR, "a", member, **options)
    assert not Operation.objects.filter(kind="replace").exists()
    return [problem.code for problem in refused.value.problems]


def test_replacing_a_healthy_member_must_be_accepted(cluster):
    full_check.observe_cluster(cluster)
    assert get_rejection_codes() == ["member_not_lost"]


def test_replacement_is_rejected_without_a_quorum(cluster, world):
    world.remove("a-etcd3")
    lose_member(world)
    assert get_rejection_codes() == ["breaks_quorum"]


def test_only_member_cannot_be_replaced(create, finish, world):
    finish(create(size=1))
    lose_member(world, "a-etcd1")
    assert get_rejection_codes("etcd1") == ["last_member"]


def test_etcd_3_4_rejects_replacement_while_a_member_is_down(create, finish, world):
    world.offer_image("quay.io/coreos/etcd:v3.4.45")
    finish(create(size=5, version="3.4.45"))
    world.remove("a-etcd3")
    lose_member(world)
    assert get_rejection_codes() == ["other_member_down"]


# Faults


def test_member_that_recovered_meanwhile_is_not_replaced(cluster, world, finish):
    Observation.objects.filter(member__name="etcd2").update(status="lost", facts={})
    before = world.counts()
    done = finish(actions.replace_member(ACTOR, "a", "etcd2"))
    assert (done.state, done.code) == ("rejected", "member_not_lost")
    assert world.counts() == before


def test_retry_continues_with_the_joined_member(cluster, world, finish):
    lose_member(world)
    world.die_on_start("a-etcd2", ["it died"])
    failed = finish(actions.replace_member(ACTOR, "a", "etcd2"))
    joined = Member.objects.get(name="etcd2").etcd_id
    full_check.observe_cluster(cluster)
    done = finish(actions.retry_operation(ACTOR, failed.id))
    assert done.state == "succeeded", done
    assert Member.objects.get(name="etcd2").etcd_id == joined


def test_leftover_learner_is_promoted_by_a_repair(cluster, world, finish):
    lose_member(world)
    world.die_on_start("a-etcd2", ["it died"])
    done = finish(actions.replace_member(ACTOR, "a", "etcd2"))
    assert (done.state, done.code) == ("failed", "member_exited")
    member = Member.objects.get(cluster=cluster, name="etcd2")
    assert (member.role, bool(member.etcd_id)) == ("learner", True)
    assert sweep.check_clusters() == 1
    repaired = finish(Operation.objects.get(kind="repair"))
    assert repaired.state == "succeeded", repaired
    full_check.observe_cluster(cluster)
    assert queries.cluster_page("a").verdict.state == "healthy"

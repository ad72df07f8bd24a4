"""Automatic member replacement, space reclamation and clean-up."""

from datetime import datetime, timedelta

from django.db.models.functions import Now

from clusters import actions
from clusters.engine import sweep
from clusters.engine.health import automation, full_check
from clusters.models import Cluster, Observation, Operation
from tests.engine.conftest import ACTOR


def lose_member(world, name="a-etcd2"):
    world.remove(name)
    world.remove(f"{name}-data")
    full_check.observe_cluster(Cluster.objects.get(name="a"))


def an_hour_later():
    """Backdate all observations, as if their state had lasted an hour."""
    Observation.objects.update(since=Now() - timedelta(hours=1))


def test_long_lost_member_is_replaced(cluster, world, finish):
    actions.change_cluster(ACTOR, "a", {"replace_after": 15})
    lose_member(world)
    assert sweep.check_clusters() == 0
    an_hour_later()
    assert sweep.check_clusters() == 1
    operation = Operation.objects.get(kind="replace")
    assert (operation.actor_name, operation.via) == ("etcdpanel", "panel")
    assert operation.events.first().code == "replacement_needed"
    assert finish(operation).state == "succeeded"
    assert sweep.check_clusters() == 0


def test_automatic_replacement_is_off_by_default(cluster, world):
    lose_member(world)
    an_hour_later()
    assert sweep.check_clusters() == 0


def test_unreachable_member_is_never_replaced(cluster, world):
    actions.change_cluster(ACTOR, "a", {"replace_after": 1})
    Observation.objects.filter(member__name="etcd2").update(status="unreachable")
    an_hour_later()
    assert not automation.replace_lost_member(cluster, cluster.to_spec())


def test_no_replacement_without_a_quorum(cluster, world):
    actions.change_cluster(ACTOR, "a", {"replace_after": 1})
    world.remove("a-etcd3")
    world.remove("a-etcd3-data")
    lose_member(world)
    an_hour_later()
    assert sweep.check_clusters() == 0


def test_at_most_one_member_is_replaced_per_hour(cluster, world, finish):
    actions.change_cluster(ACTOR, "a", {"replace_after": 1})
    lose_member(world)
    an_hour_later()
    sweep.check_clusters()
    finish(Operation.objects.get(kind="replace"))
    lose_member(world, "a-etcd3")
    an_hour_later()
    assert sweep.check_clusters() == 0
    Operation.objects.update(created_at=Now() - timedelta(hours=2))
    assert sweep.check_clusters() == 1


def test_space_is_freed_at_the_configured_interval(cluster, world, finish):
    full_check.observe_cluster(cluster)
    actions.change_cluster(ACTOR, "a", {"free_space_days": 7})
    assert sweep.check_clusters() == 0
    Cluster.objects.update(created_at=Now() - timedelta(days=8))
    assert sweep.check_clusters() == 1
    operation = Operation.objects.get(kind="free_space")
    assert operation.events.first().code == "free_space_due"
    assert finish(operation).state == "succeeded"
    assert sweep.check_clusters() == 0
    Operation.objects.update(created_at=Now() - timedelta(days=8))
    world.remove("a-etcd2")
    full_check.observe_cluster(Cluster.objects.get())
    assert not automation.free_space_if_due(Cluster.objects.get(), cluster.to_spec())


def test_nothing_is_done_while_repair_is_paused(cluster, world):
    actions.change_cluster(ACTOR, "a", {"replace_after": 1, "hands_off": True})
    lose_member(world)
    an_hour_later()
    assert sweep.check_clusters() == 0


def a_day_later():
    """Backdate the cluster's old data by a day."""
    cluster = Cluster.objects.get()
    for old in cluster.old_data:
        since = datetime.fromisoformat(old["since"])
        old["since"] = (since - timedelta(days=1)).isoformat()
    cluster.save()


def test_old_data_is_removed_after_a_day(cluster, world, finish):
    accept = ["member_not_lost"]
    finish(actions.replace_member(ACTOR, "a", "etcd2", accept=accept))
    assert sweep.check_clusters() == 0
    assert "a-etcd2-data" in world.things()["volumes"]
    a_day_later()
    assert sweep.check_clusters() == 1
    assert finish(Operation.objects.get(kind="clean_up")).state == "succeeded"
    assert "a-etcd2-data" not in world.things()["volumes"]
    assert "a-etcd2-data-2" in world.things()["volumes"]
    assert Cluster.objects.get().old_data == []
    assert sweep.check_clusters() == 0

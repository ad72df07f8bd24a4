"""Scheduled snapshots: timing, preemption and retention."""

from datetime import timedelta
from functools import partial

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from clusters import actions, queries
from clusters.actions.provisioning import deletion
from clusters.core.errors import SpecError
from clusters.engine import sweep, wiring
from clusters.engine.backups import scheduler
from clusters.models import Cluster, Operation, Snapshot, SnapshotSchedule
from tests.engine.conftest import ACTOR
from tests.support.backups import stored_snapshots
from tests.support.builders import cluster_row

HOUR = timedelta(hours=1)
keep = partial(stored_snapshots.store_snapshot, reason="scheduled")


@pytest.fixture
def home(settings, tmp_path):
    settings.PANEL_HOME = tmp_path
    return tmp_path


@pytest.fixture
def old(cluster, home):
    """Return a two-hour-old cluster without snapshots."""
    Cluster.objects.update(created_at=timezone.now() - 2 * HOUR)
    sweep.check_clusters()
    return Cluster.objects.get()


def stamp(ago):
    return f"{timezone.now() - ago:%Y-%m-%dT%H:%M:%SZ}"


def scheduled_operations():
    return Operation.objects.filter(kind="snapshot", via="panel")


def test_first_snapshot_is_due_after_an_hour(cluster, home):
    sweep.check_clusters()
    assert scheduler.start_due_snapshots() == 0
    Cluster.objects.update(created_at=timezone.now() - HOUR)
    assert scheduler.start_due_snapshots() == 1
    assert scheduler.start_due_snapshots() == 0


def test_clusters_with_nothing_due_add_no_queries(cluster, home):
    def count_queries():
        with CaptureQueriesContext(connection) as captured:
            assert scheduler.start_due_snapshots() == 0
            assert scheduler.start_due_verification() == 0
        return len(captured)

    before = count_queries()
    SnapshotSchedule.objects.get_or_create(cluster=cluster_row("b", first_port=21_000))
    assert count_queries() == before


def test_next_snapshot_is_due_an_hour_after_the_last(old, finish):
    scheduler.start_due_snapshots()
    assert finish(scheduled_operations().get()).state == "succeeded"
    assert scheduler.start_due_snapshots() == 0
    Snapshot.objects.update(taken_at=timezone.now() - HOUR)
    scheduled_operations().update(created_at=timezone.now() - HOUR)
    assert scheduler.start_due_snapshots() == 1


def test_user_request_preempts_a_scheduled_snapshot(old, finish):
    scheduler.start_due_snapshots()
    taken = scheduled_operations().get()
    delete = actions.delete_cluster(ACTOR, "a", confirm="a")
    taken.refresh_from_db()
    assert (taken.state, delete.state) == ("cancelled", "queued")


def test_user_request_preempts_a_snapshot_that_begins_during_it(old, monkeypatch):
    start = deletion.start_preempting

    def start_late(*arguments):
        scheduler.start_due_snapshots()
        return start(*arguments)

    monkeypatch.setattr(deletion, "start_preempting", start_late)
    delete = actions.delete_cluster(ACTOR, "a", confirm="a")
    assert (scheduled_operations().get().state, delete.state) == ("cancelled", "queued")


def test_schedule_runs_while_repair_is_paused(old):
    actions.set_repair_paused(ACTOR, "a", hands_off=True)
    assert scheduler.start_due_snapshots() == 1


def test_a_cluster_that_is_down_is_left_alone(old, world):
    for name in ("etcd1", "etcd2", "etcd3"):
        world.remove(f"a-{name}")
    sweep.check_clusters()
    Operation.objects.filter(state="queued").delete()
    assert scheduler.start_due_snapshots() == 0


def test_history_drops_successes_and_keeps_one_failure(old, finish):
    scheduler.start_due_snapshots()
    finish(scheduled_operations().get())
    scheduled_operations().update(finished_at=timezone.now() - HOUR)
    scheduler.start_due_snapshots()
    assert not scheduled_operations().exists()
    for _ in range(3):
        Snapshot.objects.update(taken_at=timezone.now() - 5 * HOUR)
        assert scheduler.start_due_snapshots() == 1
        scheduled_operations().update(state="failed", created_at=timezone.now() - HOUR)
    assert scheduled_operations().count() == 1
    scheduled_operations().update(dismissed_at=timezone.now())
    assert scheduler.start_due_snapshots() == 0


def test_scheduled_snapshot_recommends_no_action(old):
    scheduler.start_due_snapshots()
    assert queries.cluster_page("a").next_act is None


def test_clusters_of_earlier_versions_have_no_schedule(old):
    SnapshotSchedule.objects.all().delete()
    assert scheduler.start_due_snapshots() == 0
    assert queries.snapshot_schedule("a").hours is None


def test_retention_prunes_only_its_own_cluster(old, home):
    for hours in range(60):
        keep(home, cluster_uuid=str(old.pk), taken_at=stamp(hours * HOUR))
        keep(home, cluster_uuid="gone", taken_at=stamp(hours * HOUR))
    wiring.get_snapshot_catalog().maintain()
    assert queries.snapshot_total(cluster_uuid=str(old.pk)).count in range(24, 28)
    assert queries.snapshot_total(cluster_uuid="gone").count == 60
    assert len(list((home / "snapshots" / str(old.pk)).glob("*.db"))) < 28


def test_stricter_retention_warns_before_deleting(old, home):
    for hours in range(5):
        keep(home, cluster_uuid=str(old.pk), taken_at=stamp(hours * HOUR))
    change = {"hourly": 2, "daily": 0, "weekly": 0}
    with pytest.raises(SpecError) as refusal:
        actions.change_schedule(ACTOR, "a", change)
    (problem,) = refusal.value.problems
    assert (problem.code, problem.can_accept) == ("snapshots_go", True)
    assert "3 snapshots" in str(problem.text)
    assert queries.snapshot_schedule("a").hourly == 24
    actions.change_schedule(ACTOR, "a", change, accept=["snapshots_go"])
    wiring.get_snapshot_catalog().maintain()
    assert queries.snapshot_total().count == 2


def test_oldest_snapshots_are_deleted_at_the_size_cap(old, home):
    for hours in range(5):
        keep(home, b"x" * 968, cluster_uuid=str(old.pk), taken_at=stamp(hours * HOUR))
    catalog = wiring.get_snapshot_catalog()
    catalog.max_bytes = 3100
    catalog.maintain()
    assert queries.snapshot_total().size == 3000
    assert catalog.available_bytes("a") == 3100


def test_permanent_snapshots_can_fill_the_size_cap(old, home, settings, finish):
    row = keep(home, cluster_uuid="gone")
    Snapshot.objects.filter(pk=row.pk).update(size=settings.PANEL_SNAPSHOTS_GB << 30)
    done = finish(actions.take_snapshot(ACTOR, "a"))
    assert (done.state, done.code) == ("failed", "snapshots_full")


def test_repair_preempts_a_scheduled_snapshot(old, finish, world):
    scheduler.start_due_snapshots()
    world.remove("a-etcd2")
    sweep.check_clusters()
    assert finish(scheduled_operations().get()).state == "cancelled"
    sweep.check_clusters()
    assert finish(Operation.objects.get(kind="repair")).state == "succeeded"

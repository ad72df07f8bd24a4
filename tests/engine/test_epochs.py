"""Only the panel with the highest epoch changes hosts, clusters and destinations."""

from datetime import timedelta

import pytest
from django.utils import timezone

from clusters import actions, tasks
from clusters.actions.takeover import mark_restored, take_over
from clusters.core.backups.destinations import (
    DestinationAddress,
    DestinationSecrets,
)
from clusters.core.epochs import epoch_in, record_labels, record_name
from clusters.core.errors import ConflictError
from clusters.engine import failpoints, sweep, wiring
from clusters.engine.backups import destination_sync
from clusters.engine.health import full_check
from clusters.engine.hosts import orphans
from clusters.engine.tls import delivery
from clusters.models import (
    Cluster,
    Destination,
    Host,
    Installation,
    Observation,
    Operation,
    Snapshot,
    TlsDelivery,
)
from clusters.models.guards.panel_state import get_panel_state
from clusters.models.operation import OperationKind
from clusters.queries import ChangeRequest
from clusters.queries.recommendations.next_steps import find_next_steps
from clusters.queries.takeover import takeover_status
from tests.engine.conftest import ACTOR
from tests.engine.hosts.test_orphans import unstarted  # noqa: F401 (a fixture)
from tests.support.alerts.alert_evaluation import Evaluations
from tests.support.backups.destination_requests import destination_request
from tests.support.tls.aged_certificates import age, make_due
from tests.up.panels import until

pytestmark = pytest.mark.guarantee

HIGHER = 10**17


def work():
    """Do all periodic work once, and run the operations that it has started."""
    for _ in range(2):
        Operation.objects.update(rung_at=None)
        tasks.reconcile(lambda: False)


def request(kind, **fields):
    return actions.change_members(ACTOR, "a", ChangeRequest(kind=kind, **fields))


def record_on_host(world, epoch=HIGHER, installation=""):
    """Write the record as another copy of the panel does."""
    installation = installation or Installation.get_id()
    world.add_volume(record_name(installation), record_labels(installation, epoch))


def recorded(world):
    labels = world.labels()["volumes"].get(record_name(Installation.get_id()), {})
    return epoch_in(labels)


def changes_since(world, before):
    return {verb for verb, _ in world.counts() - before}


def contents(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


@pytest.fixture(params=["awaiting_takeover", "panel_superseded"])
def stop_changes(request, world):
    """Return a function that stops the panel's changes, and returns the code."""

    def stop():
        if request.param == "awaiting_takeover":
            mark_restored()
        else:
            record_on_host(world)
            sweep.check_hosts()
        return request.param

    return stop


@pytest.fixture
def vault(cluster, tmp_path):
    (folder := tmp_path / "vault").mkdir()
    where = DestinationAddress(address=str(folder))
    request = destination_request(
        name="vault", where=where, secrets=DestinationSecrets()
    )
    actions.add_destination(ACTOR, request)
    work()
    return folder


def record_at_destination(epoch=HIGHER, installation=""):
    files = destination_sync.open_destination(Destination.objects.get())
    files.save_epoch(installation or Installation.get_id(), epoch)


def test_a_panel_that_never_took_over_records_nothing(vault, world, change):
    assert change("restart").state == "succeeded"
    work()

    assert record_name(Installation.get_id()) not in world.labels()["volumes"]
    assert [path.name for path in vault.iterdir() if path.is_file()] == [
        "etcdpanel.json"
    ]


def test_a_stopped_member_is_reported_but_repaired_only_after_the_takeover(
    cluster, world, stop_changes
):
    stop_changes()
    world.crash("a-etcd2")
    world.remove("a-etcd2")
    before = world.counts()

    work()

    assert Observation.objects.get(cluster=cluster).status == "degraded"
    assert world.counts() == before
    take_over(ACTOR)
    work()
    assert cluster.operations.first().kind == "repair"
    assert Observation.objects.get(cluster=cluster).status == "healthy"


def test_certificates_are_renewed_only_after_the_takeover(form, world, stop_changes):
    form(tls=True)
    age("a", 100)
    code = stop_changes()
    make_due("a")
    before = world.counts()

    delivery.deliver_due()

    assert world.counts() == before
    assert {row.failure["code"] for row in TlsDelivery.objects.all()} == {code}
    take_over(ACTOR)
    delivery.deliver_due()
    soon = timezone.now() + timedelta(days=200)
    assert TlsDelivery.objects.filter(expires_at__gt=soon, failure={}).count() == 3


def test_a_renewal_reads_the_epoch_before_it_writes(form, world):
    form(tls=True)
    age("a", 100)
    make_due("a")
    record_on_host(world)
    before = world.counts()

    delivery.deliver_due()

    assert world.counts() == before
    assert get_panel_state().status == "superseded"


@pytest.mark.usefixtures("unstarted")
def test_no_orphan_is_removed_before_the_takeover(world, stop_changes, monkeypatch):
    sweep.check_hosts()
    stop_changes()
    monkeypatch.setattr(orphans, "MIN_ORPHAN_AGE", timedelta(days=-1))

    sweep.check_hosts()
    assert "gone-etcd1" in world.things()["instances"]
    take_over(ACTOR)
    sweep.check_hosts()
    assert "gone-etcd1" not in world.things()["instances"]


def test_a_takeover_records_a_higher_epoch_and_restarts_no_member(cluster, world):
    record_on_host(world)
    mark_restored()
    work()
    before = world.counts()

    epoch = take_over(ACTOR).epoch
    work()

    assert recorded(world) == epoch > HIGHER
    assert changes_since(world, before) == {"remove_volume", "create_volume"}
    assert not Observation.objects.get(host__name="world").facts["orphans"]
    assert not any(record.is_pending for record in takeover_status().hosts)


def test_a_host_gets_the_epoch_when_it_returns_or_has_lost_it(cluster, world):
    mark_restored()
    world.stop_engine()
    epoch = take_over(ACTOR).epoch
    sweep.check_hosts()
    assert [record.is_pending for record in takeover_status().hosts] == [True]

    world.start_engine()
    sweep.check_hosts()
    assert recorded(world) == Host.objects.get().epoch == epoch
    world.remove(record_name(Installation.get_id()))
    sweep.check_hosts()
    assert recorded(world) == epoch


def test_an_operation_records_the_epoch_before_its_first_change(cluster, world, change):
    mark_restored()
    take_over(ACTOR)
    earlier = len(world.calls())

    assert change("restart").state == "succeeded"

    first = world.calls()[earlier]
    assert first["target"] == record_name(Installation.get_id())


def test_a_host_that_refuses_the_record_is_still_changed(cluster, world, change):
    mark_restored()
    take_over(ACTOR)
    world.refuse("create_volume", record_name(Installation.get_id()), times=1000)

    assert change("restart").state == "succeeded"


def test_of_two_restored_copies_the_one_with_the_lower_epoch_stops(cluster, world):
    mark_restored()
    epoch = take_over(ACTOR).epoch
    record_on_host(world, epoch + 1)

    work()

    assert get_panel_state().status == "superseded"
    assert recorded(world) == epoch + 1
    with pytest.raises(ConflictError, match="Another copy"):
        request(OperationKind.RESTART)


def test_the_epochs_of_other_installations_do_not_count(vault, world, change):
    record_on_host(world, installation="another")
    record_at_destination(installation="another")
    Destination.objects.update(listed_at=None)

    work()

    assert change("restart").state == "succeeded"
    assert get_panel_state().status == "active"


def test_an_operation_reads_the_epoch_before_it_plans(cluster, world, finish):
    operation = request(OperationKind.RESTART)
    record_on_host(world)
    before = world.counts()

    finish(operation)

    assert (operation.state, operation.code) == ("rejected", "panel_superseded")
    assert world.counts() == before


@pytest.mark.parametrize("step", ["create_volume", "join_cluster", "start_member"])
def test_a_running_operation_stops_at_its_next_change_without_a_rollback(
    cluster, world, finish, monkeypatch, step
):
    before = []

    def take_over_elsewhere(kind, point):
        if (kind, point) == (step, "before_call") and not before:
            record_on_host(world)
            before.append(world.counts())

    monkeypatch.setattr(failpoints, "trigger_failpoint", take_over_elsewhere)
    operation = request(OperationKind.RESIZE, size=5)

    finish(operation)

    assert (operation.state, operation.code) == ("needs_operator", "panel_superseded")
    assert world.counts() == before[0]


@pytest.mark.parametrize("code", ["awaiting_takeover", "earlier_epoch"])
def test_a_delete_that_was_active_in_the_archive_is_not_carried_out(
    cluster, world, delete, finish, code
):
    operation = delete()
    mark_restored()
    if code == "earlier_epoch":
        take_over(ACTOR)
    before = world.counts()

    finish(operation)

    assert (operation.state, operation.code) == ("rejected", code)
    assert world.counts() == before
    take_over(ACTOR)
    assert finish(actions.retry_operation(ACTOR, operation.pk)).state == "succeeded"
    assert not Cluster.objects.exists()


def test_a_rotation_from_the_archive_keeps_its_cas_and_can_be_retried(form, finish):
    cluster = form(tls=True)
    operation = request(OperationKind.ROTATE_CA)
    mark_restored()

    finish(operation)

    assert cluster.authorities.count() == 2
    take_over(ACTOR)
    assert finish(actions.retry_operation(ACTOR, operation.pk)).state == "succeeded"


def test_a_paused_operation_waits_for_a_user_after_the_takeover(cluster, finish):
    operation = request(OperationKind.RESTART)
    actions.pause_operation(ACTOR, operation.pk)
    work()
    mark_restored()
    with pytest.raises(ConflictError, match="restored from a backup"):
        actions.resume_operation(ACTOR, operation.pk)

    take_over(ACTOR)
    work()

    assert Operation.objects.get(pk=operation.pk).paused_at
    actions.resume_operation(ACTOR, operation.pk)
    assert finish(operation).state == "succeeded"


def test_backups_and_deletions_resume_only_after_the_takeover(
    vault, finish, stop_changes
):
    finish(actions.take_snapshot(ACTOR, "a"))
    work()
    old = Snapshot.objects.get()
    actions.delete_snapshot(ACTOR, old.pk)
    actions.change_schedule(ACTOR, "a", {"hours": 1})
    yesterday = timezone.now() - timedelta(days=1)
    Snapshot.objects.update(taken_at=yesterday)
    Operation.objects.filter(kind="snapshot").update(created_at=yesterday)
    stop_changes()
    before = contents(vault)

    work()

    assert contents(vault) == before
    assert wiring.get_snapshot_catalog().folder.keys() == {old.key}
    assert not destination_sync.get_due_destinations()
    # A snapshot's key has only its second and its revision.
    until(lambda: timezone.now() > old.taken_at + timedelta(seconds=1), 5)
    epoch = take_over(ACTOR).epoch
    work()
    (new,) = Snapshot.objects.filter(copies__isnull=False)
    assert new.key != old.key
    assert Destination.objects.get().epoch == epoch


def test_retention_waits_for_the_listing_after_a_takeover(vault, finish):
    for _ in range(2):
        finish(actions.take_snapshot(ACTOR, "a"))
    work()
    actions.change_schedule(ACTOR, "a", {"hourly": 1, "daily": 0, "weekly": 0})
    for days, row in enumerate(Snapshot.objects.all(), start=400):
        Snapshot.objects.filter(pk=row.pk).update(
            taken_at=row.taken_at - timedelta(days=days),
            manifest=row.manifest | {"reason": "scheduled"},
        )
    mark_restored()
    take_over(ACTOR)
    deleted = Snapshot.objects.exclude(deleted_at=None)

    wiring.get_snapshot_catalog().maintain()
    assert not deleted.exists()

    Destination.objects.update(listed_at=timezone.now())
    wiring.get_snapshot_catalog().maintain()
    assert deleted.count() == 1


def test_the_next_step_is_no_action_that_would_be_refused(cluster, world, stop_changes):
    actions.change_members(ACTOR, "a", ChangeRequest(kind="stop", member="etcd2"))
    work()
    assert find_next_steps(["a"])["a"].request

    is_awaiting = stop_changes() == "awaiting_takeover"

    step = find_next_steps(["a"])["a"]
    assert not step.request
    assert ("etcdpanel panel take-over" in step.commands) == is_awaiting


def test_a_sync_reads_the_epoch_before_it_deletes_a_copy(vault, finish):
    finish(actions.take_snapshot(ACTOR, "a"))
    work()
    record_at_destination()
    actions.delete_snapshot(ACTOR, Snapshot.objects.get().pk)
    before = contents(vault)

    work()

    assert contents(vault) == before
    assert [record.is_higher for record in takeover_status().destinations] == [True]
    assert get_panel_state().status == "superseded"


def test_a_destination_gets_the_epoch_when_it_returns(vault):
    mark_restored()
    away = vault.rename(vault.with_name("away"))
    epoch = take_over(ACTOR).epoch
    work()
    assert [record.is_pending for record in takeover_status().destinations] == [True]

    away.rename(vault)
    Destination.objects.update(next_try_at=None)
    work()

    files = destination_sync.open_destination(Destination.objects.get())
    assert files.read_epoch(Installation.get_id()) == epoch


def test_a_panel_that_makes_no_changes_alerts(cluster, stop_changes, monkeypatch):
    alerts, rule = Evaluations(monkeypatch), stop_changes()
    full_check.observe_cluster(cluster)

    assert alerts.lasting(300) == [("firing", rule, "etcdpanel")]
    take_over(ACTOR)
    assert alerts.lasting(60) == [("resolved", rule, "etcdpanel")]

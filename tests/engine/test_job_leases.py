"""The contract of every job with a lease: two workers do its work once."""

import threading
from collections.abc import Callable
from dataclasses import dataclass
from datetime import timedelta

import pytest
from django.apps import apps
from django.db.models import QuerySet
from django.db.models.functions import Now

from clusters import actions, queries
from clusters.actions.analysis import request_analysis
from clusters.actions.automatic_maintenance import start_due_defragmentation
from clusters.actions.notifications import attempts
from clusters.actions.rollouts.runner import advance_rollouts
from clusters.core.analysis.results import AnalysisResult
from clusters.core.backups.destinations import (
    DestinationAddress,
    DestinationSecrets,
)
from clusters.core.request import ClusterRequest
from clusters.engine import wiring
from clusters.engine.analysis import run as analyses
from clusters.engine.backups import destination_sync, interruption
from clusters.engine.change_log.leases import claim_clusters
from clusters.engine.change_log.recording import Recording
from clusters.engine.preflight import check_runner
from clusters.engine.tls import delivery
from clusters.models import (
    Analysis,
    ChangeRecorder,
    Channel,
    Delivery,
    Destination,
    Installation,
    Operation,
    PreflightCheck,
    Rollout,
    SnapshotCopy,
    SnapshotSchedule,
    TlsDelivery,
)
from clusters.models.db.lease import Leased
from tests.actions.notifications.conftest import tick
from tests.engine.conftest import ACTOR
from tests.engine.frozen_workers import freeze_at
from tests.engine.rollouts.test_races import (
    HEALTH_CHECK,
    fragment_two_clusters,
    request_rollout,
)
from tests.support.alerts.stored_channels import store_channel
from tests.support.backups.destination_requests import destination_request
from tests.support.backups.stored_snapshots import store_snapshot
from tests.up.panels import until

# The fixture that makes one piece of work due, for each model with a lease.
JOBS = {
    Rollout: "rollout",
    Installation: "defragmentation",
    Channel: "notification",
    Destination: "sync",
    ChangeRecorder: "recording",
    TlsDelivery: "tls_delivery",
    PreflightCheck: "host_check",
    Analysis: "analysis",
}


@dataclass(frozen=True, kw_only=True)
class Job:
    """`run` leases `row`, calls `freezes_at`, and then adds one to `count_results`."""

    row: QuerySet
    run: Callable[[], object]
    freezes_at: tuple[object, str]
    count_results: Callable[[], int]
    releases: bool = True

    @property
    def holder(self):
        """Return the owner of the lease; None if it is released."""
        model = self.row.model
        owner, until = self.row.values_list(model.LEASE_OWNER, model.LEASE_UNTIL).get()
        return until and owner

    def end_lease_in(self, time):
        self.row.update(**{self.row.model.LEASE_UNTIL: Now() + time})


def name_worker():
    """Stand in for the ID of a process, which the workers of this test share."""
    return threading.current_thread().name


def count_started():
    return Operation.objects.filter(finished_at=None).count()


@pytest.fixture
def rollout(form):
    request_rollout(form)
    return Job(
        row=Rollout.objects.all(),
        run=advance_rollouts,
        freezes_at=HEALTH_CHECK,
        count_results=count_started,
    )


@pytest.fixture
def defragmentation(arrange, create, finish):
    fragment_two_clusters(arrange, create, finish)
    return Job(
        row=Installation.objects.all(),
        run=start_due_defragmentation,
        freezes_at=HEALTH_CHECK,
        count_results=count_started,
    )


@pytest.fixture
def notification(monkeypatch):
    monkeypatch.setattr(attempts, "LEASE_SECONDS", 600)
    actions.send_test_notification(ACTOR, store_channel().name)
    return Job(
        row=Channel.objects.all(),
        run=tick,
        freezes_at=(attempts, "finish_attempt"),
        count_results=Delivery.objects.filter(state="delivered").count,
    )


@pytest.fixture
def sync(settings, tmp_path, monkeypatch):
    monkeypatch.setattr(destination_sync, "current_owner", name_worker)
    # A frozen process does not renew its lease.
    monkeypatch.setattr(interruption, "_POLL_SECONDS", 3600)
    settings.PANEL_HOME = tmp_path / "home"
    (tmp_path / "nas").mkdir()
    where = DestinationAddress(address=str(tmp_path / "nas"))
    request = destination_request(name="nas", where=where, secrets=DestinationSecrets())
    actions.add_destination(ACTOR, request)
    catalog = wiring.get_snapshot_catalog()
    catalog.maintain()  # registers the folder
    store_snapshot(settings.PANEL_HOME)
    catalog.maintain()

    def run():
        for pk in destination_sync.get_due_destinations():
            destination_sync.sync_destination(pk, catalog, lambda: False)

    return Job(
        row=Destination.objects.all(),
        run=run,
        freezes_at=(destination_sync, "open_destination"),
        count_results=SnapshotCopy.objects.count,
    )


@pytest.fixture
def recording(cluster, monkeypatch):
    """Record without etcd; the tests in tests/engine/change_log have a real one."""

    def store_one_revision(self):
        self._pending.revision += 1
        self._store(None)
        self._stop.set()

    def run():
        for row in claim_clusters(name_worker(), "worker", "none"):
            Recording(row, wiring.get_snapshot_catalog(), threading.Event()).run()

    monkeypatch.setattr(Recording, "_connect_and_record", store_one_revision)
    schedule, _ = SnapshotSchedule.objects.get_or_create(cluster=cluster)
    ChangeRecorder.objects.get_or_create(schedule=schedule)
    return Job(
        row=ChangeRecorder.objects.all(),
        run=run,
        freezes_at=(Recording, "_store"),
        count_results=lambda: ChangeRecorder.objects.get().revision,
        releases=False,  # its process does, when it exits
    )


@pytest.fixture
def tls_delivery(form):
    member = form(tls=True).members.get(name="etcd1")
    delivery.deliver_due()
    TlsDelivery.mark_pending([member.pk])
    row = TlsDelivery.objects.filter(member=member)
    before = row.get()
    return Job(
        row=row,
        run=lambda: delivery.deliver(before.pk),
        freezes_at=(delivery, "_find_instance"),
        count_results=lambda: row.get().version - before.version,  # one for each write
    )


@pytest.fixture
def host_check(host, monkeypatch):
    monkeypatch.setattr(check_runner, "current_owner", name_worker)
    plan = queries.preview_cluster(ClusterRequest(name="a", hosts=("world",)))
    check = actions.start_check(ACTOR, plan.spec)
    return Job(
        row=PreflightCheck.objects.all(),
        run=lambda: check_runner.run_check(check.pk),
        freezes_at=(check_runner, "_all_findings"),
        count_results=PreflightCheck.objects.filter(state="done").count,
    )


@pytest.fixture
def analysis(cluster, monkeypatch):
    monkeypatch.setattr(analyses, "current_owner", name_worker)
    for part in ("measure_writes", "count_clients", "find_slow_requests"):
        monkeypatch.setattr(analyses, part, lambda *_: AnalysisResult())
    view = request_analysis(ACTOR, "a", snapshot="none")
    return Job(
        row=Analysis.objects.all(),
        run=lambda: analyses.run_analysis(view.id),
        freezes_at=(analyses, "find_cause"),
        count_results=Analysis.objects.filter(state="succeeded").count,
    )


@pytest.fixture
def job(request, name, transactional_db, monkeypatch):
    found = request.getfixturevalue(name)
    freeze_at(monkeypatch, *found.freezes_at)
    return found


def test_every_model_with_a_lease_has_a_job_here():
    assert {one for one in apps.get_models() if issubclass(one, Leased)} == set(JOBS)


@pytest.mark.parametrize("name", JOBS.values())
def test_a_second_worker_leaves_the_work_to_the_first(job, start_worker):
    first = start_worker(job.run)
    holder = job.holder

    second = start_worker(job.run)

    assert (first.has_frozen, second.has_frozen) == (True, False)
    assert holder
    assert (job.holder, job.count_results()) == (holder, 0)
    first.finish()
    assert (job.holder is None, job.count_results()) == (job.releases, 1)


@pytest.mark.extended(unless={"clock": "runs"})
@pytest.mark.parametrize("clock", ["runs", "is_set_back"])
@pytest.mark.parametrize("name", JOBS.values())
def test_a_worker_frozen_past_its_lease_leaves_the_work_to_its_successor(
    job, start_worker, clock
):
    frozen = start_worker(job.run)
    former = job.holder
    time = timedelta(days=-1 if clock == "runs" else 1)
    job.end_lease_in(time)
    if job.row.model is TlsDelivery:  # a claim makes it due when the lease ends
        job.row.update(due_at=Now() + 2 * time)
    successor = start_worker(job.run)
    holder = job.holder
    assert (frozen.has_frozen, successor.has_frozen) == (True, True)
    assert holder not in {None, former}

    frozen.finish()

    assert (job.holder, job.count_results()) == (holder, 0)
    successor.finish()
    assert (job.holder is None, job.count_results()) == (job.releases, 1)


def test_a_slow_tls_delivery_renews_its_lease(tls_delivery, start_worker, monkeypatch):
    monkeypatch.setattr(delivery, "LEASE", timedelta(seconds=0.3))
    freeze_at(monkeypatch, *tls_delivery.freezes_at)
    slow = start_worker(tls_delivery.run)
    first = tls_delivery.row.get().lease_until

    until(lambda: tls_delivery.row.get().lease_until > first)

    slow.finish()
    assert (tls_delivery.holder, tls_delivery.count_results()) == (None, 1)

"""Stopping and starting a whole cluster, on the fake engine."""

import threading
from datetime import timedelta

import pytest
from django.db.models import F
from django.utils import timezone

from clusters import actions, queries
from clusters.core.errors import SpecError
from clusters.core.metrics.problems import ScrapeProblem
from clusters.core.plan import StepKind
from clusters.core.tls.files import SERVER_FILE
from clusters.engine import sweep, wiring
from clusters.engine.backups import scheduler
from clusters.engine.health import full_check
from clusters.engine.operations import executor
from clusters.engine.snapshot_catalog.catalog import SnapshotCatalog
from clusters.engine.steps.stop import StopMember
from clusters.management.list_tables import has_problem
from clusters.models import (
    CertificateAuthority,
    Cluster,
    Host,
    Member,
    MemberCertificate,
    MetricScrape,
    Operation,
    Snapshot,
)
from clusters.queries import ChangeRequest
from clusters.queries.prometheus.targets import TargetFilter, member_targets
from clusters.queries.provisioning.hand_over import preview_hand_over
from tests.engine.change_helpers import assert_healthy, get_rejection_codes
from tests.engine.conftest import ACTOR
from tests.engine.machines import power_off
from tests.support.health.stored_metrics import store_problem
from tests.web.conftest import Visitor

CONSENT = {"accept": ["breaks_quorum"], "confirm": "a"}
MEMBERS = ("etcd1", "etcd2", "etcd3")


@pytest.fixture
def stopped(cluster, change):
    done = change("stop_cluster", **CONSENT)
    assert done.state == "succeeded", done
    return done


def observe():
    full_check.observe_cluster(Cluster.objects.get(name="a"))
    return queries.cluster_page("a")


def list_warnings():
    return [warning.code for warning in observe().warnings]


def let_a_day_pass():
    day = timedelta(days=1)
    Snapshot.objects.update(taken_at=F("taken_at") - day)
    Cluster.objects.update(created_at=F("created_at") - day)


def test_a_stopped_cluster_is_no_problem_and_is_not_repaired(stopped, world):
    assert "A snapshot has all its data" in stopped.explanation
    assert Snapshot.objects.count() == 1
    world.remove("a-etcd2")
    sweep.check_clusters()
    page = observe()
    assert (page.verdict.state, has_problem(page)) == ("stopped", False)
    assert page.next_act.request.command == "etcdpanel cluster start a"
    assert not Operation.objects.filter(kind="repair").exists()
    assert member_targets(TargetFilter()) == []


def test_the_metrics_tab_says_that_the_cluster_is_stopped(stopped, django_user_model):
    observe()
    for name in MEMBERS:
        store_problem(Cluster.objects.get(), name, ScrapeProblem.MEMBER_DOWN)
    admin = Visitor(django_user_model.objects.create_superuser("sam"))
    notice = admin.get("/clusters/a/metrics/").root.id("scrape-problems").text
    assert notice == "No metrics from etcd1, etcd2, etcd3. The cluster is stopped."
    for tab in ("", "members/", "members/etcd1/", "checkup/"):
        assert "not answer" not in admin.get(f"/clusters/a/{tab}").text


def test_writes_after_the_first_snapshot_get_a_second(
    cluster, world, change, monkeypatch
):
    endpoint, stop = queries.cluster_page("a").endpoints[0], StopMember.apply
    writes, lock = [], threading.Lock()  # the followers stop together

    def write_then_stop(handler, job, observed):
        with lock:
            if not writes:
                writes.append(world.write(endpoint))
        stop(handler, job, observed)

    monkeypatch.setattr(StopMember, "apply", write_then_stop)
    change("stop_cluster", **CONSENT)
    last, first = Snapshot.objects.all()
    assert first.revision < last.revision == writes[0]
    assert Cluster.objects.get().final_snapshot == last.key


def test_a_start_recreates_what_was_pruned(stopped, world, change):
    for name in ("a-etcd1", "a-etcd2", Cluster.objects.get().to_spec().network_name):
        world.remove(name)
    assert change("start_cluster").explanation == "All members are serving."
    assert_healthy(3)
    assert get_rejection_codes("start_cluster") == ["member_running"]


@pytest.mark.parametrize(("exit_code", "state"), [(137, "succeeded"), (1, "failed")])
def test_a_start_goes_on_after_a_reboot_but_not_after_an_error(
    stopped, world, change, monkeypatch, exit_code, state
):
    wait = executor.HANDLERS[StepKind.AWAIT_MEMBER]
    observe, unharmed = wait.observe, set(MEMBERS)

    def end_then_observe(job):
        if job.member.name in unharmed:
            unharmed.remove(job.member.name)
            found = job.driver.find_instance(job.instance)
            job.driver.set_restart_policy(found.id, restarts=False)
            world.crash(job.instance, exit_code)
        return observe(job)

    monkeypatch.setattr(wait, "observe", end_then_observe)

    assert change("start_cluster").state == state


def test_one_refusal_names_the_warning_and_the_confirmation(cluster, change):
    change("stop", "etcd1")
    for kind, member in (("stop_cluster", ""), ("stop", "etcd2")):
        assert get_rejection_codes(kind, member) == ["breaks_quorum"]
        with pytest.raises(SpecError, match="--confirm a"):
            change(kind, member)


def test_members_stop_one_by_one_and_the_schedule_saves_their_volumes(
    cluster, change, finish
):
    for member in MEMBERS:
        assert change("stop", member, **CONSENT).state == "succeeded"
    assert observe().verdict.state == "stopped"
    let_a_day_pass()
    assert list_warnings() == ["backup_overdue"]
    assert scheduler.start_due_snapshots() == 1
    assert finish(Operation.objects.get(kind="snapshot")).state == "succeeded"
    let_a_day_pass()
    assert (list_warnings(), scheduler.start_due_snapshots()) == ([], 0)


def test_backups_are_not_overdue_while_stopped_or_right_after(stopped, change):
    let_a_day_pass()
    assert (list_warnings(), scheduler.start_due_snapshots()) == ([], 0)
    change("start_cluster")
    assert list_warnings() == []
    Cluster.objects.update(resumed_at=timezone.now() - timedelta(hours=2))
    assert list_warnings() == ["backup_overdue"]


def test_backups_are_overdue_once_the_final_snapshot_is_deleted(stopped):
    let_a_day_pass()
    Snapshot.objects.update(deleted_at=timezone.now())
    assert list_warnings() == ["backup_overdue"]


def test_a_stop_goes_on_without_a_snapshot_and_says_so(cluster, change, monkeypatch):
    monkeypatch.setattr(SnapshotCatalog, "available_bytes", lambda *_: 0)
    done = change("stop_cluster", **CONSENT)
    assert done.state == "succeeded"
    assert "No snapshot could be taken." in done.explanation
    assert "disk cap" in done.explanation
    assert observe().verdict.state == "stopped"


def test_a_cluster_without_a_quorum_stops_without_a_question(cluster, world, change):
    world.remove("a-etcd1")
    world.remove("a-etcd2")
    assert observe().verdict.state == "no_quorum"
    assert change("stop_cluster").state == "succeeded"
    assert observe().verdict.state == "stopped"


def test_a_member_that_runs_anyway_is_reported_and_stopped_again(cluster, change):
    Member.objects.update(stopped_at=timezone.now(), stopped_by="ann")
    page = observe()
    assert (page.verdict.state, page.verdict.code) == (
        "degraded",
        "stopped_member_runs",
    )
    assert has_problem(page)
    assert change("stop_cluster", **CONSENT).state == "succeeded"
    assert not has_problem(observe())
    assert get_rejection_codes("stop_cluster", **CONSENT) == ["cluster_stopped"]


def test_a_start_leaves_out_a_member_that_lost_its_data(stopped, world, change):
    world.remove("a-etcd2")
    world.remove("a-etcd2-data")
    assert list_warnings() == ["stopped_member_lost"]
    assert "data is kept" not in str(observe().verdict)
    assert change("start_cluster").explanation == "The cluster serves without etcd2."
    assert observe().next_act.offer == "replace"


def test_a_stopped_cluster_that_lost_most_data_is_recovered(stopped, world, finish):
    for member in MEMBERS[:2]:
        world.remove(f"a-{member}")
        world.remove(f"a-{member}-data")
    assert observe().next_act.offer == "recover"
    assert get_rejection_codes("start_cluster") == ["member_lost"] * 2
    assert finish(actions.recover_cluster(ACTOR, "a", confirm="a")).state == "succeeded"
    assert observe().verdict.state == "healthy"


@pytest.mark.parametrize(
    "wanted",
    [
        ChangeRequest(kind="resize", size=5),
        ChangeRequest(kind="upgrade"),
        ChangeRequest(kind="restart"),
        ChangeRequest(kind="compact"),
        ChangeRequest(kind="enable_tls"),
        ChangeRequest(kind="configure", options={"snapshot_count": 5000}),
    ],
    ids=lambda wanted: wanted.kind,
)
def test_other_changes_advise_a_start(stopped, wanted):
    with pytest.raises(SpecError, match="etcdpanel cluster start a"):
        actions.change_members(ACTOR, "a", wanted)


def test_replacing_expired_cas_starts_the_cluster(form, change):
    form(tls=True)
    change("stop_cluster", **CONSENT)
    CertificateAuthority.objects.update(expires_at=timezone.now() - timedelta(days=1))
    assert list_warnings() == ["ca_expired"]
    assert get_rejection_codes("start_cluster") == ["ca_expired"]
    accept = observe().next_act.request.body["accept"]
    assert change("replace_ca", accept=accept, confirm="a").state == "succeeded"
    assert_healthy(3)


def test_a_start_issues_the_certificates_that_have_expired(form, world, change):
    form(tls=True)
    change("stop_cluster", **CONSENT)
    before = world.files("a-etcd1")[SERVER_FILE]
    MemberCertificate.objects.update(expires_at=timezone.now() - timedelta(days=1))
    assert change("start_cluster").state == "succeeded"
    assert world.files("a-etcd1")[SERVER_FILE] != before
    assert not MemberCertificate.objects.filter(expires_at__lt=timezone.now()).exists()


def test_a_replacement_advises_a_start(stopped):
    with pytest.raises(SpecError, match="etcdpanel cluster start a"):
        actions.replace_member(ACTOR, "a", "etcd2", accept=["member_not_lost"])


def test_a_delete_takes_its_final_snapshot_from_the_volumes(stopped, finish):
    done = finish(actions.delete_cluster(ACTOR, "a", confirm="a", snapshot=True))
    assert done.state == "succeeded", done
    assert Snapshot.objects.filter(manifest__reason="before_delete").count() == 1


def test_a_member_that_had_exited_does_not_start_at_the_next_boot(cluster, change):
    driver = wiring.build_backends(cluster.to_spec()).drivers["world"]
    driver.stop_instance(driver.find_instance("a-etcd2").id)

    assert change("stop_cluster", **CONSENT).state == "succeeded"

    assert driver.find_instance("a-etcd2").restart_policy == "no"
    change("start_cluster")
    assert driver.find_instance("a-etcd2").restart_policy == "unless-stopped"


def test_members_that_run_from_an_export_are_to_be_handed_over(
    cluster, monkeypatch, admin_client
):
    Member.objects.update(stopped_at=timezone.now(), stopped_by="ann")
    monkeypatch.setattr(
        "clusters.engine.health.stopped.is_member_running", lambda *_: False
    )

    page = observe()

    assert page.verdict.code == "runs_outside_panel"
    assert "etcdpanel cluster disconnect a" in page.verdict.do
    assert page.next_act.offer == "disconnect"
    assert 'class="button primary" href="/clusters/a/disconnect/"' in (
        admin_client.get("/clusters/a/").text
    )
    assert "docker start" not in str(preview_hand_over("a").as_json())
    for kind in ("start_cluster", "stop_cluster", "restart"):
        assert get_rejection_codes(kind, **CONSENT) == ["runs_outside_panel"]


def run_export(world):
    labels = {"com.docker.compose.project": "a", "com.docker.compose.service": "etcd1"}
    world.add_instance("a-etcd1-1", labels=labels, volume="a-etcd1-data")


@pytest.mark.parametrize(
    ("kind", "member"), [("start_cluster", ""), ("start", "etcd1")]
)
def test_a_start_on_the_data_of_an_export_changes_nothing(
    stopped, world, change, kind, member
):
    run_export(world)
    marks = Member.objects.values_list("name", "stopped_by", "stopped_at")
    before = list(marks.all())

    refused = change(kind, member)

    assert (refused.state, refused.code) == ("rejected", "runs_outside_panel")
    assert "a-etcd1-data is in use by a-etcd1-1 (world)" in refused.explanation
    assert "etcdpanel cluster disconnect a" in refused.advice
    assert list(marks.all()) == before
    assert observe().verdict.state == "stopped"
    world.crash("a-etcd1-1")
    assert change("start_cluster").state == "succeeded"


def test_a_backup_container_does_not_prevent_a_start(stopped, world, change):
    labels = {"com.docker.compose.project": "a", "com.docker.compose.service": "backup"}
    world.add_instance("a-backup-1", labels=labels, volume="a-etcd1-data")
    assert change("start_cluster").state == "succeeded"


def test_a_restore_is_refused_while_an_export_runs(stopped, world, finish):
    run_export(world)
    before = world.things()
    snapshot = str(Snapshot.objects.get().pk)

    refused = finish(
        actions.restore_in_place(
            ACTOR, snapshot, confirm="a", accept=["empties_cluster"]
        )
    )

    assert (refused.state, refused.code) == ("rejected", "runs_outside_panel")
    assert world.things() == before


def test_a_repair_does_not_start_a_member_beside_its_export(cluster, world, finish):
    world.remove("a-etcd1")
    run_export(world)
    for _ in range(2):
        observe()
        sweep.check_clusters()

    refused = finish(Operation.objects.get(kind="repair"))

    assert (refused.state, refused.code) == ("rejected", "runs_outside_panel")
    assert "a-etcd1" not in world.things()["instances"]


def test_followers_stop_together_and_the_estimate_allows_for_clients(
    cluster, change, django_user_model
):
    change("lead", "etcd2")
    admin = Visitor(django_user_model.objects.create_superuser("sam"))
    page = admin.get("/clusters/a/stop/")
    assert "up to about 18 seconds" in page.text
    assert "Most voters" not in page.text

    change("stop_cluster", **CONSENT)

    steps = Operation.objects.get(kind="stop_cluster").steps.filter(kind="stop_member")
    needs = dict(steps.values_list("target", "needs"))
    assert needs["etcd1"] == needs["etcd3"]
    assert len(needs["etcd2"]) == 2


def test_a_stopped_cluster_shows_no_old_count_and_offers_the_start(
    stopped, django_user_model
):
    MetricScrape.objects.get_or_create(pk=Cluster.objects.get().pk)
    MetricScrape.store_counts(Cluster.objects.get(), 1, keys=1022, leases=0)
    observe()
    admin = Visitor(django_user_model.objects.create_superuser("sam"))

    assert "1,022" not in admin.get("/clusters/a/").text
    for path in ("upgrade", "resize", "restart", "members/etcd1/replace"):
        page = admin.get(f"/clusters/a/{path}/")
        assert "etcdpanel cluster start" not in page.text
        assert page.root.id("confirmation").one("a", href="/clusters/a/start/")


def test_a_stop_goes_on_without_an_unreachable_minority(
    form_on_machines, world, change
):
    form_on_machines(3, 3)
    power_off(world, "m3")
    observe()
    full_check.observe_host(Host.objects.get(name="m3"))

    done = change("stop_cluster", **CONSENT)

    assert done.state == "succeeded", done
    assert "The panel cannot stop etcd3" in done.explanation
    assert "A snapshot has all its data" in done.explanation
    assert observe().verdict.state == "stopped"
    assert "without etcd3" in change("start_cluster").explanation

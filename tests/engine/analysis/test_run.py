"""Requests for analyses, and their run. The parts that read etcd or files are fakes."""

import threading
import time
from dataclasses import replace
from datetime import timedelta
from types import SimpleNamespace

import pytest
from django.db.models import F
from django.db.models.functions import Now
from django.utils import timezone

from clusters import actions, queries, tasks
from clusters.actions import analysis as requests
from clusters.actions.accounts.users import set_viewer
from clusters.actions.analysis import (
    read_analysis,
    request_analysis,
    request_automatic_analysis,
)
from clusters.backups.folder import SnapshotFolder
from clusters.core.analysis.results import (
    AnalysisFinding,
    AnalysisResult,
    Cure,
    CureKind,
    HistoryRow,
    RowKind,
    SlowRequestRow,
    SnapshotScope,
    WriteRow,
    WriteScope,
)
from clusters.core.backups.choice import list_newest
from clusters.core.errors import BackendError, ConflictError, PanelError, SpecError
from clusters.core.text import quote
from clusters.engine import wiring
from clusters.engine.analysis import run, snapshots
from clusters.engine.backups import scheduler
from clusters.engine.backups.copier import pending_uploads
from clusters.engine.read_requests import ReadRequestJob
from clusters.models import (
    Analysis,
    AuditEntry,
    Cluster,
    Destination,
    Host,
    Observation,
    Operation,
    Snapshot,
    SnapshotSchedule,
)
from clusters.models.backups.history import load_history
from clusters.models.backups.snapshot_capacity import load_snapshots_by_cluster
from clusters.queries.advice.analyses import recent_findings
from clusters.queries.backups.newer_data import newer_data_warnings
from clusters.queries.operations.failures import open_failures
from tests.engine.conftest import ACTOR
from tests.management.conftest import _in_english, manage  # noqa: F401 (fixtures)
from tests.routes.client import RoleClient
from tests.support import builders
from tests.up.panels import until

HOT = {"kind": RowKind.KEY, "prefix": "/app/state"}
CLIENT = "10.1.2.3"
SLOW = SlowRequestRow(
    **HOT, client=CLIENT, count=3, slowest_seconds=1, methods=("Put",)
)
URL = "/api/v1/clusters/a/analyses/"


def describe(snapshot):
    return snapshot and SnapshotScope(
        id=str(snapshot.pk), taken_at=60.0, revision=1, size=3072
    )


@pytest.fixture(autouse=True)
def parts(monkeypatch):
    """Replace the parts, and return the arguments that they get."""
    seen = SimpleNamespace(prefixes=[], reads=[])

    def measure_writes(_cluster, prefix):
        seen.prefixes.append(prefix)
        return AnalysisResult(
            write_period=WriteScope(source="sample", ended_at=60.0, seconds=5),
            writes=(WriteRow(**HOT, writes_per_second=50, bytes_per_second=2048),),
        )

    def read_history(snapshot, baseline, on_progress):
        seen.reads.append((snapshot, baseline))
        on_progress(0.5)
        rows = (
            HistoryRow(**HOT, bytes=2048, old_bytes=2048, keys=1),
            HistoryRow(kind=RowKind.FREE_PAGES, bytes=1024),
        )
        return AnalysisResult(
            snapshot=describe(snapshot),
            compared_with=describe(baseline),
            history=rows,
            compactable_bytes=2048,
        )

    def find_cause(result, facts, _scraped):
        clients = [row.client for row in result.slow_requests]
        cure = Cure(kind=CureKind.CLIENT, message=quote("Raise it."), command="raise a")
        finding = AnalysisFinding(
            code="history" if result.history else "writes",
            message=quote(" ".join(["It is hot.", *clients])),
            cures=(cure,) if facts.may_maintain else (),
        )
        return replace(result, finding=finding)

    for name, function in {
        "measure_writes": measure_writes,
        "count_clients": lambda _: AnalysisResult(watchers=500, leases=0),
        "find_slow_requests": lambda _: AnalysisResult(slow_requests=(SLOW,)),
        "read_history": read_history,
        "find_cause": find_cause,
        "refresh_kubernetes": lambda _: None,
    }.items():
        monkeypatch.setattr(run, name, function)
    return seen


@pytest.fixture
def row(db):
    """A cluster without members that run."""
    wiring.get_snapshot_catalog().maintain()  # registers the folder
    return builders.cluster_row("a")


@pytest.fixture
def viewer(ann):
    set_viewer(ann, viewer=True)
    return builders.make_actor(ann)


def analyze(actor=ACTOR, finish=None, **options):
    view = request_analysis(actor, "a", **options)
    if finish:
        finish(Operation.objects.get(pk=view.operation))
    assert run.run_analysis(view.id)
    return read_analysis(actor, "a", view.id)


def gaps(view):
    return {gap.code: str(gap.message) for gap in view.result.gaps}


def age(time):
    Analysis.objects.update(updated_at=Now() - time)


# The run


def test_the_parts_are_joined_with_the_size_of_the_last_check(row, parts):
    snapshot = builders.snapshot_row()
    space = {"size": 9, "in_use": 8, "quota": 10}
    Observation.keep("healthy", {"space": space}, cluster=row)

    view = analyze(snapshot="Latest", prefix=r"/a\xff")

    result = view.result
    assert (view.state, view.stage, view.progress) == ("succeeded", "", 1)
    assert (result.size, result.in_use, result.quota) == (9, 8, 10)
    assert (result.watchers, result.leases, result.slow_requests) == (500, 0, (SLOW,))
    assert (result.finding.code, result.gaps) == ("history", ())
    assert (parts.prefixes, parts.reads) == ([b"/a\xff"], [(snapshot, None)])


def test_a_finding_is_stored_before_the_snapshot_is_read(row, monkeypatch):
    builders.snapshot_row()
    first, seen = analyze(snapshot="latest"), []

    def read_history(_snapshot, _baseline, on_progress):
        on_progress(0.5)
        seen.append(read_analysis(ACTOR, "a"))
        return AnalysisResult()

    monkeypatch.setattr(run, "read_history", read_history)
    analyze(snapshot="latest")

    (view,) = seen
    assert (view.state, view.stage) == ("running", "reading")
    assert 0.5 < view.progress < 1
    assert (view.result.finding.code, view.previous) == ("writes", first)


@pytest.mark.parametrize(
    ("function", "part"),
    [
        ("measure_writes", "writes"),
        ("read_history", "history"),
        ("find_cause", "finding"),
    ],
)
@pytest.mark.parametrize(
    ("error", "code"),
    [(BackendError(quote("No."), code="no"), "no"), (KeyError(), "analysis_error")],
)
def test_a_part_that_fails_becomes_a_gap(row, monkeypatch, function, part, error, code):
    def fail(*_, **__):
        raise error

    builders.snapshot_row()
    monkeypatch.setattr(run, function, fail)

    view = analyze(snapshot="latest")

    assert (view.state, view.result.watchers) == ("succeeded", 500)
    assert [(gap.part, gap.code) for gap in view.result.gaps] == [(part, code)]


def test_reading_stops_when_the_cluster_is_deleted(row, monkeypatch):
    def read_history(_snapshot, _baseline, on_progress):
        Cluster.objects.all().delete()
        on_progress(0.5)
        pytest.fail("it reads on")

    builders.snapshot_row()
    monkeypatch.setattr(run, "read_history", read_history)

    run.run_analysis(request_analysis(ACTOR, "a", snapshot="latest").id)

    assert not Analysis.objects.exists()


def test_a_dead_workers_analysis_is_taken_over_but_not_forever(row):
    machine = run.current_owner().partition("|")[0]
    for attempts, state in ((1, "succeeded"), (run.MAX_ATTEMPTS, "failed")):
        pk = request_analysis(ACTOR, "a", snapshot="none").id
        rows = Analysis.objects.filter(pk=pk)
        Analysis.acquire(rows, "elsewhere", run.LEASE, attempts=attempts)
        assert run.get_claimable() == []
        rows.update(owner=f"{machine}|an earlier boot|1|1")
        assert run.get_claimable() == [pk]
        run.run_analysis(pk)
        assert read_analysis(ACTOR, "a").state == state


def test_an_analysis_that_no_worker_takes_fails_and_blocks_nothing(row):
    old = request_analysis(ACTOR, "a", snapshot="none")
    age(timedelta(minutes=11))

    view = read_analysis(ACTOR, "a")

    assert (view.state, run.get_claimable()) == ("failed", [])
    assert "No worker finished" in view.error
    assert request_analysis(ACTOR, "a", snapshot="none").id != old.id


def test_a_worker_leaves_the_clusters_of_another_machine_alone(row):
    request_analysis(ACTOR, "a", snapshot="none")
    Host.objects.update(kind="process", worker="another")
    assert run.get_claimable() == []


def test_the_job_runs_two_at_a_time_and_automatic_ones_last(row, monkeypatch):
    started, may_end, job = [], threading.Event(), ReadRequestJob()
    monkeypatch.setattr(
        run, "run_analysis", lambda pk: started.append(pk) or may_end.wait(120)
    )
    request_automatic_analysis(row)
    for port, name in ((21_000, "b"), (22_000, "c")):
        builders.cluster_row(name, host=Host.objects.get(), first_port=port)
    asked = {request_analysis(ACTOR, name, snapshot="none").id for name in "bc"}
    try:
        job.tick()
        job.tick()
        until(lambda: len(started) == 2)
        assert job._running == set(started) == asked
    finally:
        may_end.set()
        until(lambda: not job._running)


def test_an_idle_poll_has_no_query_of_its_own(row, django_assert_num_queries):
    analyze(snapshot="none")
    job = ReadRequestJob()
    with django_assert_num_queries(2):  # reads of etcd's users, and everything else
        job.tick()


def test_reconcile_takes_the_snapshot_and_runs_the_analysis(cluster):
    request_analysis(ACTOR, "a")
    run.run_ready()
    assert read_analysis(ACTOR, "a").state == "queued"

    tasks.reconcile(lambda: False)

    view = read_analysis(ACTOR, "a")
    assert (view.state, gaps(view)) == ("succeeded", {})
    assert view.result.snapshot.id == str(Snapshot.objects.get().pk)


# Two at once


@pytest.mark.parametrize(
    ("running", "wanted", "joins"),
    [
        ({}, {}, True),
        ({}, {"snapshot": "latest"}, True),
        ({"compare_with": "previous"}, {"snapshot": "none"}, True),
        ({"snapshot": "latest"}, {"snapshot": "new"}, False),
        ({"snapshot": "none"}, {"snapshot": "latest"}, False),
        ({}, {"compare_with": "previous"}, False),
        ({"prefix": "/a"}, {}, False),
    ],
)
def test_a_second_request_joins_unless_it_asks_for_more(row, running, wanted, joins):
    first = request_analysis(ACTOR, "a", **running)
    operations = Operation.objects.count()
    if joins:
        assert request_analysis(ACTOR, "a", **wanted).id == first.id
    else:
        with pytest.raises(ConflictError, match="with other options"):
            request_analysis(ACTOR, "a", **wanted)
    assert (Analysis.objects.count(), Operation.objects.count()) == (1, operations)


def test_the_loser_of_a_race_joins_the_winner(row, monkeypatch):
    first, join = request_analysis(ACTOR, "a"), requests._join
    is_visible = iter((False, True))
    monkeypatch.setattr(
        requests, "_join", lambda wanted: join(wanted) if next(is_visible) else None
    )
    assert request_analysis(ACTOR, "a").id == first.id


def test_an_automatic_analysis_gives_way_to_a_request(row):
    assert request_automatic_analysis(row)
    view = request_analysis(ACTOR, "a", snapshot="new")
    assert [one.pk for one in Analysis.objects.all()] == [view.id]
    age(timedelta(minutes=3))
    assert not request_automatic_analysis(row)


def test_automatic_analyses_are_rare_read_a_file_once_and_evict_no_other(row, parts):
    builders.snapshot_row()
    asked = analyze(snapshot="none")
    for _ in range(requests.KEPT + 2):
        assert not request_automatic_analysis(row)
        age(timedelta(minutes=3))
        assert request_automatic_analysis(row)
        run.run_ready()
        assert read_analysis(ACTOR, "a").result.compactable_bytes == 2048

    assert (len(parts.reads), Operation.objects.count()) == (1, 0)
    assert Analysis.objects.count() == requests.KEPT + 1
    assert read_analysis(ACTOR, "a", asked.id).state == "succeeded"


# The choice of snapshots


@pytest.mark.parametrize(
    ("minutes", "revision", "size", "was_changed", "choice"),
    [
        (0, 9, 1000, False, "latest"),
        (10, 1, 1000, False, "latest"),
        (10, 9, 1000, False, "new"),
        (20, 1, 1000, False, "new"),
        (0, 9, 2000, False, "new"),
        (0, 1, 1000, True, "new"),
    ],
)
def test_an_operator_gets_a_new_snapshot_unless_the_latest_is_current(
    row, minutes, revision, size, was_changed, choice
):
    builders.snapshot_row(hours=minutes / 60, size=1000)
    facts = {
        "timed_revision": revision,
        "space": {"size": size, "in_use": size, "quota": None},
    }
    Observation.keep("healthy", facts, cluster=row)
    if was_changed:
        builders.end(builders.operation_row(kind="compact"))

    request_analysis(ACTOR, "a")

    assert Analysis.objects.get().snapshot == choice
    taken = AuditEntry.objects.filter(action="snapshot.take", outcome="succeeded")
    assert taken.count() == (choice == "new")


def test_a_viewer_takes_no_snapshot(row, viewer):
    with pytest.raises(PanelError) as refused:
        request_analysis(viewer, "a", snapshot="New")
    assert (refused.value.code, Analysis.objects.count()) == ("only_looks", 0)
    assert "no_stored_snapshot" in gaps(analyze(viewer))
    assert not Operation.objects.exists()


def test_another_operation_leads_to_the_latest_snapshot_and_its_age(row):
    stored = builders.snapshot_row(hours=2)
    builders.operation_row(kind="upgrade")

    view = analyze(snapshot="new")

    assert view.result.snapshot.id == str(stored.pk)
    assert "started upgrade" in gaps(view)["operation_running"]
    assert "120 min ago" in gaps(view)["operation_running"]


def test_a_snapshot_that_takes_too_long_is_not_awaited(row, monkeypatch):
    monkeypatch.setattr(snapshots, "MAX_WAIT_SECONDS", 0)
    assert gaps(analyze()).keys() == {"snapshot_unfinished", "no_stored_snapshot"}


def test_a_backup_in_progress_is_awaited_and_not_cancelled(
    cluster, finish, monkeypatch
):
    assert scheduler.start_operation(cluster, "snapshot", {}, quote("It is due."))
    backup = Operation.objects.get(kind="snapshot")
    clock = SimpleNamespace(monotonic=time.monotonic, sleep=lambda _: finish(backup))
    monkeypatch.setattr(snapshots, "time", clock)

    view = analyze(snapshot="new")

    snapshot = Snapshot.objects.get(manifest__reason="scheduled")
    assert (view.result.snapshot.id, gaps(view)) == (str(snapshot.pk), {})


def test_a_full_disk_is_a_gap_and_no_failed_backup(cluster, finish, monkeypatch):
    SnapshotSchedule.objects.get_or_create(cluster=cluster)
    monkeypatch.setattr(SnapshotFolder, "free", lambda _: 0)

    view = analyze(finish=finish)

    assert gaps(view).keys() == {"disk_full", "no_stored_snapshot"}
    assert open_failures().count == 0
    assert "backup_failed" not in str(queries.cluster_row("a").warnings)
    assert scheduler._may_try(cluster, "snapshot", timezone.now())


def test_snapshots_are_compared_by_id_or_with_the_previous_one(row, parts):
    oldest, middle, newest = (builders.snapshot_row(hours=n) for n in (3, 2, 1))

    analyze(snapshot="latest", compare_with="PREVIOUS")
    analyze(snapshot=str(middle.pk)[:8].upper(), compare_with="previous")
    analyze(snapshot="latest", compare_with=str(oldest.pk))
    alone = analyze(snapshot=str(oldest.pk), compare_with="previous")

    pairs = [(newest, middle), (middle, oldest), (newest, oldest), (oldest, None)]
    assert (parts.reads, list(gaps(alone))) == (pairs, ["no_baseline"])


def test_bad_choices_are_refused_and_change_nothing(row):
    builders.cluster_row("b", host=Host.objects.get(), first_port=21_000)
    own, other = (str(builders.snapshot_row(name).pk) for name in "ab")
    for options in (
        {"snapshot": other},
        {"snapshot": "previous"},
        {"snapshot": "\0"},
        {"compare_with": other},
        {"snapshot": own, "compare_with": own},
        {"snapshot": "none", "compare_with": "previous"},
        {"prefix": "x" * 2**21},
    ):
        with pytest.raises(SpecError) as refused:
            request_analysis(ACTOR, "a", **options)
        assert refused.value.problems[0].field == list(options)[-1]
    assert (Analysis.objects.count(), Operation.objects.count()) == (0, 0)


# Retention


def test_two_snapshots_of_analyses_are_kept_for_a_day(cluster, finish):
    ids = [analyze(finish=finish, snapshot="new").result.snapshot.id for _ in range(3)]
    catalog = wiring.get_snapshot_catalog()
    catalog.maintain()
    assert [str(one.pk) for one in Snapshot.objects.all()] == ids[:0:-1]
    assert queries.snapshot_row(ids[1]).expires_at

    actions.pin_snapshot(ACTOR, ids[1], pinned=True)
    Snapshot.objects.update(taken_at=timezone.now() - timedelta(hours=25))
    catalog.maintain()

    assert [str(one.pk) for one in Snapshot.objects.all()] == [ids[1]]


def test_a_snapshot_of_an_analysis_stays_while_it_alone_has_the_newest_data(
    cluster, finish
):
    pk = analyze(finish=finish).result.snapshot.id
    Snapshot.objects.update(taken_at=timezone.now() - timedelta(hours=25))
    catalog = wiring.get_snapshot_catalog()
    catalog.maintain()
    assert str(Snapshot.objects.get().pk) == pk

    assert finish(actions.take_snapshot(ACTOR, "a")).state == "succeeded"
    catalog.maintain()

    assert Snapshot.objects.get().manifest["reason"] == "manual"


def test_a_snapshot_of_an_analysis_is_no_backup(cluster, finish):
    schedule, _ = SnapshotSchedule.objects.get_or_create(cluster=cluster)
    due, destination = schedule.find_due_time(), Destination.objects.create(where={})

    analyze(finish=finish)

    snapshot = Snapshot.objects.get(manifest__reason="analysis")
    (entry,) = load_snapshots_by_cluster()[str(cluster.pk)]
    assert (schedule.find_due_time(), entry.size) == (due, 0)
    assert not pending_uploads(destination)
    (newest,) = list_newest(load_history(str(cluster.pk)))
    assert newest.source.key == snapshot.key  # a recovery must not ignore it
    assert not list(newer_data_warnings(snapshot))
    actions.pin_snapshot(ACTOR, snapshot.pk, pinned=True)
    assert list(pending_uploads(destination)) == [snapshot]
    restore = actions.restore_in_place(
        ACTOR, snapshot.pk, confirm="a", accept=["empties_cluster"]
    )
    assert finish(restore).state == "succeeded"


def test_a_change_cancels_the_snapshot_of_an_analysis(cluster):
    taking = request_analysis(ACTOR, "a", snapshot="new").operation

    actions.take_snapshot(ACTOR, "a")

    assert cluster.operations.get(pk=taking).state == "cancelled"


# Roles


def test_only_operators_see_slow_requests_and_no_finding_has_them(row, viewer):
    assert analyze(snapshot="none").result.slow_requests == (SLOW,)
    request_analysis(ACTOR, "a", snapshot="none")

    view = read_analysis(viewer, "a")

    assert list(gaps(view.previous)) == ["slow_requests_hidden"]
    assert CLIENT not in repr((view, recent_findings([row.pk])))


def test_a_discovery_store_is_only_for_operators(row, viewer):
    Cluster.objects.update(serves="v3")
    analyze(snapshot="none")
    for function in (request_analysis, read_analysis):
        with pytest.raises(PanelError) as refused:
            function(viewer, "a")
        assert refused.value.code == "only_looks"
    assert recent_findings([row.pk]) == {}


def test_recent_findings_are_read_in_one_query(row, django_assert_num_queries):
    builders.snapshot_row()
    analyze(snapshot="none")
    view = analyze(snapshot="latest")
    analyze(snapshot="none", prefix="/elsewhere")
    request_analysis(ACTOR, "a", snapshot="none")

    with django_assert_num_queries(1):
        found = recent_findings([row.pk])[row.pk]

    assert (found.analysis, found.finding.code) == (view.id, "history")
    assert found.compactable_bytes == 2048
    age(timedelta(minutes=11))
    assert recent_findings([row.pk]) == {}


# Interfaces


@pytest.fixture
def command(manage, monkeypatch):  # noqa: F811 (the fixture)
    """Return a function that runs the command, whose second pause runs the worker."""
    pauses = [
        lambda: Analysis.objects.update(
            state="running", stage="reading", progress=0.55
        ),
        run.run_ready,
    ]

    def wait(_terminal, _seconds):
        pauses[0]()
        pauses.reverse()

    monkeypatch.setattr("clusters.management.terminal.local.LocalTerminal.wait", wait)
    return lambda *more: manage("analyze_cluster", "a", "--snapshot", "latest", *more)


def test_the_command_prints_the_finding_first(row, command):
    snapshot = builders.snapshot_row()

    done = command("--compare-with", "previous")

    assert (done.code, done.err) == (0, "[ 50%] Reading the snapshot\n")
    assert done.out.splitlines() == [
        "It is hot.",
        "  1. Raise it.",
        "     raise a",
        "",
        f"Space in the snapshot {str(snapshot.pk)[:8]} (1970-01-01 00:01:00 UTC):",
        "SIZE    CURRENT  OLD      KEYS  PREFIX",
        "2.0 KB  0 bytes  2.0 KB   1     /app/state",
        "1.0 KB  0 bytes  0 bytes  0     (free pages)",
        "",
        "Writes per second:",
        "WRITES  SIZE    PREFIX",
        "50.0    2.0 KB  /app/state",
        "",
        "Slow requests:",
        "COUNT  SLOWEST  CLIENT    PREFIX",
        f"3      1.00 s   {CLIENT}  /app/state",
        "",
        "Watchers: 500",
        "Leases: 0",
        "",
        "Not covered:",
        f"  {snapshots._NO_BASELINE.message} {snapshots._NO_BASELINE.advice}",
    ]


def test_the_command_ends_at_its_timeout(row, command):
    done = command("--timeout", "0", "--json")
    assert (done.code, done.json()["timed_out"]) == (4, True)
    assert Analysis.pending().exists()


def test_rest_has_the_json_of_the_command(row, command, bob):
    builders.snapshot_row()
    client = RoleClient(bob, clusters=["a"]).program
    assert client.get(f"{URL}latest/").json()["code"] == "no_such_analysis"

    asked = client.post(URL, {"snapshot": "latest"}, "application/json")
    done = command("--json")

    answer = client.get(asked["Location"]).json()
    assert (asked.status_code, asked.json()["state"], done.err) == (202, "queued", "")
    assert answer == client.get(f"{URL}latest/").json()
    times = dict.fromkeys(("created_at", "updated_at"))  # of different precision
    assert answer | times == done.json() | times
    assert answer["history"][0]["prefix"] == "/app/state"
    assert answer["finding"]["cures"][0]["message"] == "Raise it."
    assert answer["snapshot"]["taken_at"] == "1970-01-01T00:01:00Z"


def test_rest_finds_an_analysis_only_below_its_cluster(row, bob):
    builders.cluster_row("b", host=Host.objects.get(), first_port=21_000)
    other = request_analysis(ACTOR, "b", snapshot="none")
    answer = RoleClient(bob, clusters=["a"]).program.get(f"{URL}{other.id}/")
    assert (answer.status_code, answer.json()["code"]) == (404, "no_such_analysis")


def test_an_analysis_does_not_expire_while_it_waits_for_another(row):
    def pass_minutes(count):
        Analysis.objects.update(updated_at=F("updated_at") - timedelta(minutes=count))

    request_automatic_analysis(row)
    automatic = Analysis.objects.get()
    builders.cluster_row("b", host=Host.objects.get(), first_port=21_000)
    waiting = request_analysis(ACTOR, "b", snapshot="none")
    pass_minutes(9)
    run.run_analysis(automatic.pk)
    pass_minutes(9)

    assert run.get_claimable() == [waiting.id]

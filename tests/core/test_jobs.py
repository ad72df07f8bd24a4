"""The table of periodic jobs, and Celery's schedule that is made from it."""

import subprocess
import sys
from importlib import import_module
from math import inf
from pkgutil import resolve_name

import pytest

from clusters.actions.authentication import BRIEF_WAIT_SECONDS
from clusters.core import jobs
from clusters.engine import reconcile
from etcdpanel.celery import app
from etcdpanel.home import ROOT

pytestmark = pytest.mark.quick


def test_no_job_is_declared_twice():
    functions = [job.function for job in jobs._TABLE]
    assert len(jobs.JOBS) == len(jobs._TABLE)
    assert len(set(functions)) == len(functions)


@pytest.mark.parametrize("job", jobs.JOBS.values(), ids=lambda job: job.name)
def test_a_job_is_woken_by_known_events_and_its_sleep_is_no_hang(job):
    assert set(job.woken_by) <= {jobs.REQUEST, jobs.OPERATION, jobs.CHECK, *jobs.JOBS}
    assert job.idle_seconds or not job.woken_by
    assert max(job.seconds, job.idle_seconds) < job.hung_after


@pytest.mark.parametrize("job", jobs.JOBS.values(), ids=lambda job: job.name)
def test_a_row_names_its_function_and_a_limit_if_its_process_is_watched(job):
    assert job.process is jobs.POOL or callable(resolve_name(job.function))
    is_watched = job.process in {jobs.POOL, jobs.MONITOR} and job.name != "live-reads"
    assert (job.hung_after < inf) == is_watched


@pytest.mark.django_db
def test_reconcile_runs_operations_before_checks_and_backups_last(monkeypatch):
    called = []

    def resolve(name):
        called.append((function := resolve_name(name)).__name__)
        return function

    monkeypatch.setattr(reconcile, "resolve_name", resolve)
    monkeypatch.setattr(reconcile.sweep, "check_hosts", lambda **_: None)
    assert reconcile.run_pass(lambda: False, is_repeated=False) == 0
    assert called == [
        *("advance_rollouts", "start_due_defragmentation"),
        *("start_revocation_restarts", "run_operations"),
        *("run_requests", "check_health", "check_late_writes", "collect_evidence"),
        *("run_analyses", "run_backups"),
    ]


def test_a_read_whose_announcement_is_lost_starts_while_its_page_waits():
    assert jobs.JOBS["read-requests"].idle_seconds < BRIEF_WAIT_SECONDS


def test_the_table_loads_no_framework():
    code = "import sys, clusters.core.jobs; sys.exit('django' in sys.modules)"
    subprocess.run([sys.executable, "-c", code], cwd=ROOT, check=True)


@pytest.mark.parametrize("job", jobs.jobs_of(jobs.POOL), ids=lambda job: job.name)
def test_a_job_of_the_pool_is_a_scheduled_task_with_a_limit(job):
    import_module("clusters.tasks")
    entry = app.conf.beat_schedule[job.name]
    assert entry["task"] in app.tasks
    assert entry["schedule"] == entry["options"]["expires"] == job.seconds
    assert entry["options"]["time_limit"] == job.hung_after
    assert job.hung_after / 2 < entry["options"]["soft_time_limit"] < job.hung_after
    assert app.conf.task_routes[job.function] == {"queue": "sweep"}

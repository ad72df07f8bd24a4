"""The monitor runs its rows of the job table, and reports a job that hangs."""

import os
from types import SimpleNamespace

from clusters.core.jobs import JOBS, MONITOR, jobs_of
from etcdpanel import monitor_jobs
from etcdpanel.monitor import send_heartbeat_unless_hung
from etcdpanel.monitor_jobs import JobRunner

ALERTS, SCRAPER, ENDLESS = JOBS["alerts"], JOBS["scraper"], JOBS["live-reads"]


def sends_heartbeat(runner):
    read_fd, write_fd = os.pipe()
    with os.fdopen(read_fd, "rb") as pipe:
        send_heartbeat_unless_hung(runner, write_fd)
        os.close(write_fd)
        return bool(pipe.read())


def test_heartbeats_stop_while_a_job_hangs(caplog):
    clock = SimpleNamespace(now=0)
    runner = JobRunner(lambda: clock.now)
    runner.add(ALERTS, lambda: None)
    runner.add(ENDLESS, lambda: None)
    clock.now = ALERTS.hung_after
    assert sends_heartbeat(runner)
    clock.now += 1
    assert [sends_heartbeat(runner), sends_heartbeat(runner)] == [False, False]
    assert caplog.messages == ["The job alerts is not responding."]
    runner.run_once(ALERTS)
    assert sends_heartbeat(runner)


def test_a_job_that_fails_is_logged_by_name_and_does_not_hang(caplog):
    clock = SimpleNamespace(now=0)
    runner = JobRunner(lambda: clock.now)
    runner.add(SCRAPER, lambda: 1 / 0)
    clock.now = 2 * SCRAPER.hung_after
    runner.run_once(SCRAPER)
    assert sends_heartbeat(runner)
    assert caplog.messages == ["The job scraper failed; the others continue."]


def test_every_row_of_the_monitor_gets_a_function_and_health_checks_come_first(
    monkeypatch,
):
    monkeypatch.setattr(monitor_jobs.wiring, "may_run_in_container", lambda: True)
    names = [job.name for job in monitor_jobs.create_runner(10)._functions]
    assert names == [job.name for job in jobs_of(MONITOR)]
    assert names[0] == "health-checks", "the monitor's heartbeat follows this job"

"""The monitor runs its rows of the job table, and reports a job that hangs."""

import os
from inspect import signature
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from clusters.core.jobs import CHECK, JOBS, MONITOR, jobs_of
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
    functions = monitor_jobs.create_runner(10)._functions
    names = [job.name for job in functions]
    assert set(names) == {job.name for job in jobs_of(MONITOR)}
    assert not any(signature(call).parameters for call in functions.values())
    assert names[0] == "health-checks", "the monitor's heartbeat follows this job"


@pytest.mark.parametrize(("has_work", "sleeps"), [(False, [(3,)]), (True, [])])
def test_only_an_idle_job_sleeps_and_an_event_does_not_move_its_poll(has_work, sleeps):
    clock = SimpleNamespace(now=100)
    runner = JobRunner(lambda: clock.now)
    runner.add(ALERTS, lambda: has_work)
    woken = runner._woken[ALERTS] = Mock()
    clock.now += 2 * ALERTS.idle_seconds - 3
    runner.run_once(ALERTS)
    runner.sleep_if_idle(ALERTS, clock.now)
    assert [call.args for call in woken.wait.call_args_list] == sleeps


def test_a_check_wakes_the_alerts_even_during_a_call_and_they_wake_the_notifier():
    runner = JobRunner()
    runner.add(ALERTS, lambda: runner.wake(CHECK))
    runner.add(JOBS["notifications"], lambda: None)
    runner.add(SCRAPER, lambda: None)
    runner.run_once(ALERTS)
    woken = [job.name for job, event in runner._woken.items() if event.is_set()]
    assert woken == ["alerts", "notifications"]


@pytest.mark.parametrize("had_work", [False, True])
@pytest.mark.parametrize("name", ["notifications", "read-requests"])
def test_a_job_that_fails_is_retried_after_a_second(name, had_work):
    runner, job = JobRunner(lambda: 100), JOBS[name]
    runner.add(job, Mock(side_effect=[had_work, RuntimeError]))
    woken = runner._woken[job] = Mock()
    runner.run_once(job)
    runner.run_once(job)
    runner.sleep_if_idle(job, 100)
    woken.wait.assert_called_once_with(1)


@pytest.mark.parametrize(
    ("name", "result", "is_closed"),
    [("scraper", True, False), ("scraper", False, True), ("rollouts", True, True)],
)
def test_a_slow_job_keeps_its_connection_only_while_it_reports_work(
    monkeypatch, name, result, is_closed
):
    connection = Mock(vendor="postgresql")
    monkeypatch.setattr(monitor_jobs, "connection", connection)
    runner = JobRunner()
    runner.add(JOBS[name], lambda: result)
    runner.run_once(JOBS[name])
    assert connection.close.called == is_closed

"""A job that hangs stops the monitor's heartbeats, so that the worker restarts it."""

import math
import os
from types import SimpleNamespace

from etcdpanel.monitor import send_heartbeat_unless_hung
from etcdpanel.monitor_jobs import HUNG_AFTER_SECONDS, Job, JobRunner

ALERTS = Job("alerts", 1, lambda: None)
FAILING = Job("scraper", 1, lambda: 1 / 0)
ENDLESS = Job("live-reads", 1, lambda: None, hung_after=math.inf)


def sends_heartbeat(runner):
    read_fd, write_fd = os.pipe()
    with os.fdopen(read_fd, "rb") as pipe:
        send_heartbeat_unless_hung(runner, write_fd)
        os.close(write_fd)
        return bool(pipe.read())


def test_heartbeats_stop_while_a_job_hangs(caplog):
    clock = SimpleNamespace(now=0)
    runner = JobRunner([ALERTS, ENDLESS], lambda: clock.now)
    clock.now = HUNG_AFTER_SECONDS
    assert sends_heartbeat(runner)
    clock.now += 1
    assert [sends_heartbeat(runner), sends_heartbeat(runner)] == [False, False]
    assert caplog.messages == ["The job alerts is not responding."]
    runner.run_once(ALERTS)
    assert sends_heartbeat(runner)


def test_a_job_that_fails_is_logged_by_name_and_does_not_hang(caplog):
    clock = SimpleNamespace(now=0)
    runner = JobRunner([FAILING], lambda: clock.now)
    clock.now = 2 * HUNG_AFTER_SECONDS
    runner.run_once(FAILING)
    assert sends_heartbeat(runner)
    assert caplog.messages == ["The job scraper failed; the others continue."]

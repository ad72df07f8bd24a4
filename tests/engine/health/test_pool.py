"""The pool limits active jobs, and jobs that hang hold up only their own key."""

import threading
from functools import partial

import pytest

from clusters.engine.health.pool import KeyedThreadPool, Limits, deactivate
from tests.up.panels import TIMEOUT_SECONDS, until


@pytest.fixture
def release():
    event = threading.Event()
    yield event
    event.set()


def pool_with(active_seconds, **limits):
    return KeyedThreadPool(
        Limits(
            running_per_key=3,
            active_per_key=1,
            active=2,
            active_seconds=active_seconds,
            **limits,
        )
    )


def test_jobs_that_end_within_one_poll_share_a_thread(release, monkeypatch):
    monkeypatch.setattr("clusters.engine.health.pool._POLL_SECONDS", TIMEOUT_SECONDS)
    pool, threads = pool_with(3600, staggers=True), []

    def note_thread():
        threads.append(threading.current_thread())
        release.wait(TIMEOUT_SECONDS)

    for key in "abcde":
        pool.submit(key, note_thread)
    until(lambda: threads)
    release.set()
    assert pool.wait(TIMEOUT_SECONDS)
    assert threads == threads[:1] * 5


@pytest.mark.parametrize("staggers", [False, True])
def test_a_key_that_hangs_leaves_room_for_the_others(release, staggers):
    pool, started = pool_with(3600, staggers=staggers), []

    def hang(key):
        started.append(key)
        release.wait(TIMEOUT_SECONDS)

    for key in ["hung"] * 5:
        pool.submit(key, partial(hang, key))
    for _ in range(20):
        pool.submit("other", partial(started.append, "other"))
    until(lambda: started.count("other") == 20 and "hung" in started)
    assert started.count("hung") == 1
    release.set()
    assert pool.wait(TIMEOUT_SECONDS)
    assert started.count("hung") == 5


@pytest.mark.parametrize("says_so", [True, False])
def test_waiting_jobs_stop_counting_as_active(release, says_so):
    pool, started = pool_with(3600 if says_so else 0.01), []

    def wait():
        started.append(1)
        if says_so:
            deactivate(after=0)
        release.wait(TIMEOUT_SECONDS)

    for key in "abc" * 5:
        pool.submit(key, wait)
    until(lambda: len(started) == 3 * 3)
    release.set()
    assert pool.wait(TIMEOUT_SECONDS)


def test_a_job_that_fails_stops_no_other(caplog):
    pool, done = pool_with(3600), []
    pool.submit("a", lambda: 1 / 0)
    pool.submit("a", partial(done.append, 1))
    assert pool.wait(TIMEOUT_SECONDS)
    assert done
    assert "ZeroDivisionError" in caplog.text


def test_the_backlog_omits_jobs_behind_ones_that_hang(release):
    busy, hung, started = pool_with(3600), pool_with(0.01), []

    def wait():
        started.append(1)
        release.wait(TIMEOUT_SECONDS)

    for pool in [busy, hung] * 5:
        pool.submit("key", wait)
    until(lambda: len(started) == 1 + 3)
    assert (busy.backlog(), hung.backlog()) == (4, 0)


def test_an_urgent_job_precedes_the_queued_ones(release):
    pool, started = pool_with(3600), []
    pool.submit("host", lambda: started.append("running") or release.wait(60))
    until(lambda: started)
    pool.submit("host", partial(started.append, "queued"))
    for name in ("urgent", "later"):
        pool.submit("host", partial(started.append, name), is_urgent=True)
    release.set()
    assert pool.wait(TIMEOUT_SECONDS)
    assert started == ["running", "urgent", "later", "queued"]

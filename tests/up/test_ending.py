"""A stopping worker waits for busy children, up to a timeout."""

import time
from types import SimpleNamespace

import pytest

from etcdpanel import ending

ALL_IDLE = bytes(4)
SHUTDOWN_TIMEOUT = 0.5


@pytest.fixture(autouse=True)
def page(monkeypatch):
    page = bytearray(ALL_IDLE)
    monkeypatch.setattr(ending, "_shared_state", page)
    return page


@pytest.fixture
def worker(monkeypatch):
    conf = SimpleNamespace(worker_soft_shutdown_timeout=600)
    monkeypatch.setattr(ending, "app", SimpleNamespace(conf=conf))
    return ending.Worker.__new__(ending.Worker)


def be_child(monkeypatch, index):
    child = SimpleNamespace(index=index)
    monkeypatch.setattr(ending, "current_process", lambda: child)


def test_idle_worker_does_not_wait(monkeypatch, worker, page):
    monkeypatch.setattr(ending._NEVER, "wait", lambda _: pytest.fail("it waits"))
    worker.wait_for_soft_shutdown()
    assert page[0], "children are told"


def test_worker_waits_until_the_last_child_is_done(monkeypatch, worker, page):
    be_child(monkeypatch, 1)
    ending._begin_task()
    assert bytes(page) == bytes([0, 0, 1, 0])
    polls = iter([None, None])
    monkeypatch.setattr(
        ending._NEVER, "wait", lambda _: next(polls, ending._end_task())
    )
    worker.wait_for_soft_shutdown()
    assert bytes(page) == bytes([1, 0, 0, 0])


def test_wait_for_a_stuck_child_ends_at_the_timeout(monkeypatch, worker):
    be_child(monkeypatch, 0)
    ending._begin_task()
    ending.app.conf.worker_soft_shutdown_timeout = SHUTDOWN_TIMEOUT
    began = time.monotonic()
    worker.wait_for_soft_shutdown()
    assert time.monotonic() - began >= SHUTDOWN_TIMEOUT


def test_replacement_of_a_killed_child_starts_idle(monkeypatch, page):
    monkeypatch.setattr(ending.shutdown, "_stop_checks", [])
    be_child(monkeypatch, 2)
    ending._begin_task()
    ending._init_child()
    assert bytes(page) == ALL_IDLE
    assert not ending.shutdown.is_stop_requested()
    page[0] = True
    assert ending.shutdown.is_stop_requested()


def test_a_task_outside_of_a_pool_marks_nothing(monkeypatch, page):
    monkeypatch.setattr(ending, "current_process", SimpleNamespace)
    ending._begin_task()
    assert bytes(page) == ALL_IDLE

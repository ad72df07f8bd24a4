"""The pool grows for a task that would wait, and is renewed after a quiet time."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from celery.worker import state

from etcdpanel import worker_pool
from etcdpanel.consumer import Consumer
from etcdpanel.worker_pool import PERIODIC_WAIT_SECONDS, QUIET_SECONDS

pytestmark = pytest.mark.quick

SWEEP, OPERATION = "clusters.tasks.sweep", "clusters.tasks.run_operation"


class FakeWorker:
    """A worker of at most two processes, whose clock and timers the test drives."""

    def __init__(self):
        self.hub, self.now, self.timers, self.tasks = self, 0.0, [], []
        self.num_processes, self.stopped = 1, 0
        self._pool = SimpleNamespace(_cache={}, _pool=[])
        self.maintain_pool = Mock()
        self.scaler = worker_pool.OnDemandAutoscaler(self, 2, 1, worker=self)

    def grow(self, count):
        self.num_processes += count

    def shrink(self, count):
        self.num_processes -= count
        self.stopped += count

    def call_later(self, seconds, function):
        self.timers.append((self.now + seconds, function))

    def receive(self, *names):
        for name in names:
            self.tasks.append(name)
            self.scaler.maybe_scale(SimpleNamespace(name=name))
        self.advance(0)

    def advance(self, seconds):
        self.now += seconds
        due = [function for at, function in self.timers if at <= self.now]
        self.timers = [timer for timer in self.timers if timer[0] > self.now]
        for function in due:
            function()
        self.scaler.maybe_scale()


@pytest.fixture
def worker(monkeypatch):
    worker = FakeWorker()
    monkeypatch.setattr(state, "reserved_requests", worker.tasks)
    clock = SimpleNamespace(monotonic=lambda: worker.now)
    monkeypatch.setattr(worker_pool, "time", clock)
    return worker


def test_a_second_operation_gets_a_process_at_once_and_a_third_does_not(worker):
    sizes = []
    for _ in range(3):
        worker.receive(OPERATION)
        sizes.append(worker.num_processes)
    assert sizes == [1, 2, 2]


def test_a_task_replaces_a_process_whose_exit_was_missed(worker):
    worker.receive(OPERATION)
    assert worker.num_processes == 1
    worker.maintain_pool.assert_called_once()


@pytest.mark.parametrize(("have_ended", "size"), [(True, 1), (False, 2)])
def test_periodic_tasks_get_a_process_only_if_they_wait(worker, have_ended, size):
    worker.receive(SWEEP, SWEEP)
    if have_ended:
        worker.tasks.clear()
    worker.advance(PERIODIC_WAIT_SECONDS)
    assert worker.num_processes == size


def test_a_quiet_pool_is_renewed_once_although_periodic_tasks_arrive(worker):
    worker.receive(OPERATION, OPERATION)
    worker.advance(10 * QUIET_SECONDS)
    assert worker.stopped == 0, "the operations are still running"
    worker.tasks.clear()
    for _ in range(20):
        worker.receive(SWEEP)
        worker.tasks.clear()
        worker.advance(5)
    assert (worker.num_processes, worker.stopped) == (1, 2)


def test_the_pool_is_not_renewed_under_a_task_that_it_forgot(worker, monkeypatch):
    busy = {0}
    monkeypatch.setattr(worker_pool, "get_busy_indexes", lambda: busy)
    worker.receive(OPERATION)
    worker.tasks.clear()  # as when the broker connection is lost
    worker.advance(10 * QUIET_SECONDS)
    assert worker.stopped == 0
    busy.clear()
    worker.advance(QUIET_SECONDS)
    assert worker.stopped == 1


@pytest.mark.parametrize(("largest", "count"), [(4, 4), (None, 1)])
def test_after_a_reconnect_the_worker_takes_tasks_for_its_largest_pool(largest, count):
    consumer = Consumer.__new__(Consumer)
    consumer.controller = SimpleNamespace(max_concurrency=largest)
    consumer.pool, consumer.prefetch_multiplier = SimpleNamespace(num_processes=1), 1
    assert consumer.max_prefetch_count == count


def test_only_a_process_that_ignores_its_task_or_its_end_is_killed(worker, monkeypatch):
    killed = set()
    system = SimpleNamespace(kill=lambda pid, _: killed.add(pid))
    monkeypatch.setattr(worker_pool, "os", system)
    monkeypatch.setattr(worker_pool, "get_busy_indexes", lambda: {5})
    names = ("frozen", "ending", "idle", "busy", "quick", "busy with a forgotten job")
    processes = {
        name: SimpleNamespace(
            pid=at, index=at, _controlled_termination=name == "ending"
        )
        for at, name in enumerate(names)
    }

    def job(name, *accepted_by):
        return SimpleNamespace(
            _write_to=processes[name], worker_pids=lambda: accepted_by
        )

    pool = vars(vars(worker)["_pool"])
    pool["_pool"] = list(processes.values())
    lasting = {1: job("frozen"), 2: job("busy", 3), 3: job("busy")}
    lasting[6] = job("busy with a forgotten job")
    for key, expected in ((4, set()), (5, {0, 1})):
        pool["_cache"] = lasting | {key: job("quick")}
        worker.advance(QUIET_SECONDS)
        assert killed == expected

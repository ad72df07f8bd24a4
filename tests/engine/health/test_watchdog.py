"""The worker kills a health monitor only when its heartbeats stop."""

import os
import threading
from types import SimpleNamespace
from unittest.mock import MagicMock, Mock

import pytest

from etcdpanel import monitor, work_poller
from etcdpanel.monitor import MAX_SILENT_POLLS, Watchdog, notify_peer


@pytest.fixture
def watchdog(monkeypatch):
    monkeypatch.setattr(monitor, "_POLL_SECONDS", 0)
    watchdog = Watchdog()
    yield watchdog
    os.close(watchdog.monitor_fd)
    os.close(watchdog._worker_fd)


@pytest.mark.parametrize(
    ("polls_per_tick", "is_killed"),
    [(MAX_SILENT_POLLS, False), (MAX_SILENT_POLLS + 1, True)],
)
def test_only_a_tick_beyond_the_limit_is_fatal(
    watchdog, caplog, polls_per_tick, is_killed
):
    polls, kills = iter(range(3 * polls_per_tick + 1)), []

    def has_exited():
        poll = next(polls)
        if poll % polls_per_tick == 0:
            notify_peer(watchdog.monitor_fd)
        return bool(kills) or poll == 3 * polls_per_tick

    watchdog.watch(has_exited, lambda: kills.append(1))
    assert bool(kills) == ("not responding" in caplog.text) == is_killed


def test_a_worker_that_reads_no_heartbeats_does_not_block_the_monitor(watchdog):
    for _ in range(100_000):  # more than the pipe holds
        notify_peer(watchdog.monitor_fd)


def test_only_an_operation_wakes_the_monitor(watchdog):
    for task in ("sweep", "run_operation"):
        request = SimpleNamespace(name=f"clusters.tasks.{task}")
        watchdog.announce_operation(request=request, sender=None)
    assert os.read(watchdog.monitor_fd, 100) == b"."


def test_no_pool_process_is_forked_while_a_replacement_starts(monkeypatch):
    calls = MagicMock()
    monkeypatch.setattr(work_poller, "fork_lock", calls.lock)
    monkeypatch.setattr(monitor, "subprocess", SimpleNamespace(Popen=calls.start))
    monkeypatch.setattr(monitor, "RESTART_SECONDS", 0)
    process = Mock(_stopping=threading.Event(), _lock=threading.Lock(), _arguments=())
    calls.start.side_effect = lambda *_, **__: process._stopping.set() or Mock()
    monitor.MonitorProcess._supervise(process)
    names = [name for name, *_ in calls.mock_calls]
    assert names == ["lock.__enter__", "start", "lock.__exit__"]

"""Health checks continue whatever happens to the worker's pool or to the monitor."""

import os
import signal

import psutil

from tests.faults.panel.breakable_panel import TIMEOUT
from tests.faults.panel.injection import frozen_without_locks
from tests.scenarios.panels import unique
from tests.up.panels import alive, is_monitor, until


def test_checks_need_no_pool_process_and_a_killed_monitor_is_replaced(either):
    panel, name = either, unique("m")
    panel.succeeded(panel.begin(name))
    (killed,) = panel.monitors()
    os.kill(killed, signal.SIGKILL)
    until(lambda: set(panel.monitors()) - {killed}, TIMEOUT)
    until(panel.is_worker_ready, TIMEOUT)
    others = [child.pid for child in panel.children() if not is_monitor(child)]
    with frozen_without_locks(panel, panel.panel.pids()["worker"], *others):
        panel.await_check(name)
    panel.remove(name)


def test_a_monitor_that_hangs_is_replaced(production):
    panel, name = production, unique("h")
    panel.succeeded(panel.begin(name))
    (hung,) = panel.monitors()
    with frozen_without_locks(panel, hung):
        until(lambda: set(panel.monitors()) - {hung}, 2 * TIMEOUT)
        assert not alive(hung)
    panel.await_check(name)
    panel.remove(name)


def test_a_plain_celery_worker_has_a_monitor_that_ends_with_it(production):
    panel, name = production, unique("c")
    panel.succeeded(panel.begin(name))
    worker = panel.start_another("-m", "celery", "-A", "etcdpanel", "worker", "-c", "1")
    children = psutil.Process(worker.pid).children
    (monitor,) = until(lambda: list(filter(is_monitor, children())), TIMEOUT)
    own = [panel.panel.pids()["worker"], *(child.pid for child in panel.children())]
    with frozen_without_locks(panel, *own):
        pool = until(lambda: [child.pid for child in panel.pool(worker.pid)], TIMEOUT)
        with frozen_without_locks(panel, *pool):
            panel.await_check(name)
    worker.kill()
    until(lambda: not alive(monitor.pid), TIMEOUT)
    panel.end_others()
    panel.remove(name)

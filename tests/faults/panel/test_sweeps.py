"""A scheduler beside a worker does nothing twice, and work continues without one."""

import os
import signal
import time

import pytest

from tests.faults.panel.breakable_panel import TIMEOUT
from tests.scenarios.panels import unique
from tests.up.panels import until


def stop_a_member(panel, name):
    """Kill one member and return the others as {PID: start time}."""
    before = panel.etcds(name)
    victim = min(before)
    os.kill(victim, signal.SIGKILL)
    return {pid: began for pid, began in before.items() if pid != victim}


def await_repair(panel, name, size):
    def is_back():
        repairs = panel.rows.operations_of(name, "repair")
        return repairs if len(panel.etcds(name)) == size and repairs else None

    return until(is_back, 2 * TIMEOUT)


@pytest.mark.fault("F15")
def test_a_worker_a_scheduler_and_a_reconciler_at_once_do_nothing_twice(
    either, record_property
):
    panel = either
    names = [unique(f"b{number}") for number in range(3)]
    panel.start_another("-m", "etcdpanel.beat")
    panel.start_another("manage.py", "reconcile", "--forever")
    operations = [panel.begin(name) for name in names]
    for name, operation in zip(names, operations, strict=True):
        panel.succeeded(operation)
        panel.assert_ran_once(operation, name, 1)
        # Ownership may change, but never by a crash takeover.
        assert panel.rows.operation(operation)["crashes"] == 0
    killed = time.monotonic()
    assert stop_a_member(panel, names[0]) == {}
    (repair,) = await_repair(panel, names[0], 1)
    panel.succeeded(repair)
    record_property("brought_back_after", round(time.monotonic() - killed, 1))
    panel.assert_ran_once(repair, names[0], 1)
    for name in names:
        panel.remove(name)
    panel.end_others()


@pytest.mark.fault("F16")
def test_without_a_scheduler_operations_end_and_members_come_back(
    embedded, record_property
):
    panel, name = embedded, unique("l")
    assert "beat" not in panel.panel.pids()
    submitted_at = time.monotonic()
    operation = panel.begin(name, 3)
    panel.succeeded(operation)
    record_property("created_after", round(time.monotonic() - submitted_at, 1))
    panel.assert_ran_once(operation, name, 3)
    killed = time.monotonic()
    others = stop_a_member(panel, name)
    (repair,) = await_repair(panel, name, 3)
    panel.succeeded(repair)
    record_property("brought_back_after", round(time.monotonic() - killed, 1))
    assert others.items() <= panel.etcds(name).items()
    panel.remove(name)

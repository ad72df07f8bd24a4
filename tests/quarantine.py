"""The only tests that the runner retries, each with the reason.

A test belongs here if it asserts a wall-clock limit that a loaded machine can miss. A
failure whose cause is unknown does not: it may be a race in the product.
"""

import pytest

_BY_FILE = {
    "tests/drivers/docker/test_facts.py": {
        "test_hung_engine_times_out": ("expects an answer within 3 s"),
    },
    "tests/drivers/docker/test_pull.py": {
        "test_stalled_layer_aborts_the_pull": (
            "expects a real engine to stall within a margin of 4 s"
        ),
        "test_a_pull_ends_within_a_second_of_being_stopped": (
            "expects a pull to stop within 1 s"
        ),
        "test_unreachable_registry_fails_quickly": (
            "expects a real engine to answer within 5 s"
        ),
    },
    "tests/drivers/process/test_lifecycle.py": {
        "test_frozen_member_is_removed_immediately": (
            "expects a process to end within 1.5 s"
        ),
    },
    "tests/etcd/test_status.py": {
        "test_healthy_member_reports_everything_quickly": (
            "expects a median latency below 50 ms"
        ),
        "test_closed_port_is_reported_immediately": ("expects a result within 1 s"),
        "test_unresponsive_port_times_out_at_the_deadline": (
            "expects a timeout within 1 s"
        ),
        "test_probe_waits_for_a_bootstrapping_member": (
            "expects a timeout within 1.5 s"
        ),
        "test_frozen_member_times_out_at_the_deadline": (
            "expects a timeout within 1.5 s"
        ),
        "test_slow_response_does_not_extend_the_timeout": (
            "expects a result within 2 s"
        ),
    },
    "tests/scenarios/provisioning/test_pull.py": {
        "test_stalled_pull_is_cancelled_at_once_and_leaves_nothing": (
            "expects a cancellation within CANCEL_SECONDS"
        ),
    },
}
QUARANTINE = {
    f"{file}::{name}": reason
    for file, tests in _BY_FILE.items()
    for name, reason in tests.items()
}


def is_quarantined(node_id: str) -> bool:
    return node_id.partition("[")[0] in QUARANTINE


def pytest_itemcollected(item: pytest.Item) -> None:
    if is_quarantined(item.nodeid) and item.get_closest_marker("guarantee"):
        raise pytest.UsageError(
            f"{item.nodeid} tests a guarantee: remove it from tests/quarantine.py"
        )

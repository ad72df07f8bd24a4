"""The only tests that the runner retries, each with the reason.

A test belongs here if it asserts a wall-clock limit that a loaded machine can miss. A
failure whose cause is unknown does not: it may be a race in the product.
"""

import pytest

_BY_FILE = {
    "tests/drivers/test_docker_facts.py": {
        "test_an_engine_that_hangs_is_given_up_in_bounded_time": (
            "expects an answer within 3 s"
        ),
    },
    "tests/drivers/test_docker_pull.py": {
        "test_a_layer_that_stops_coming_ends_the_pull": (
            "expects a real engine to stall within a margin of 4 s"
        ),
        "test_a_pull_ends_within_a_second_of_being_stopped": (
            "expects a pull to stop within 1 s"
        ),
        "test_a_registry_that_is_away_is_told_at_once": (
            "expects a real engine to answer within 5 s"
        ),
    },
    "tests/drivers/test_process.py": {
        "test_a_member_that_does_not_react_is_removed_at_once": (
            "expects a process to end within 1.5 s"
        ),
    },
    "tests/etcd/test_client.py": {
        "test_a_healthy_member_tells_everything_within_milliseconds": (
            "expects a median latency below 50 ms"
        ),
        "test_a_port_where_nobody_listens_is_told_at_once": (
            "expects a result within 1 s"
        ),
        "test_a_port_that_accepts_and_says_nothing_costs_the_deadline_and_no_more": (
            "expects a timeout within 1 s"
        ),
        "test_a_member_that_still_bootstraps_is_answered_for_when_it_begins_to_serve": (
            "expects a timeout within 1.5 s"
        ),
        "test_a_frozen_member_costs_the_deadline_and_no_more": (
            "expects a timeout within 1.5 s"
        ),
        "test_an_answer_that_drips_costs_its_time_and_no_more": (
            "expects a result within 2 s"
        ),
    },
    "tests/scenarios/test_pull.py": {
        "test_a_pull_that_stands_still_is_cancelled_at_once_and_leaves_nothing": (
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

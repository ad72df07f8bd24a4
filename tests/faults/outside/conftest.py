"""A shared panel for per-cluster faults, and cluster names with cleanup."""

import pytest

from tests.faults.outside.hold_points import HoldPoints
from tests.scenarios.conftest import environment
from tests.scenarios.panels import (
    PanelClient,
    home_of,
    remove_containers,
    remove_members,
    unique,
)
from tests.support.ports import free_port
from tests.up.panels import Panel

STEPS = ("create_network", "create_volume", "create_member", "start_member")
HELD = [f"{step}.before_call" for step in (*STEPS, "remove_volume")]


@pytest.fixture(scope="session")
def hold_points(tmp_path_factory):
    return HoldPoints(tmp_path_factory.mktemp("borders"), *HELD)


@pytest.fixture(scope="session")
def outside(tmp_path_factory, hold_points):
    """The shared panel, whose workers can be paused at the hold points."""
    home = home_of(tmp_path_factory.mktemp("outside"))
    panel = Panel(home, free_port(), **environment() | hold_points.environment)
    try:
        yield PanelClient(panel.start())
    finally:
        panel.end()
        remove_members(panel)


@pytest.fixture
def name(outside):
    chosen = unique("f")
    yield chosen
    status, answer = outside.ask(
        "DELETE", f"/clusters/{chosen}/?confirm={chosen}&snapshot=false"
    )
    if status == 202:
        outside.ended(answer["operation"])
    remove_containers(chosen)

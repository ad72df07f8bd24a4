"""Members that miss one short probe, as in an election, do not fail an operation."""

import pytest

from clusters import actions
from clusters.core.observed import MemberReport
from clusters.drivers.memory import MemoryDriver
from clusters.engine.steps.health import PROBE_TIMEOUT
from clusters.queries import Wish
from tests.engine.conftest import ASKER

REQUESTS = {
    "compact": lambda: actions.change_members(ASKER, "a", Wish(kind="compact")),
    "snapshot": lambda: actions.take_snapshot(ASKER, "a"),
}


@pytest.mark.usefixtures("cluster")
@pytest.mark.parametrize("kind", REQUESTS)
def test_slow_members_are_asked_again(kind, finish, monkeypatch, settings, tmp_path):
    settings.PANEL_HOME = tmp_path
    operation, probe = REQUESTS[kind](), MemoryDriver.probe

    def slow(driver, endpoint, timeout):
        if timeout > PROBE_TIMEOUT:
            return probe(driver, endpoint, timeout)
        return MemberReport(endpoint=endpoint, reachable=False, error="too late")

    monkeypatch.setattr(MemoryDriver, "probe", slow)
    assert finish(operation).state == "succeeded"

"""A new alert rule needs a scenario on real etcd."""

from clusters.core.alerts.rules import RuleName
from tests.run.suites import ALERT_SCENARIOS, MACHINE_SCENARIOS, ROOT


def test_a_scenario_provokes_each_rule():
    files = (*ALERT_SCENARIOS, *MACHINE_SCENARIOS, "tests/faults/panel/test_outages.py")
    source = "".join((ROOT / file).read_text() for file in files)
    assert [rule for rule in RuleName if f'("{rule}", ' not in source] == []

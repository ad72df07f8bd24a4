"""A new alert rule needs a scenario on real etcd."""

from clusters.core.alerts.rules import RuleName
from tests.run.suites import ROOT


def test_a_scenario_provokes_each_rule():
    files = (
        *ROOT.glob("tests/scenarios/alerts/test_*.py"),
        *ROOT.glob("tests/scenarios/machines/test_*.py"),
        ROOT / "tests/faults/panel/test_outages.py",
    )
    source = "".join(file.read_text() for file in files)
    assert [rule for rule in RuleName if f'("{rule}", ' not in source] == []

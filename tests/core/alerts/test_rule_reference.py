"""The reference of the alert rules matches the code."""

import re
from pathlib import Path

import pytest

from clusters.core.alerts.rules import RULES
from clusters.core.quantities import SECOND, parse_duration

pytestmark = pytest.mark.quick

REFERENCE = Path(__file__).resolve().parents[3] / "docs/reference"
PAGE = (REFERENCE / "alert-rules.md").read_text(encoding="utf-8")


def seconds(cell):
    return parse_duration(cell.strip(), SECOND)


def threshold_cell(threshold):
    if threshold is None:
        return ""
    return f"{threshold.value:g} {threshold.unit}".removesuffix(" count")


def test_table_has_the_defaults_of_every_rule():
    rows = re.findall(r"^\| `(\w+)` \|" + r"([^|]*)\|" * 5 + "$", PAGE, re.MULTILINE)
    documented = [
        (name, severity.strip(), threshold.strip(), seconds(hold), seconds(repeat))
        for name, severity, threshold, hold, repeat, _ in rows
    ]
    assert documented == [
        (
            rule.name,
            rule.severity,
            threshold_cell(rule.threshold),
            rule.hold_seconds,
            rule.repeat_seconds,
        )
        for rule in RULES.values()
    ]


def test_every_health_issue_and_cluster_warning_is_assigned():
    codes = (REFERENCE / "error-codes.md").read_text(encoding="utf-8")
    section = r"(?ms)^## Cluster (?:health|warnings)$(.*?)^(?=## )"
    sections = re.findall(section, codes)
    names = re.findall(r"^\| (`\w+`)", "".join(sections), re.MULTILINE)
    assert len(sections) == 2
    assert [name for name in names if name not in PAGE] == []

"""Validation of etcd's auto-compaction retention."""

import pytest

from clusters.core.etcd.options import option_problems
from clusters.core.etcd.releases import NEWEST

pytestmark = pytest.mark.quick

FIELD = "auto_compaction_retention"
BY_REVISION = {"auto_compaction_mode": "revision"}


def found(value, **others):
    problems = option_problems({FIELD: value, **others}, NEWEST)
    return [problem.code for problem in problems]


@pytest.mark.parametrize(
    "value",
    [
        "1h",
        "30m",
        "1h30m",
        "10s",
        "1.5h",
        "0.5h30m",
        "0s",
        "5",
        5,
        "0",
        "1000",
        "87600h",
    ],
)
def test_durations_and_numbers_are_accepted(value):
    assert found(value) == []


@pytest.mark.parametrize(
    "value",
    [
        "",
        "1d",
        "-1",
        -1,
        "-1h",
        "1.h",
        "0.1s",
        "h",
        True,
        None,
        "1h ",
        "１h",  # noqa: RUF001
        "1e3",
        1.5,
    ],
)
def test_other_values_are_rejected(value):
    assert found(value) == ["option_invalid"]


@pytest.mark.parametrize("value", ["87601", 100_000, "5124096", "87601h", "9" * 18])
@pytest.mark.parametrize("mode", [{}, {"auto_compaction_mode": "periodic"}], ids=str)
def test_implausibly_long_retention_is_rejected(value, mode):
    assert found(value, **mode) == ["retention_too_long"]


def test_error_explains_that_the_number_means_hours():
    (problem,) = option_problems({FIELD: "1000000"}, NEWEST)
    assert "keep 1000000 hours" in str(problem.text)
    assert "choose the mode revision" in str(problem.text)


def test_revision_mode_requires_a_number():
    for value in ("1000", 1000, "5124096", 10**12):
        assert found(value, **BY_REVISION) == []
    for value in ("1h", "1.5h"):
        assert found(value, **BY_REVISION) == ["retention_not_a_number"]
    assert found("soon", **BY_REVISION) == ["option_invalid"]

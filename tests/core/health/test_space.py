"""Forecasting when a database reaches its quota."""

import pytest

from clusters.core.health.space import (
    DAY,
    MONTH,
    Sample,
    get_space_usage,
    seconds_until_full,
)
from tests import builders

pytestmark = pytest.mark.quick

MB = 1_000_000
QUOTA = 2_000 * MB
BEGIN = 1_767_225_600  # 2026-01-01


def grown(*sizes, every=DAY.every):
    """Build evenly spaced samples from sizes in MB."""
    moments = (BEGIN + number * every for number in range(len(sizes)))
    return [
        Sample(at, size * MB, size * MB)
        for at, size in zip(moments, sizes, strict=True)
    ]


def test_steady_growth_is_extrapolated():
    day = grown(*range(100, 388))  # 1 MB every five minutes
    left = seconds_until_full(day, QUOTA)
    assert left == (2_000 - 387) * DAY.every


@pytest.mark.parametrize(
    ("sizes", "why"),
    [
        (range(100, 105), "too few samples"),
        ([100] * 100, "it does not grow"),
        ([*range(100, 150), *[150] * 50], "it has stopped growing"),
        ([*[100] * 50, *range(100, 150)], "it has only begun to grow"),
        ([100 + n / 100 for n in range(50)], "it would take a year, seen for hours"),
    ],
)
def test_no_forecast_without_steady_growth(sizes, why):
    assert seconds_until_full(grown(*sizes), QUOTA) is None, why


def test_growth_counts_from_the_last_defragmentation_on():
    samples = grown(*range(500, 900, 10), *range(100, 400, 10))
    assert seconds_until_full(samples, QUOTA) == (2_000 - 390) / 10 * DAY.every


def test_small_size_differences_are_not_a_defragmentation():
    samples = grown(*(100 + n - n % 3 for n in range(60)))
    assert seconds_until_full(samples, 200 * MB) is not None


def test_without_a_quota_it_is_never_full():
    assert seconds_until_full(grown(*range(100, 200)), None) is None


def test_the_database_nearest_to_its_quota_counts():
    definition = builders.spec()
    reports = builders.reports(
        definition,
        etcd1=builders.report(definition, "etcd1", db_size=9 * MB, quota=900 * MB),
        etcd2=builders.report(definition, "etcd2", db_size=8 * MB, quota=10 * MB),
        etcd3=builders.unreachable_report(definition, "etcd3"),
    )
    space = get_space_usage(definition, reports)
    assert space is not None
    assert (space.size, space.quota) == (8 * MB, 10 * MB)


def test_no_limit_is_no_quota():
    definition = builders.spec(options={"quota_backend_bytes": -1})
    space = get_space_usage(definition, builders.reports(definition))
    assert space is not None
    assert space.quota is None


def test_time_slots_are_aligned():
    minute, hour = 60, 3600
    late = BEGIN + 4 * hour + 58 * minute + 3.5
    assert DAY.slot(late) == BEGIN + 4 * hour + 55 * minute
    assert MONTH.slot(late) == BEGIN + 3 * hour

"""A sudden rise is noticed within a minute, and nothing else is taken for one."""

import pytest

from clusters.core.health.forecast import (
    Forecast,
    forecast_growth,
    forecast_sudden_rise,
)
from clusters.core.health.space import Sample
from clusters.core.health.trend import TrendPoint, extend_trend, write_rate
from tests.size_trends import MB, checks

pytestmark = pytest.mark.quick


def forecasts(size_at, seconds=300, **options):
    found = checks(size_at, seconds, end=10_000, **options)
    return {at: one for at, facts in found if (one := forecast_sudden_rise(facts))}


@pytest.mark.parametrize("every", [5, 10, 15])
@pytest.mark.parametrize("quota", [190 * MB, 2 * 1024**3])
def test_a_hot_key_is_noticed_within_a_minute_and_until_it_stops(quota, every):
    found = forecasts(
        lambda at: (1 + min(max(at - 60, 0), 120)) * MB, quota=quota, every=every
    )
    assert list(found) == list(range(min(found), 181, every))
    assert min(found) <= 60 + 45
    assert found[180].seconds == pytest.approx(quota / MB - 121)


@pytest.mark.parametrize("seconds", [1, 10, 20, 45, 100])
def test_an_import_has_no_forecast_once_a_check_finds_it_ended(seconds):
    found = forecasts(lambda at: MB + 100 * MB * min(max(at - 62, 0) / seconds, 1))
    assert all(at < 62 + seconds + 5 for at in found)
    assert bool(found) == (seconds > 20)


@pytest.mark.parametrize(
    ("size_at", "quota"),
    [
        (lambda at: 20_480 + 20_000 * at, 8 * MB),
        (lambda _: 120 * MB, 190 * MB),
        (lambda at: MB * (1 + at // 20 * 10), 190 * MB),
        (lambda at: MB * (1 + at / 10), 2000 * MB),
        (lambda at: MB * (1 + at), None),
    ],
    ids=["tiny", "compacted", "separate imports", "hours away", "no quota"],
)
def test_no_sudden_rise(size_at, quota):
    assert forecasts(size_at, quota=quota) == {}


@pytest.mark.parametrize(
    "new",
    [TrendPoint(10, 9, 900), TrendPoint(500, 9, 900), TrendPoint(110, 9, 3)],
    ids=["clock set back", "pause", "restore"],
)
def test_an_interruption_begins_a_new_trend(new):
    trend = [TrendPoint(100, 1, 10), TrendPoint(105, 2, 60)]
    assert write_rate(trend) == 10
    assert extend_trend(trend, new) == [new]
    assert write_rate([new]) is None


@pytest.mark.parametrize(("writes", "most"), [(0, 2), (1, 11)])
def test_frequent_checks_keep_few_points(writes, most):
    trend = []
    for at in range(200):
        trend = extend_trend(trend, TrendPoint(at, 5, 1 + writes * at))
        assert len(trend) <= most
    assert write_rate(trend) == writes


@pytest.mark.parametrize(
    ("seconds", "text"),
    [(60, "1 minute"), (130, "2 minutes"), (3600, "1 hour"), (200_000, "2 days")],
)
def test_the_time_left_has_a_fitting_unit(seconds, text):
    assert str(Forecast(0, seconds).describe()) == f"Full in about {text} at this pace."


def test_the_last_minute_is_not_rounded_up():
    assert str(Forecast(0, 0).describe()) == "Full in less than a minute at this pace."


@pytest.mark.parametrize(
    ("retention", "doubts"), [("1m", True), ("1h", False), (0, False)]
)
def test_a_sudden_rise_names_an_auto_compaction_that_comes_first(retention, doubts):
    options = {"auto_compaction_retention": retention}
    assert bool(Forecast(0, 600, is_sudden=True).caveat(options)) == doubts


def test_a_near_forecast_from_the_history_ends_when_the_size_is_flat():
    day = [Sample(300 * n, 100 * MB * n, 100 * MB * n) for n in (1, 2, 3)]
    facts = {"space": {"size": 300 * MB, "quota": 400 * MB}}
    assert forecast_growth(facts, 960, day).seconds == 300
    flat = [(955, 300 * MB, 1), (960, 300 * MB, 2)]
    assert forecast_growth(facts | {"trend": flat}, 960, day) is None

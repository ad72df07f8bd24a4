"""When a database will be full, for pages, REST and alerts alike.

The latest steady trend counts: that of the health checks, which shows a sudden rise, or
else one of the size history, which reaches further ahead.
"""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from clusters.core.etcd.auto_compaction import kept_seconds
from clusters.core.health.facts import ClusterHealthFacts
from clusters.core.health.space import Sample, seconds_until_full
from clusters.core.health.trend import growth_rate, read_trend
from clusters.core.text import NOTHING, Text, say, say_count

_MINUTE, _HOUR, _DAY = 60, 3_600, 86_400
# The periods to extrapolate, in seconds. Each reaches ten times as far ahead.
PERIODS = (20 * _MINUTE, _HOUR, 4 * _HOUR, 12 * _HOUR, _DAY)
MIN_SAMPLES = 3
_MAX_SUDDEN_SECONDS = _HOUR
# Growth that fills the database this soon shows from one health check to the next.
_VISIBLE_SECONDS = 15 * _MINUTE


class Forecast(NamedTuple):
    """The `seconds` left at the Unix timestamp `at`."""

    at: float
    seconds: float
    is_sudden: bool = False

    def describe(self) -> Text:
        if self.seconds < _MINUTE:
            return say("Full in less than a minute at this pace.")
        if self.seconds < _HOUR:
            return say_count(
                round(self.seconds / _MINUTE),
                "Full in about {count} minute at this pace.",
                "Full in about {count} minutes at this pace.",
            )
        if self.seconds < 2 * _DAY:
            return say_count(
                round(self.seconds / _HOUR),
                "Full in about {count} hour at this pace.",
                "Full in about {count} hours at this pace.",
            )
        return say_count(
            round(self.seconds / _DAY),
            "Full in about {count} day at this pace.",
            "Full in about {count} days at this pace.",
        )

    def caveat(self, options: Mapping[str, object]) -> Text:
        """Warn that periodic auto-compaction may end a sudden rise.

        After a long rise, it has already failed to stop the growth.
        """
        is_periodic = options.get("auto_compaction_mode") != "revision"
        if self.is_sudden and is_periodic and kept_seconds(options, 0) < self.seconds:
            return say("Auto-compaction may stop the growth before that.")
        return NOTHING


def forecast_sudden_rise(facts: ClusterHealthFacts) -> Forecast | None:
    """Return the forecast from the facts of a recent check, if within an hour."""
    quota, trend = (facts.get("space") or {}).get("quota"), read_trend(facts)
    if not quota or not (rate := growth_rate(trend)):
        return None
    seconds = max(quota - trend[-1].size, 0) / rate
    is_near = seconds <= _MAX_SUDDEN_SECONDS
    return Forecast(trend[-1].at, seconds, is_sudden=True) if is_near else None


def forecast_growth(
    facts: ClusterHealthFacts,
    now: float,
    day: Sequence[Sample],
    month: Sequence[Sample] = (),
) -> Forecast | None:
    """Return the forecast from the facts of a recent check and the size history."""
    if sudden := forecast_sudden_rise(facts):
        return sudden
    space = facts.get("space")
    if not space or not day or space["size"] < day[-1].size:  # it was defragmented
        return None
    for period in PERIODS:
        recent = [sample for sample in day if sample.at >= now - period]
        seconds = seconds_until_full(recent, space["quota"], MIN_SAMPLES)
        if seconds is not None:
            has_stopped = seconds < _VISIBLE_SECONDS and _is_flat(facts)
            return None if has_stopped else Forecast(day[-1].at, seconds)
    seconds = seconds_until_full(month, space["quota"])
    return None if seconds is None else Forecast(day[-1].at, seconds)


def _is_flat(facts: ClusterHealthFacts) -> bool:
    trend = read_trend(facts)
    return len(trend) > 1 and trend[0].size == trend[-1].size

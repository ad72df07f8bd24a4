"""The one forecast of when a database is full."""

import math
from collections.abc import Iterator
from typing import NamedTuple

from clusters.core.advice.space_facts import SpaceFacts
from clusters.core.health.growth import HOUR, MAX_COMPACTION_INTERVAL, OVERDUE, Rise
from clusters.core.health.space import DAY
from clusters.core.health.trend import PARTS, WINDOW_SECONDS
from clusters.core.text import Text, say, say_count

_MINUTE, _DAY = 60, 86_400
# Fewer new keys than this share of the writes are noise.
MIN_NEW_SHARE = 0.1


class Forecast(NamedTuple):
    """The `seconds` until the database is full, which may be infinite.

    Of the rate of the `rise`, no compaction removes the `lasting` bytes per second.
    """

    rise: Rise = Rise()
    lasting: float = 0
    seconds: float = math.inf
    is_sudden: bool = False

    @property
    def old_rate(self) -> float:
        """The bytes of old revisions per second."""
        return self.rise.rate - self.lasting

    @property
    def is_burst(self) -> bool:
        return self.rise.seconds < WINDOW_SECONDS

    def describe(self) -> Text:
        if self.seconds < _MINUTE:
            return say("Full in less than a minute at this pace.")
        if self.seconds < HOUR:
            return say_count(
                round(self.seconds / _MINUTE),
                "Full in about {count} minute at this pace.",
                "Full in about {count} minutes at this pace.",
            )
        if self.seconds < 2 * _DAY:
            return say_count(
                round(self.seconds / HOUR),
                "Full in about {count} hour at this pace.",
                "Full in about {count} hours at this pace.",
            )
        return say_count(
            round(self.seconds / _DAY),
            "Full in about {count} day at this pace.",
            "Full in about {count} days at this pace.",
        )


def forecast_space(facts: SpaceFacts) -> Forecast:
    """Return the nearest forecast. Without one, it has the rate that options must fit.

    A full cluster takes no writes, so that is the last one that was measured.
    """
    rises = (*_extrapolate_checks(facts), *_extrapolate_history(facts))
    found = min(rises, key=lambda one: one.seconds, default=Forecast())
    last = facts.growth.last
    if last.seconds < WINDOW_SECONDS:  # the quota may have cut that step short
        last = last._replace(rate=max(last.rate, facts.analysis.rate))
    # It has filled the database, or is about to before it can prove steady.
    is_fast = last.rate * _MINUTE > (facts.quota or math.inf) - facts.in_use
    is_ongoing = any(one.at >= facts.now - 1 for one in facts.growth.batches)
    is_decisive = facts.is_full or (is_fast and is_ongoing)
    is_newer = last.seconds >= WINDOW_SECONDS and last.at > found.rise.at - DAY.every
    if is_decisive and (not rises or (is_newer and last.rate > found.rise.rate)):
        # The key count lags, so a snapshot's share of old revisions limits it.
        most = last.rate * (1 - min(facts.analysis.old_bytes / (facts.in_use or 1), 1))
        found = Forecast(last, min(estimate_new_keys(facts, last), most))
    return found._replace(seconds=math.inf) if facts.has_alarm else found


def _extrapolate_checks(facts: SpaceFacts) -> Iterator[Forecast]:
    growth, kept = facts.growth, facts.history_seconds
    last, earlier, lasted = growth.last, growth.stopped, growth.last.seconds
    if not growth.is_steady:
        return
    if earlier.rate * OVERDUE >= last.rate:  # the same writer, after a pause
        lasted += max(min(earlier.seconds, kept) - (last.began - earlier.at), 0)
    uncompacted = last.at - max(growth.compacted_at, last.began)
    is_overdue = uncompacted > OVERDUE * kept
    lasting = last.rate if is_overdue else estimate_new_keys(facts, last)
    to_peak = max(kept - lasted, _interval(facts) - (last.at - growth.compacted_at))
    found = _forecast(facts, last, lasting, to_peak)
    yield found._replace(is_sudden=found.seconds <= HOUR)


def _extrapolate_history(facts: SpaceFacts) -> Iterator[Forecast]:
    growth, kept, stopped = facts.growth, facts.history_seconds, facts.growth.stopped
    quiet = facts.now - (growth.grew_at or growth.last.at or facts.now)
    if quiet > max(OVERDUE * growth.pause, WINDOW_SECONDS) and not facts.is_full:
        return
    # Samples that meet the cycle of compaction at different points seem to rise.
    has_cycle = growth.is_steady and growth.compacted_at
    swing = growth.last.rate * _interval(facts) if has_cycle else 0
    for rise in growth.slow:
        overlap = stopped.at - max(stopped.began, rise.began)
        if overlap < rise.seconds / PARTS and rise.rate * rise.seconds > swing:
            is_overdue = rise.seconds > OVERDUE * kept
            lasting = rise.rate if is_overdue else estimate_new_keys(facts, rise)
            to_peak = kept - max(one.seconds for one in growth.slow)
            yield _forecast(facts, rise, lasting, to_peak)


def _interval(facts: SpaceFacts) -> float:
    """Return the time between two compactions."""
    return min(facts.history_seconds / 2, MAX_COMPACTION_INTERVAL)


def estimate_new_keys(facts: SpaceFacts, rise: Rise) -> float:
    """Return the bytes of new keys. Without an analysis, they have the mean size."""
    sample = facts.analysis
    if rise.keys is None:
        return rise.rate * sample.new_key_rate / (sample.rate or 1)
    if sample.new_key_size:
        return min(max(rise.keys, 0) * sample.new_key_size, rise.rate)
    share = min(rise.keys / (rise.writes or math.inf), 1)
    return rise.rate * share if share >= MIN_NEW_SHARE else 0


def _forecast(facts: SpaceFacts, rise: Rise, lasting: float, peak: float) -> Forecast:
    """Let old revisions grow for `peak` seconds, after which compaction keeps up."""
    room = max((facts.quota or math.inf) - facts.in_use, 0)  # free pages are reused
    seconds = room / rise.rate
    if seconds > (peak := max(peak, 0)):
        seconds = peak + (room - rise.rate * peak) / lasting if lasting else math.inf
    return Forecast(rise, lasting, seconds if seconds <= rise.reach else math.inf)

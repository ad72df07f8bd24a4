"""The one forecast of when a database is full."""

import math
from collections.abc import Iterator
from typing import NamedTuple

from clusters.core.advice.space_facts import SpaceFacts
from clusters.core.health.growth import HOUR, MAX_COMPACTION_INTERVAL, Rise
from clusters.core.health.trend import PARTS, WINDOW_SECONDS
from clusters.core.text import Text, say, say_count

_MINUTE, _DAY = 60, 86_400
# Compaction has failed to end growth that lasts this many times the kept history.
_OVERDUE = 1.5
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
    found = min(_extrapolate(facts), key=lambda one: one.seconds, default=None)
    last, sample = facts.growth.last, facts.analysis
    if found is None:
        if not (facts.is_full or facts.now - last.at < WINDOW_SECONDS):
            return Forecast()
        if last.seconds < WINDOW_SECONDS:  # the quota may have cut that step short
            last = last._replace(rate=max(last.rate, sample.rate))
        found = Forecast(last, _new_key_rate(facts, last))
    return found._replace(seconds=math.inf) if facts.has_alarm else found


def _extrapolate(facts: SpaceFacts) -> Iterator[Forecast]:
    growth, kept = facts.growth, facts.history_seconds
    last, stopped = growth.last, growth.stopped
    interval = min(kept / 2, MAX_COMPACTION_INTERVAL)
    swing = 0.0
    if growth.is_steady:
        uncompacted = last.at - max(growth.compacted_at, last.began)
        is_overdue = uncompacted > _OVERDUE * kept
        lasting = last.rate if is_overdue else _new_key_rate(facts, last)
        to_peak = max(kept - last.seconds, interval - uncompacted)
        found = _forecast(facts, last, lasting, to_peak)
        yield found._replace(is_sudden=found.seconds <= HOUR)
        swing = found.old_rate * interval if growth.compacted_at else 0
    for rise in growth.slow:
        overlap = stopped.at - max(stopped.began, rise.began)
        has_stopped = overlap >= rise.seconds / PARTS
        # Samples that meet the cycle of compaction at different points seem to rise.
        if not has_stopped and rise.rate * rise.seconds > swing:
            is_overdue = rise.seconds > _OVERDUE * kept
            lasting = rise.rate if is_overdue else _new_key_rate(facts, rise)
            to_peak = kept - max(one.seconds for one in growth.slow)
            yield _forecast(facts, rise, lasting, to_peak)


def _new_key_rate(facts: SpaceFacts, rise: Rise) -> float:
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

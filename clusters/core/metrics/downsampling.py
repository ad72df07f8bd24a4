"""The resolutions of the history, and how samples are combined into their slots."""

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from clusters.core.health.space import Resolution
from clusters.core.metrics.series import RATES, Sample, Series

_MINUTE, _HOUR, _DAY = 60, 3_600, 86_400
# Each outlasts the longest range that is drawn from it by an hour.
RESOLUTIONS = (
    Resolution(30, 7 * _HOUR),
    Resolution(5 * _MINUTE, _DAY + _HOUR),
    Resolution(_HOUR, 30 * _DAY + _HOUR),
)
MAX_POINTS = 400
_STEPS = (30, _MINUTE, 2 * _MINUTE, 5 * _MINUTE, 10 * _MINUTE, 30 * _MINUTE, _HOUR)
_MAX_STEP = 2 * _HOUR
MAX_RANGE_SECONDS = (MAX_POINTS - 1) * _MAX_STEP

_COUNTS = frozenset({Series.FAILED_PROPOSALS, Series.LEADER_CHANGES})


class Point(NamedTuple):
    """The values of one slot. `seconds` is the time that its rates cover."""

    seconds: float
    values: Mapping[Series, float]


# By the Unix timestamp at which the slot starts
Points = dict[int, Point]


def choose_step(start: float, end: float, now: float) -> tuple[Resolution, int]:
    """Return the finest resolution that reaches back to `start`, and the step."""
    for resolution in RESOLUTIONS:
        if start < now - resolution.kept and resolution != RESOLUTIONS[-1]:
            continue
        for step in _STEPS:
            if (
                step % resolution.every == 0
                and end // step - start // step < MAX_POINTS
            ):
                return resolution, step
    return RESOLUTIONS[-1], _MAX_STEP


def combine(earlier: Point | None, later: Point) -> Point:
    """Return one point for both: counts add up, and peaks stay visible."""
    if earlier is None:
        return later
    values, seconds = dict(earlier.values), earlier.seconds + later.seconds
    for series, new in later.values.items():
        old = values.get(series)
        if old is None or series == Series.QUOTA:
            values[series] = new
        elif series in _COUNTS:
            values[series] = old + new
        elif series in RATES and seconds:
            values[series] = (old * earlier.seconds + new * later.seconds) / seconds
        else:
            values[series] = max(old, new)
    return Point(seconds, values)


def covered_slots(sample: Sample, resolution: Resolution) -> range:
    """Return the sample's slot, and those after the previous sample's."""
    every, last = resolution.every, resolution.slot(sample.at)
    return range(min(resolution.slot(sample.since) + every, last), last + 1, every)


def add_samples(
    points: Points, samples: Iterable[Sample], resolution: Resolution
) -> None:
    """Add samples in the order in which they were taken.

    Points later than a sample are from before the clock was set back, and are removed.
    """
    newest = max(points, default=0)
    for sample in samples:
        slots = covered_slots(sample, resolution)
        if newest > slots[-1]:
            for slot in [slot for slot in points if slot >= slots[0]]:
                del points[slot]
        newest, values = slots[-1], sample.values
        seconds = 0.0 if RATES.isdisjoint(values) else sample.seconds / len(slots)
        for slot in slots[:-1]:
            uncounted = {s: 0.0 if s in _COUNTS else v for s, v in values.items()}
            points[slot] = combine(points.get(slot), Point(seconds, uncounted))
        points[newest] = combine(points.get(newest), Point(seconds, values))


def downsample(points: Points, step: int) -> Points:
    """Combine points into slots of `step` seconds."""
    combined: Points = {}
    for slot, point in sorted(points.items()):
        start = slot - slot % step
        combined[start] = combine(combined.get(start), point)
    return combined

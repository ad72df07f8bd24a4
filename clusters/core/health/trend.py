"""The sizes and revisions that a cluster's latest health checks have found."""

from collections.abc import Sequence
from itertools import pairwise
from typing import NamedTuple

from clusters.core.health.facts import ClusterHealthFacts

# Six intervals of 5 s, less their jitter
_WINDOW_SECONDS = 28
# Requests cause additional checks, and operations pause them.
_MIN_STEP_SECONDS, _MAX_STEP_SECONDS = 3, 60
# Growth is steady if the rates in all parts of the window are within this ratio.
_PARTS = 3
_MAX_RATE_RATIO = 3
# Less may be a few pages of a new database.
_MIN_GROWTH_BYTES = 1024**2


class TrendPoint(NamedTuple):
    """The size in bytes and the revision at a Unix timestamp. A stored format."""

    at: float
    size: int
    revision: int


def read_trend(facts: ClusterHealthFacts) -> list[TrendPoint]:
    return [TrendPoint._make(point) for point in facts.get("trend", ())]


def extend_trend(trend: Sequence[TrendPoint], new: TrendPoint) -> list[TrendPoint]:
    """Add a check's point, and drop those that the window no longer needs."""
    if not trend or new.revision < trend[-1].revision:
        return [new]
    step = new.at - trend[-1].at
    if abs(step) < _MIN_STEP_SECONDS:
        return list(trend)
    if not 0 < step <= _MAX_STEP_SECONDS:
        return [new]
    if (trend[0].size, trend[0].revision) == (new.size, new.revision):
        return [trend[-1], new]  # keeps the facts of idle clusters small
    points = [*trend, new]
    while len(points) > _PARTS + 1 and new.at - points[1].at >= _WINDOW_SECONDS:
        del points[0]
    return points


def write_rate(trend: Sequence[TrendPoint]) -> float | None:
    """Return the revisions per second: each is one request that changed keys."""
    if not trend[1:]:
        return None
    return (trend[-1].revision - trend[0].revision) / (trend[-1].at - trend[0].at)


def growth_rate(trend: Sequence[TrendPoint]) -> float | None:
    """Return the bytes per second, if the database grew steadily and still grows."""
    if len(trend) <= _PARTS:
        return None
    first, last = trend[0], trend[-1]
    if (
        last.at - first.at < _WINDOW_SECONDS
        or last.size - first.size < _MIN_GROWTH_BYTES
        or last.size <= trend[-2].size
    ):
        return None
    ends = [trend[part * (len(trend) - 1) // _PARTS] for part in range(_PARTS + 1)]
    rates = [_rate(before, after) for before, after in pairwise(ends)]
    return _rate(first, last) if max(rates) <= _MAX_RATE_RATIO * min(rates) else None


def _rate(before: TrendPoint, after: TrendPoint) -> float:
    return (after.size - before.size) / (after.at - before.at)

"""The sizes and revisions that a cluster's latest health checks have found."""

from collections.abc import Sequence
from typing import NamedTuple

from clusters.core.health.facts import ClusterHealthFacts

# Six intervals of 5 s, less their jitter
WINDOW_SECONDS = 28
# Requests cause additional checks, and operations pause them.
_MIN_STEP_SECONDS, _MAX_STEP_SECONDS = 3, 60
# Growth is compared between this many parts of the window.
PARTS = 3


class TrendPoint(NamedTuple):
    """The bytes in use and the revision at a Unix timestamp. A stored format."""

    at: float
    in_use: int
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
    if (trend[0].in_use, trend[0].revision) == (new.in_use, new.revision):
        return [trend[-1], new]  # keeps the facts of idle clusters small
    points = [*trend, new]
    while len(points) > PARTS + 1 and new.at - points[1].at >= WINDOW_SECONDS:
        del points[0]
    return points


def write_rate(trend: Sequence[TrendPoint]) -> float | None:
    """Return the revisions per second: each is one request that changed keys."""
    if not trend[1:]:
        return None
    return (trend[-1].revision - trend[0].revision) / (trend[-1].at - trend[0].at)

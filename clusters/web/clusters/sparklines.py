"""Small charts without axes, as SVG paths. They need no script."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime

from clusters.web.clusters.charts import Unit, Values

# The viewBox in _sparkline.html
_WIDTH, _HEIGHT = 300, 60
_HEADROOM = 1.1
# As in chart_scales.js: a limit that is further away would flatten the line.
_NEAR_LIMIT = 0.25


@dataclass(frozen=True, kw_only=True, slots=True)
class Sparkline:
    """The path of each line and of a limit, on a scale from 0, from `since` to now."""

    paths: Sequence[str]
    limit: str
    since: datetime
    highest: str


def build_sparkline(
    times: Sequence[int],
    lines: Sequence[Values],
    unit: Unit,
    limit: float | None = None,
) -> Sparkline | None:
    """Return a chart that begins with the first value, or None before the second."""
    points = [
        (at, value)
        for line in lines
        for at, value in zip(times, line, strict=False)
        if value is not None
    ]
    if not points or (start := min(points)[0]) == max(points)[0]:
        return None
    highest = max(value for _, value in points)
    shown = limit if limit and highest >= _NEAR_LIMIT * limit else 0
    top = (max(highest, shown) or 1) * _HEADROOM
    columns = [_WIDTH * (at - start) / (times[-1] - start) for at in times]
    return Sparkline(
        paths=[_path(columns, line, top) for line in lines],
        limit=_path([0, _WIDTH], [shown, shown], top) if shown else "",
        since=datetime.fromtimestamp(start, UTC),
        highest=unit.format_value(highest),
    )


def _path(columns: Sequence[float], values: Values, top: float) -> str:
    """Return a path with gaps. A value between two gaps is a dot."""
    steps, is_joined = [], False
    for x, value in zip(columns, values, strict=False):
        if value is not None:
            point = f"{x:.1f} {_HEIGHT * (1 - value / top):.1f}"
            steps.append(f"L{point}" if is_joined else f"M{point}h0")
        is_joined = value is not None
    return "".join(steps)

"""A whole cluster's values, from those of its members."""

from collections.abc import Iterable, Sequence
from statistics import median_high

from clusters.core.metrics.series import LATENCIES, Series

# Every member has all keys and applies every write. The median ignores a member that is
# cut off or is catching up.
_REPLICATED = frozenset({Series.KEYS, Series.LEASES, Series.WRITES})
_HIGHEST = LATENCIES | {Series.SIZE}


def cluster_value(series: Series, values: Iterable[float | None]) -> float | None:
    """Return the sum of a load, the highest latency or size, or what members share."""
    known = [value for value in values if value is not None]
    if not known:
        return None
    if series in _REPLICATED:
        return median_high(known)
    return max(known) if series in _HIGHEST else sum(known)


def cluster_values(
    series: Series, members: Iterable[Sequence[float | None]]
) -> list[float | None]:
    """Combine the members' histories, slot by slot."""
    return [cluster_value(series, slot) for slot in zip(*members, strict=True)]

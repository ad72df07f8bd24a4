"""Database space usage, its history and a forecast of when the quota is reached."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import NamedTuple

from clusters.core.observed import MemberReport
from clusters.core.spec import ClusterSpec

# etcd's default quota: server/storage/quota.go.
DEFAULT_QUOTA = 2 * 1024**3

# Members differ slightly; only defragmentation shrinks the largest database this much.
_SHRINK_RATIO = 0.9
_MIN_SAMPLES = 12
# Growth is steady if the rates of both halves of the period are within this ratio. A
# forecast reaches at most the given multiple of the period.
_MAX_RATE_RATIO = 3
_MAX_FORECAST_FACTOR = 10


class Resolution(NamedTuple):
    """The sampling interval (`every`) and retention (`kept`), in seconds."""

    every: int
    kept: int

    def slot(self, moment: float) -> int:
        """Return the start of the sampling interval that contains `moment`."""
        return int(moment // self.every) * self.every


_MINUTE, _HOUR, _DAY = 60, 3_600, 86_400
# About 530 samples per cluster.
DAY = Resolution(5 * _MINUTE, _DAY)
MONTH = Resolution(3 * _HOUR, 30 * _DAY)
RESOLUTIONS = (DAY, MONTH)


class Sample(NamedTuple):
    """The size in bytes of a cluster's largest database at a Unix timestamp."""

    at: float
    size: int
    in_use: int


@dataclass(frozen=True, kw_only=True, slots=True)
class SpaceUsage:
    """The database closest to its quota, in bytes; `quota` is None if unlimited."""

    size: int
    in_use: int
    quota: int | None


def is_quota_known(spec: ClusterSpec, report: MemberReport) -> bool:
    """Return False if a member of an external cluster does not report its quota."""
    return spec.is_managed or bool(report.quota)


def get_quota(spec: ClusterSpec, report: MemberReport) -> float:
    """Return the quota that the member reports, else that of the definition.

    An unknown quota counts as unlimited.
    """
    if not is_quota_known(spec, report):
        return float("inf")
    quota = report.quota or int(spec.options.get("quota_backend_bytes", 0))
    return float("inf") if quota < 0 else quota or DEFAULT_QUOTA


def find_fullest_member(
    spec: ClusterSpec, serving: Mapping[str, MemberReport]
) -> MemberReport | None:
    """Return the report of the member closest to its quota."""
    return max(
        serving.values(),
        key=lambda report: (report.db_size / get_quota(spec, report), report.db_size),
        default=None,
    )


def get_space_usage(
    spec: ClusterSpec, reports: Mapping[str, MemberReport]
) -> SpaceUsage | None:
    """Return the usage of the fullest serving member, or None if none serves."""
    report = find_fullest_member(
        spec, {n: report for n, report in reports.items() if report.serves}
    )
    if report is None:
        return None
    quota = get_quota(spec, report)
    return SpaceUsage(
        size=report.db_size,
        in_use=report.db_size_in_use or report.db_size,  # etcd 3.3 reports none
        quota=None if quota == float("inf") else int(quota),
    )


def seconds_until_full(
    samples: Sequence[Sample], quota: int | None, min_samples: int = _MIN_SAMPLES
) -> float | None:
    """Return the seconds until the quota is reached, or None if growth is unsteady.

    Only samples since the database last shrank are used.
    """
    grown = _since_last_shrink(samples)
    if quota is None or len(grown) < min_samples:
        return None
    first, middle, last = grown[0], grown[len(grown) // 2], grown[-1]
    slower, faster = sorted((_growth_rate(first, middle), _growth_rate(middle, last)))
    if slower <= 0 or faster > _MAX_RATE_RATIO * slower:
        return None
    left = max(quota - last.size, 0) / _growth_rate(first, last)
    return left if left <= _MAX_FORECAST_FACTOR * (last.at - first.at) else None


def _since_last_shrink(samples: Sequence[Sample]) -> Sequence[Sample]:
    begins = 0
    for number, (before, after) in enumerate(pairwise(samples), 1):
        if after.size < _SHRINK_RATIO * before.size:
            begins = number
    return samples[begins:]


def _growth_rate(before: Sample, after: Sample) -> float:
    """Return the growth in bytes per second."""
    return (after.size - before.size) / (after.at - before.at)

"""Database space usage and its history."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import NamedTuple

from clusters.core.observed import MemberReport
from clusters.core.spec import ClusterSpec

# etcd's default quota: server/storage/quota.go.
DEFAULT_QUOTA = 2 * 1024**3

NEARLY_FULL = 0.8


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

"""A cluster's database size, its growth, and when it will be full."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, NamedTuple

from clusters.core.etcd.auto_compaction import auto_compacts
from clusters.core.health.space import (
    DAY,
    MONTH,
    Resolution,
    Sample,
    seconds_until_full,
)
from clusters.core.text import say, say_count
from clusters.models import Cluster
from clusters.queries.cluster_rows import find_cluster, observed_facts
from clusters.queries.texts import translate

_HOUR, _DAY = 3_600, 86_400
# Times of up to two days are shown in hours.
_IN_HOURS = 2 * _DAY


class SizeSample(NamedTuple):
    """The largest database of a cluster at one moment, in bytes."""

    at: datetime
    size: int
    in_use: int


@dataclass(frozen=True, kw_only=True, slots=True)
class DatabaseSpace:
    """The database closest to its quota, in bytes; None means unknown.

    `free` is what defragmenting would reclaim. Without a `quota` there is no limit,
    unless `is_quota_known` is false: an external cluster may not report it.
    `full_at` and its message `outlook` are set only during steady growth. `day` has one
    sample per five minutes, `month` one per three hours.
    """

    size: int | None
    in_use: int | None
    free: int | None
    quota: int | None
    full_at: datetime | None
    outlook: str
    day: tuple[SizeSample, ...]
    month: tuple[SizeSample, ...]
    compaction_note: str = ""
    is_quota_known: bool = True


def database_space(name: str) -> DatabaseSpace:
    cluster = find_cluster(name)
    current: Mapping[str, Any] = observed_facts(cluster).get("space") or {}
    size, in_use, quota = (current.get(key) for key in ("size", "in_use", "quota"))
    day, month = _samples(cluster, DAY), _samples(cluster, MONTH)
    seconds = _seconds_until_full(day, quota) or _seconds_until_full(month, quota)
    return DatabaseSpace(
        size=size,
        in_use=in_use,
        free=None if size is None or in_use is None else max(size - in_use, 0),
        quota=quota,
        full_at=day[-1].at + timedelta(seconds=seconds) if seconds and day else None,
        outlook=_outlook(seconds) if seconds else "",
        day=day,
        month=month,
        is_quota_known=cluster.is_managed
        or bool(observed_facts(cluster).get("is_quota_known")),
        compaction_note=_compaction_note(cluster),
    )


def _compaction_note(cluster: Cluster) -> str:
    """Return advice, or "" for a store or if etcd or the panel compacts regularly.

    The panel does not know the options of an external cluster.
    """
    if not cluster.is_managed:
        return ""
    is_scheduled = cluster.free_space_days and not cluster.hands_off
    if auto_compacts(cluster.options) or is_scheduled or cluster.serves:
        return ""
    text = say(
        "Auto-compaction is off: old revisions fill the database unless a client such "
        "as Kubernetes compacts them. Set auto_compaction_retention, for example to 1h."
    )
    return translate(text)


def _samples(cluster: Cluster, resolution: Resolution) -> tuple[SizeSample, ...]:
    rows = cluster.space_samples.filter(every=resolution.every)
    return tuple(map(SizeSample._make, rows.values_list("at", "size", "in_use")))


def _seconds_until_full(sizes: Sequence[SizeSample], quota: int | None) -> float | None:
    samples = [
        Sample(sample.at.timestamp(), sample.size, sample.in_use) for sample in sizes
    ]
    return seconds_until_full(samples, quota)


def _outlook(seconds: float) -> str:
    if seconds < _IN_HOURS:
        hours = max(round(seconds / _HOUR), 1)
        text = say_count(
            hours,
            "Full in about {count} hour at this pace.",
            "Full in about {count} hours at this pace.",
        )
    else:
        text = say_count(
            round(seconds / _DAY),
            "Full in about {count} day at this pace.",
            "Full in about {count} days at this pace.",
        )
    return translate(text)

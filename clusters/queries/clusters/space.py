"""A cluster's database size, its growth, and when it will be full."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, NamedTuple

from django.utils import timezone

from clusters.core.etcd.auto_compaction import auto_compacts
from clusters.core.health.forecast import forecast_growth
from clusters.core.health.space import DAY, MONTH, Resolution, Sample
from clusters.core.text import say
from clusters.models import Cluster
from clusters.queries.analysis import recent_findings
from clusters.queries.cluster_rows import find_cluster, fresh_facts, observed_facts
from clusters.queries.texts import translate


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
    sample per five minutes, `month` one per three hours. `compactable_bytes` is what
    compacting would add to `free`, by a recent analysis.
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
    compactable_bytes: int | None = None


def database_space(name: str) -> DatabaseSpace:
    cluster = find_cluster(name)
    current: Mapping[str, Any] = observed_facts(cluster).get("space") or {}
    size, in_use, quota = (current.get(key) for key in ("size", "in_use", "quota"))
    day, month = _samples(cluster, DAY), _samples(cluster, MONTH)
    now = timezone.now().timestamp()
    found = forecast_growth(fresh_facts(cluster), now, _timed(day), _timed(month))
    analysis = recent_findings([cluster.pk]).get(cluster.pk)
    return DatabaseSpace(
        size=size,
        in_use=in_use,
        free=None if size is None or in_use is None else max(size - in_use, 0),
        compactable_bytes=analysis.compactable_bytes if analysis else None,
        quota=quota,
        full_at=datetime.fromtimestamp(found.at + found.seconds, UTC)
        if found
        else None,
        outlook=translate(found.describe()) if found else "",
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


def _timed(sizes: Sequence[SizeSample]) -> list[Sample]:
    return [Sample(one.at.timestamp(), one.size, one.in_use) for one in sizes]

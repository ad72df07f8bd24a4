"""A cluster's restorable ranges and gaps, and the timeline of its changes."""

import math
import statistics
from dataclasses import dataclass
from datetime import UTC, datetime

from clusters.core.backups.change_log import BUCKET_SECONDS, GAP_CAUSES, PERIOD_SECONDS
from clusters.models import ChangeRecorder, ChangeSegment
from clusters.models.change_log import load_window
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.texts import translate, translate_stored

_BARS = 72
# A bar has a mass delete with this many, and this multiple of the usual number.
MASS_DELETES, _MASS_FACTOR = 20, 5


@dataclass(frozen=True, kw_only=True, slots=True)
class RangeView:
    """A time in which each second can be restored."""

    start: datetime
    end: datetime
    first_revision: int
    last_revision: int


@dataclass(frozen=True, kw_only=True, slots=True)
class GapView:
    """The time between two ranges."""

    start: datetime
    end: datetime
    reason: str
    cause: str
    has_revisions: bool


@dataclass(frozen=True, kw_only=True, slots=True)
class RestoreWindowView:
    """`problem` says why recording has stopped, if the recorder knows."""

    continuous: bool
    problem: str
    verified_revision: int | None
    size: int
    ranges: tuple[RangeView, ...]
    gaps: tuple[GapView, ...]


@dataclass(kw_only=True, slots=True)
class Bar:
    """The changes from one Unix time until before another."""

    since: int
    until: int
    puts: int = 0
    deletes: int = 0
    is_mass_delete: bool = False

    @property
    def start(self) -> datetime:
        return to_datetime(self.since)

    @property
    def end(self) -> datetime:
        return to_datetime(self.until)


def to_datetime(timestamp: float) -> datetime:
    return datetime.fromtimestamp(timestamp, UTC)


def restore_window(name: str) -> RestoreWindowView:
    """Times are rounded inward to whole seconds, so each can be requested as shown."""
    cluster = str(find_cluster(name).pk)
    window, recorder = (
        load_window(cluster),
        ChangeRecorder.of(cluster).first(),
    )
    rows = list(ChangeSegment.usable(cluster).values_list("size", "verified_revision"))
    views = {
        one.since: RangeView(
            start=to_datetime(min(math.ceil(one.since), one.until)),
            end=to_datetime(
                max(math.floor(one.until), min(math.ceil(one.since), one.until))
            ),
            first_revision=one.first,
            last_revision=one.last,
        )
        for one in window.ranges
    }
    gaps = (
        GapView(
            start=views[gap.before.since].end,
            end=views[gap.after.since].start,
            reason=gap.reason.value,
            cause=translate(GAP_CAUSES[gap.reason]),
            has_revisions=gap.has_revisions,
        )
        for gap in window.gaps
    )
    return RestoreWindowView(
        continuous=recorder is not None,
        problem=translate_stored(recorder.reason) if recorder else "",
        verified_revision=max((row[1] for row in rows), default=0) or None,
        size=sum(row[0] for row in rows),
        ranges=tuple(views.values()),
        gaps=tuple(gaps),
    )


def change_timeline(cluster_uuid: str, since: float, until: float) -> list[Bar]:
    """Count the puts and deletes between two Unix times."""
    rows = ChangeSegment.usable(cluster_uuid).exclude(activity=None)
    rows = rows.filter(until__range=(since, until + PERIOD_SECONDS))
    width = BUCKET_SECONDS * max(math.ceil((until - since) / BUCKET_SECONDS / _BARS), 1)
    start = int(since // BUCKET_SECONDS * BUCKET_SECONDS)
    bars = [
        Bar(since=at, until=at + width) for at in range(start, math.ceil(until), width)
    ]
    for counts in rows.values_list("activity", flat=True):
        for at, puts, deletes in (
            one for one in counts or () if start <= one[0] < until
        ):
            bar = bars[(at - start) // width]
            bar.puts, bar.deletes = bar.puts + puts, bar.deletes + deletes
    usual = statistics.median_low([0, *(bar.deletes for bar in bars)])
    for bar in bars:
        bar.is_mass_delete = bar.deletes >= max(MASS_DELETES, _MASS_FACTOR * usual)
    return bars

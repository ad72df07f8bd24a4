"""A cluster's restorable ranges and gaps, and the timeline of its changes."""

import math
import statistics
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from itertools import groupby

from clusters.core.backups.change_log import (
    BUCKET_SECONDS,
    GAP_CAUSES,
    PERIOD_SECONDS,
    Segment,
    describe_lost_end,
)
from clusters.core.backups.choice_messages import describe_lost_base
from clusters.core.backups.restore_window import Range, RestoreWindow
from clusters.core.text import Text
from clusters.models import ChangeRecorder, ChangeSegment
from clusters.models.change_log import load_window
from clusters.models.clusters.stopped import find_saved_clusters
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.texts import translate, translate_stored

_BARS = 72
# A bar has a mass delete with this many, and this multiple of the usual number.
MASS_DELETES, _MASS_FACTOR = 20, 5


@dataclass(frozen=True, slots=True)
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
    """`problem` says why the last range has ended, if that is known."""

    continuous: bool
    problem: str
    verified_revision: int | None
    size: int
    ranges: tuple[RangeView, ...]
    gaps: tuple[GapView, ...]


@dataclass(kw_only=True, slots=True)
class Bar:
    """The changes from one Unix time until before another.

    It `is_incomplete` if some are in a file that the panel has not read.
    """

    since: int
    until: int
    puts: int = 0
    deletes: int = 0
    is_mass_delete: bool = False
    is_incomplete: bool = False

    @property
    def start(self) -> datetime:
        return to_datetime(self.since)

    @property
    def end(self) -> datetime:
        return to_datetime(self.until)


@dataclass(frozen=True, kw_only=True, slots=True)
class MassDelete:
    """Adjacent bars with unusually many deletes, which may begin at `previous`."""

    previous: datetime
    start: datetime
    end: datetime
    deletes: int
    is_undone: bool = False


def to_datetime(timestamp: float) -> datetime:
    return datetime.fromtimestamp(timestamp, UTC)


def restore_window(name: str) -> RestoreWindowView:
    cluster = str(find_cluster(name).pk)
    window = load_window(cluster)
    recorder = ChangeRecorder.of(cluster).first()
    rows = list(ChangeSegment.usable(cluster).values_list("size", "verified_revision"))
    gaps = (
        GapView(
            start=_to_view(gap.before).end,
            end=_to_view(gap.after).start,
            reason=gap.reason.value,
            cause=translate(GAP_CAUSES[gap.reason]),
            has_revisions=gap.has_revisions,
        )
        for gap in window.gaps
    )
    problems = [translate(text) for text in _describe_damage(window)]
    if recorder and not find_saved_clusters([recorder.schedule.cluster]):
        problems.append(translate_stored(recorder.reason))
    return RestoreWindowView(
        continuous=recorder is not None,
        problem=" ".join(problems).strip(),
        verified_revision=max((row[1] for row in rows), default=0) or None,
        size=sum(row[0] for row in rows),
        ranges=tuple(map(_to_view, window.ranges)),
        gaps=tuple(gaps),
    )


def _describe_damage(window: RestoreWindow) -> Iterator[Text]:
    """Say which damaged files the newest changes depend on."""
    for run in (one.run for one in window.recorded[-1:]):
        if run.lost_to:
            yield describe_lost_end(run.last, run.lost_to)
        if not run.intact_bases:
            yield describe_lost_base(run)


def _to_view(one: Range) -> RangeView:
    """Round inward to whole seconds, so that each time can be requested as shown."""
    start = min(math.ceil(one.since), one.until)
    end = max(math.floor(one.until), start)
    return RangeView(to_datetime(start), to_datetime(end), one.first, one.last)


def change_timeline(cluster_uuid: str, since: float, until: float) -> list[Bar]:
    """Count the puts and deletes between two Unix times."""
    rows = ChangeSegment.usable(cluster_uuid)
    width = BUCKET_SECONDS * max(math.ceil((until - since) / BUCKET_SECONDS / _BARS), 1)
    start = int(since // width * width)  # so that the bars do not shift as time passes
    rows = rows.filter(until__range=(start, until + PERIOD_SECONDS))
    bars = [
        Bar(since=at, until=at + width) for at in range(start, math.ceil(until), width)
    ]
    named = rows.values_list("name", "activity")
    activity = {one: counts for name, counts in named if (one := Segment.parse(name))}
    for one, counts in activity.items():
        if counts is None and not one.is_empty:
            first, last = (int(t - start) // width for t in (one.since, one.until))
            for bar in bars[max(first, 0) : last + 1]:
                bar.is_incomplete = True
        for at, puts, deletes in (
            own for own in _count_once(one, activity) if start <= own[0] < until
        ):
            bar = bars[(at - start) // width]
            bar.puts, bar.deletes = bar.puts + puts, bar.deletes + deletes
    usual = _usual_deletes(bars)
    for bar in bars:
        bar.is_mass_delete = bar.deletes >= max(MASS_DELETES, _MASS_FACTOR * usual)
    return bars


def _count_once(
    segment: Segment, activity: Mapping[Segment, list[list[int]] | None]
) -> Iterator[tuple[int, int, int]]:
    """Yield a segment's counts, without the changes that a catch-up only repeats."""
    repeated = [
        counts
        for one, own in (activity.items() if segment.since < segment.timed_from else ())
        if one.log == segment.log and one.since == one.timed_from
        if segment.first <= one.first and one.last <= segment.last
        for counts in own or ()
    ]
    old_puts, old_deletes = (sum(counts[n] for counts in repeated) for n in (1, 2))
    for at, puts, deletes in activity[segment] or ():
        yield at, max(puts - old_puts, 0), max(deletes - old_deletes, 0)
        old_puts, old_deletes = max(old_puts - puts, 0), max(old_deletes - deletes, 0)


def find_mass_deletes(bars: Sequence[Bar]) -> list[MassDelete]:
    """Return them, the largest first. One that spans several bars counts once."""
    usual = _usual_deletes(bars)
    runs = (list(run) for _, run in groupby(bars, lambda bar: bar.deletes > usual))
    found = (
        MassDelete(
            previous=to_datetime(2 * run[0].since - run[0].until),
            start=run[0].start,
            end=run[-1].end,
            deletes=sum(bar.deletes for bar in run),
        )
        for run in runs
        if any(bar.is_mass_delete for bar in run)
    )
    return sorted(found, key=lambda one: -one.deletes)


def _usual_deletes(bars: Sequence[Bar]) -> int:
    return statistics.median_low([0, *(bar.deletes for bar in bars)])

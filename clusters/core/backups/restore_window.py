"""What can be restored from a cluster's change log and its base snapshots."""

import math
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import pairwise

from clusters.core.backups.change_log import GapReason, Segment, get_reason

# A longer time in which changes got no exact times counts as a gap.
MAX_UNTIMED_SECONDS = 15


@dataclass(frozen=True, slots=True, order=True)
class BaseSnapshot:
    """A snapshot that was taken while `log` was recorded."""

    log: str
    revision: int
    at: float
    key: str
    history_start: int = 0


@dataclass(slots=True)
class Run:
    """Segments of one log that lack no revision from `start` to `last`.

    Segments may overlap. The cluster still had revision `last` at `until`. If later
    files are lost, `lost_to` is the last revision that the log is known to have had.
    """

    log: str
    start: int
    last: int
    until: float
    segments: list[Segment] = field(default_factory=list)
    bases: list[BaseSnapshot] = field(default_factory=list)
    lost_to: int = 0

    def find_base(self, revision: int, at: float = 0) -> BaseSnapshot | None:
        """Return the last snapshot before a revision and time, for its users.

        Without one, the first is used if its own history has the revision.
        """
        if not self.start <= revision <= self.last:
            return None
        earlier = [base for base in self.bases if base.revision <= revision]
        in_time = [base for base in earlier if not at or base.at <= at]
        others = (base for base in self.bases if base.history_start <= revision)
        return in_time[-1] if in_time else next(others, None)

    def select(self, after: int, last: int) -> list[Segment]:
        """Return the fewest segments that have the revisions in `(after, last]`."""
        chosen: list[Segment] = []
        for one in sorted(self.segments, key=lambda one: (one.first, -one.last)):
            if after < min(one.last, last) and not one.is_empty:
                chosen.append(one)
                after = one.last
        return chosen

    def select_around(self, at: float) -> list[Segment]:
        """Return the segments between the bases before and after a time."""
        times = [base.at for base in self.bases]
        since = max((one for one in times if one <= at), default=0)
        # A base's time is rounded down to a second.
        until = min((one + 1 for one in times if one > at), default=math.inf)
        return [s for s in self.segments if s.until >= since and s.since <= until]


@dataclass(frozen=True, slots=True)
class Range:
    """A time, without a gap, in which each second can be restored."""

    run: Run
    since: float
    until: float
    first: int
    last: int


@dataclass(frozen=True, slots=True)
class Gap:
    """The time between two ranges."""

    before: Range
    after: Range

    @property
    def reason(self) -> GapReason:
        earlier, later = self.before.run, self.after.run
        if earlier is later:
            return GapReason.UNTIMED
        if earlier.lost_to:
            return GapReason.DAMAGED
        return get_reason(later.log)

    @property
    def has_revisions(self) -> bool:
        """Return whether each revision in it can be restored by its number."""
        cause = (
            self.reason
            if self.before.run.log == self.after.run.log
            else get_reason(self.after.run.log)
        )
        is_continued = cause not in {GapReason.RESTORED, GapReason.RESET}
        history = self.after.run.bases[0].history_start
        is_rewindable = is_continued and history <= self.before.last + 1
        return self.reason == GapReason.UNTIMED or is_rewindable


class RestoreWindow:
    """One cluster's runs and ranges, oldest first.

    The recorder has confirmed that `log` ended with `revision` at `confirmed_at`.
    """

    def __init__(
        self,
        segments: Iterable[Segment],
        bases: Collection[BaseSnapshot],
        log: str = "",
        revision: int = 0,
        confirmed_at: float = 0,
    ) -> None:
        files = list(segments)
        mismatches = [one for one in files if one.is_mismatch]
        self.runs = _join(s for s in files if not any(map(s.overlaps, mismatches)))
        ends = {one.log: one.last for one in sorted(files, key=lambda one: one.last)}
        ends[log] = max(ends.get(log, 0), revision)
        for run in self.runs:
            run.lost_to = ends[run.log] if ends[run.log] > run.last else 0
            own = (base for base in bases if base.log == run.log)
            run.bases = sorted(b for b in own if run.start <= b.revision <= run.last)
        if self.runs and (self.runs[-1].log, self.runs[-1].last) == (log, revision):
            self.runs[-1].until = max(self.runs[-1].until, confirmed_at)
        self.ranges = [one for run in self.runs if run.bases for one in _split(run)]

    @property
    def gaps(self) -> list[Gap]:
        return [Gap(*pair) for pair in pairwise(self.ranges)]

    @property
    def base_keys(self) -> set[str]:
        """Return the snapshots with which the runs begin, which retention must keep."""
        return {base.key for run in self.runs for base in run.bases[:1]}

    def find_run(self, log: str, revision: int) -> Run | None:
        own = (run for run in self.runs if run.log == log)
        return next((run for run in own if run.start <= revision <= run.last), None)

    def find_range(self, at: float) -> Range | None:
        return next((one for one in self.ranges if one.since <= at <= one.until), None)


def select_before(segments: Sequence[Segment], start: BaseSnapshot) -> list[Segment]:
    """Return those of the sorted segments that precede the base `start`.

    The last such segment of its log stays, since it may be the only one.
    """
    own = [one for one in segments if one.log == start.log and one.until < start.at]
    covered = [one for one in own if one.last <= start.revision]
    return [one for one in segments if one.log < start.log] + covered[:-1]


def _join(segments: Iterable[Segment]) -> list[Run]:
    runs: list[Run] = []
    for one in sorted(segments):
        if not runs or runs[-1].log != one.log or one.first > runs[-1].last + 1:
            runs.append(Run(one.log, one.first - 1, one.last, one.until))
        run = runs[-1]
        run.segments.append(one)
        run.last, run.until = max(run.last, one.last), max(run.until, one.until)
    return runs


def _split(run: Run) -> Iterator[Range]:
    """Yield the ranges from the first base on, around changes without times."""
    since, first, base = run.segments[0].timed_from, run.start, run.bases[0]
    if base.history_start > run.start:
        since, first = min(base.at + 1, run.until), base.revision
    for one in run.segments[1:]:
        is_untimed = one.timed_from - one.since > MAX_UNTIMED_SECONDS
        if is_untimed and one.timed_from > since:
            if one.since >= since:
                yield Range(run, since, one.since, first, one.first - 1)
            since, first = one.timed_from, one.first
    yield Range(run, since, run.until, first, run.last)

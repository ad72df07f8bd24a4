"""What can be restored from a cluster's change log and its base snapshots."""

import math
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import groupby, pairwise

from clusters.core.backups.change_log import (
    CLOCK_STEP_SECONDS,
    PERIOD_SECONDS,
    GapReason,
    Segment,
    find_merged_parts,
    get_etcd_id,
    get_reason,
    get_start,
)

# A longer time in which changes got no exact times counts as a gap.
MAX_UNTIMED_SECONDS = 15
# A longer time without a file is an outage without changes, or a jump of the clock.
_MAX_SILENCE_SECONDS = 2 * PERIOD_SECONDS
# A program that adds users all day must not multiply the snapshots without a limit.
_MAX_REQUESTED_BASES = 24


@dataclass(frozen=True, slots=True, order=True)
class BaseSnapshot:
    """A snapshot that was taken while `log` was recorded.

    If it `is_lost`, its file and all of its copies are known to be damaged. The first
    snapshot of the cluster with the ID `restored_id` has no `log` if it was taken
    before the recorder noticed the restore. The `tag` changes with the cluster's users
    or version, which the log does not record.
    """

    log: str
    revision: int
    order: float
    at: float
    key: str
    history_start: int = 0
    is_lost: bool = False
    restored_id: str = ""
    tag: str = ""


@dataclass(eq=False, slots=True)
class Run:
    """Segments of one log that lack no revision from `start` to `last`.

    Segments may overlap. The cluster still had revision `last` at `until`. If later
    files are lost, `lost_to` is the last revision that the log is known to have had.
    The intact snapshots of its log that it does not reach are `beyond` it.
    """

    log: str
    start: int
    last: int
    until: float
    segments: list[Segment] = field(default_factory=list)
    bases: list[BaseSnapshot] = field(default_factory=list)
    lost_to: int = 0
    beyond: list[BaseSnapshot] = field(default_factory=list)

    @property
    def intact_bases(self) -> list[BaseSnapshot]:
        return [base for base in self.bases if not base.is_lost]

    @property
    def requested_bases(self) -> list[BaseSnapshot]:
        """Return the bases that begin a new tag; of those before the run, the last."""
        pairs = pairwise(self.intact_bases)
        firsts = [base for before, base in pairs if base.tag != before.tag]
        since = min(one.since for one in self.segments)
        earlier = [base for base in firsts if base.at <= since]
        return earlier[-1:] + [base for base in firsts if base.at > since]

    def find_base(self, revision: int, at: float = 0) -> BaseSnapshot | None:
        """Return the last snapshot before a revision and time, for its users.

        Without one, the first is used if its own history has the revision. A lost one
        is the last resort: reading it fails with the advice that applies.
        """
        if not self.start <= revision <= self.last:
            return None
        for bases in (self.intact_bases, self.bases):
            earlier = [base for base in bases if base.revision <= revision]
            in_time = [base for base in earlier if not at or base.at <= at]
            others = (base for base in bases if base.history_start <= revision)
            if found := in_time[-1] if in_time else next(others, None):
                return found
        return None

    def select(self, after: int, last: int) -> list[Segment]:
        """Return the fewest segments that have the revisions in `(after, last]`."""
        chosen: list[Segment] = []
        for one in sorted(self.segments, key=lambda one: (one.first, -one.last)):
            if after < min(one.last, last) and not one.is_empty:
                chosen.append(one)
                after = one.last
        return chosen

    def select_with_times(self) -> list[Part]:
        """Return each revision's segment once, with its exact time if that is known.

        A restored panel's catch-up repeats revisions that have exact times elsewhere.
        """
        timed = [one for one in self.segments if one.since == one.timed_from]
        parts, after = [], self.start
        for one in self.select(self.start, self.last):
            is_catch_up = one.since < one.timed_from
            repeated = [s for s in timed if s.last <= one.last] if is_catch_up else []
            for own in (*replace(self, segments=repeated).select(after, one.last), one):
                if own.first <= after + 1 <= own.last:
                    parts.append(Part(own.since, after, own))
                    after = own.last
        return parts

    def select_around(self, at: float) -> list[Segment]:
        """Return the segments between the bases before and after a time."""
        times = [base.at for base in self.bases]
        since = max((one for one in times if one <= at), default=0)
        # A base's time is rounded down to a second.
        until = min((one + 1 for one in times if one > at), default=math.inf)
        return [s for s in self.segments if s.until >= since and s.since <= until]


@dataclass(frozen=True, slots=True)
class Part:
    """A segment with the changes that followed revision `after`, from `since` on."""

    since: float
    after: int
    segment: Segment


@dataclass(eq=False, slots=True)
class Range:
    """A time, without a gap, in which each second can be restored.

    `cause` separates it from the previous range of its run; None after a silence. It is
    DAMAGED if the preceding times were left out because their base is lost.
    """

    run: Run
    since: float
    until: float
    first: int
    last: int
    cause: GapReason | None = None
    parts: list[Part] = field(default_factory=list)

    def has(self, at: float) -> bool:
        return self.since <= at <= self.until


@dataclass(frozen=True, slots=True)
class Gap:
    """The time between two ranges."""

    before: Range
    after: Range

    @property
    def reason(self) -> GapReason:
        earlier, later = self.before.run, self.after.run
        if earlier is later:
            return self.after.cause or GapReason.CLOCK
        if earlier.lost_to or self.after.cause == GapReason.DAMAGED:
            return GapReason.DAMAGED
        return get_reason(later.log)

    @property
    def has_revisions(self) -> bool:
        """Return whether each revision in it can be restored by its number."""
        if self.after.cause == GapReason.DAMAGED:
            return False
        earlier, later = self.before.run, self.after.run
        cause = self.reason if earlier.log == later.log else get_reason(later.log)
        is_continued = cause not in {GapReason.RESTORED, GapReason.RESET}
        is_continued &= get_etcd_id(earlier.log) == get_etcd_id(later.log)
        reached = self.before.last
        for one in sorted(earlier.beyond):
            reached = one.revision if one.history_start <= reached + 1 else reached
        history = later.intact_bases[0].history_start
        return earlier is later or (is_continued and history <= reached + 1)


class RestoreWindow:
    """One cluster's runs and ranges, oldest first.

    The recorder has confirmed that `log` ended with `revision` at `confirmed_at`.
    `ranges` can be restored. `recorded` also has the times that depend on a lost base.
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
            own = [base for base in bases if base.log == run.log]
            run.bases = sorted(b for b in own if run.start <= b.revision <= run.last)
            is_base_due = run.log == log and not run.bases  # the panel is taking it
            if not (run.intact_bases or is_base_due):
                run.bases = sorted((*run.bases, *_find_spare_bases(run, bases)))
            run.beyond = [b for b in own if b.revision > run.last and not b.is_lost]
        at = confirmed_at
        confirmed = Segment(log, revision + 1, at, revision, at, at)
        pieces = [one for run in self.runs for one in _split(run, confirmed)]
        from_bases = (_from_base(one, one.run.bases) for one in _join_silences(pieces))
        self.recorded = list(filter(None, from_bases))
        self.ranges = list(_iter_restorable(self.recorded))

    @property
    def gaps(self) -> list[Gap]:
        return [Gap(*pair) for pair in pairwise(self.ranges)]

    @property
    def base_keys(self) -> set[str]:
        """Return what the ranges depend on: each run's first and first intact base."""
        firsts = (run.bases[:1] + run.intact_bases[:1] for run in self.runs)
        return {base.key for own in firsts for base in own}

    @property
    def retained_keys(self) -> set[str]:
        """Return what must not expire, also for the users and version of each time."""
        requested = [base.key for run in self.runs for base in run.requested_bases]
        return self.base_keys | set(requested[-_MAX_REQUESTED_BASES:])

    def find_run(self, log: str, revision: int, base: str = "") -> Run | None:
        """Without a `log`, search the runs that have the snapshot `base`."""
        own = (
            run
            for run in self.runs
            if run.log == log or (not log and any(b.key == base for b in run.bases))
        )
        return next((run for run in own if run.start <= revision <= run.last), None)


def select_before(segments: Sequence[Segment], start: BaseSnapshot) -> list[Segment]:
    """Return those of the sorted segments that precede the base `start`.

    The last such segment of its log stays, since it may be the only one.
    """
    own = [one for one in segments if one.log == start.log and one.until < start.at]
    covered = [one for one in own if one.last <= start.revision]
    return [one for one in segments if one.log < start.log] + covered[:-1]


def _find_spare_bases(run: Run, bases: Iterable[BaseSnapshot]) -> list[BaseSnapshot]:
    """A restore gives the cluster a new ID, so its first log continues its snapshot."""
    is_first = get_reason(run.log) == GapReason.RESTORED
    return [
        replace(base, log=run.log)
        for base in bases
        if is_first and not base.is_lost and base.restored_id == get_etcd_id(run.log)
        if run.start <= base.revision <= run.last
    ]


def _join(segments: Iterable[Segment]) -> list[Run]:
    runs: list[Run] = []
    for one in sorted(segments):
        if not runs or runs[-1].log != one.log or one.first > runs[-1].last + 1:
            runs.append(Run(one.log, one.first - 1, one.last, one.until))
        run = runs[-1]
        run.segments.append(one)
        run.last, run.until = max(run.last, one.last), max(run.until, one.until)
    return runs


def _select_for_times(segments: Sequence[Segment]) -> list[Segment]:
    """Leave out the files that repeat times, which would look like a step of the clock.

    A mark at the revision of a real step may be from either side of it, so it stays.
    """
    parts = find_merged_parts(segments)
    others = [one for one in segments if one not in parts]
    steps = {(one.last, one.since) for one in others if one.is_step_back}
    ends = {one.last for one in others if not one.is_empty} & dict(steps).keys()
    starts = {one.first - 1: one for one in others if not one.is_empty}
    marks = [
        one
        for one in parts
        if one.is_empty
        if (one.last, one.until) in steps
        or (one.last in ends and not _is_in(one, starts.get(one.last)))
    ]
    return [one for one in others if not _is_recorded_again(one, others)] + marks


def _is_in(mark: Segment, following: Segment | None) -> bool:
    return following is not None and following.contains(mark)


def _is_recorded_again(one: Segment, segments: Iterable[Segment]) -> bool:
    """Return whether a restored panel's catch-up ends within the lost panel's log."""
    is_catch_up = one.since < one.timed_from and not one.is_empty
    return is_catch_up and any(
        other.first <= one.last <= other.last and other.until < one.timed_from
        for other in segments
    )


def _cut_at_steps(segments: Sequence[Segment]) -> dict[Segment, Segment]:
    """Map the part before a step of the clock to the file that was merged across it."""
    steps = [one for one in segments if one.is_step_back]
    return {
        replace(one, last=step.last, until=min(one.until, step.since)): one
        for step in steps
        for one in segments
        if one.first <= step.last < one.last and one.since == one.timed_from
    }


def _sort_for_times(run: Run, segments: Iterable[Segment]) -> list[Segment]:
    """Sort by revision; of overlapping segments, those with exact times come first.

    The marks of one revision from before its write follow the others, because they are
    from after the clock went back.
    """
    ordered: list[Segment] = []
    by_revision = sorted(
        segments, key=lambda s: (s.last, s.is_empty, s.since < s.timed_from)
    )
    for (_, is_empty), group in groupby(by_revision, lambda s: (s.last, s.is_empty)):
        start = (
            ordered[-1].until if ordered else get_start(run.log)
        ) - CLOCK_STEP_SECONDS
        own = list(group)
        ordered += _sort_marks(own, start) if is_empty else own
    return ordered


def _sort_marks(marks: Sequence[Segment], start: float) -> list[Segment]:
    """Leave out the last mark before a step of the clock, whose own mark has that time.

    It would be sorted after the step, and delay the writes that follow.
    """
    ends = {one.since for one in marks if one.is_step_back}
    own = (one for one in marks if one.is_step_back or one.until not in ends)
    times = ((min(one.since, one.timed_from), one) for one in own)
    keys = sorted((at < start, at, not one.is_step_back, one) for at, one in times)
    return [one for *_, one in keys]


def _split(run: Run, confirmed: Segment) -> list[Range]:
    """Return the ranges in the order of revisions, and set the run's `until`."""
    selected = _select_for_times(run.segments)
    files = _cut_at_steps(selected)
    ordered = _sort_for_times(run, [*selected, *files])
    if (confirmed.log, confirmed.last) == (run.log, run.last):
        ordered.append(confirmed)
    ranges: list[Range] = []
    reached, until = run.start, ordered[0].since
    for one in ordered:
        # A mark of a time may follow a later change, if the recorder was catching up.
        back = _MAX_SILENCE_SECONDS if one.is_empty else CLOCK_STEP_SECONDS
        # Two merged files may share parts, whose times have been reached already.
        is_shared = one.first <= reached and one.since == one.timed_from
        latest = one.until if is_shared else one.timed_from
        went_back = latest < until - back or one.is_step_back
        is_new_mark = one.is_empty and (went_back or one.until >= until)
        if one.last <= reached and not is_new_mark:
            continue
        # Only a later catch-up has the revisions in between.
        has_skipped, reached = one.first - 1 > reached, max(reached, one.first - 1)
        since = min(one.since, one.timed_from) if went_back else max(one.since, until)
        is_overlap = one.first <= reached or one.is_empty
        untimed = one.timed_from - (since if is_overlap else one.since)
        # If the clock went back, the shared revisions' times do not begin the range.
        start = latest if went_back else max(one.timed_from, since)
        if went_back or not ranges:
            _end_at_step(ranges, one)
            ranges.append(Range(run, start, start, reached, reached, GapReason.CLOCK))
        elif has_skipped:
            ranges.append(Range(run, start, start, reached, reached, GapReason.UNTIMED))
        elif untimed > MAX_UNTIMED_SECONDS:
            _end_before(ranges, one.since)
            cause = GapReason.CLOCK if one.is_empty else GapReason.UNTIMED
            # A catch-up that repeats revisions may have had no others before `start`.
            first = min(reached if is_overlap else reached + 1, one.last)
            ranges.append(Range(run, start, start, first, reached, cause))
        elif since - until > _MAX_SILENCE_SECONDS:
            ranges.append(Range(run, since, since, reached, reached))
        found = ranges[-1]
        found.parts.append(Part(since, reached, files.get(one, one)))
        until = found.until = max(found.until, one.until)
        reached = found.last = one.last
    run.until = until
    return ranges


def _end_at_step(ranges: list[Range], mark: Segment) -> None:
    """Extend the last range to a step of the clock; its marks may be sorted later."""
    if ranges and mark.is_step_back and mark.last == ranges[-1].last:
        _end_before(ranges, mark.since)


def _end_before(ranges: list[Range], confirmed_at: float) -> None:
    """End the last range before a catch-up, or drop it if it is part of that."""
    last = ranges[-1]
    if last.cause == GapReason.UNTIMED and last.since == last.until > confirmed_at:
        ranges.pop()
    elif confirmed_at - last.until <= _MAX_SILENCE_SECONDS:
        last.until = max(last.until, confirmed_at)


def _join_silences(pieces: Sequence[Range]) -> list[Range]:
    """Join the ranges around a silence, unless another has times within it."""
    joined: list[Range] = []
    for one in pieces:
        last = joined[-1] if joined and joined[-1].run is one.run else None
        if (
            last is None
            or one.cause
            or any(
                last.until < o.until
                for o in pieces
                if o.since <= one.since and o is not one
            )
        ):
            joined.append(one)
        else:
            parts = [*last.parts, *one.parts]
            joined[-1] = replace(last, until=one.until, last=one.last, parts=parts)
    return joined


def _iter_restorable(recorded: Iterable[Range]) -> Iterator[Range]:
    """Leave out the times that depend on a lost base."""
    follows_loss = False
    for one in recorded:
        found: Range | None = one
        if one.run.bases[0].is_lost:
            found = _from_base(one, one.run.intact_bases)
        follows_loss |= found is None or found.since > one.since
        if found:
            yield replace(found, cause=GapReason.DAMAGED) if follows_loss else found
            follows_loss = False


def _from_base(found: Range, bases: Sequence[BaseSnapshot]) -> Range | None:
    """Leave out the revisions that precede the first base and its history."""
    if not bases:
        return None
    base = bases[0]
    if base.history_start <= found.run.start or base.revision < found.first:
        return found
    reaching = (part for part in found.parts if part.segment.last >= base.revision)
    if (part := next(reaching, None)) is None:
        return None
    # The base's time is rounded down to a second, and may be from a wrong clock.
    is_plausible = part.since <= base.at + 1 and base.at <= found.until
    since = min(base.at + 1 if is_plausible else part.segment.until, found.until)
    return replace(found, since=max(since, found.since), first=base.revision)

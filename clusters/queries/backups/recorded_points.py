"""Choose a point-in-time snapshot's revision and source from the change log."""

import math
from dataclasses import replace

from clusters.core.backups.change_log import (
    GAP_CAUSES,
    GapReason,
    describe_lost_end,
    get_log,
)
from clusters.core.backups.manifest import Manifest
from clusters.core.backups.restore_window import RestoreWindow, Run
from clusters.core.errors import field_error
from clusters.core.text import say
from clusters.models import Snapshot
from clusters.models.change_log import load_window
from clusters.queries.backups.recorded_changes import read_events
from clusters.queries.backups.rewind_sources import (
    RewindPoint,
    describe_revision,
    describe_time,
)
from clusters.queries.past_times import format_time


def find_recorded_time(
    uuid: str, window: RestoreWindow, at: float
) -> RewindPoint | None:
    """Return None outside the window; raise SpecError inside a gap."""
    for gap in window.gaps:
        if gap.before.until < at < gap.after.since and gap.reason != GapReason.ENABLED:
            text = say(
                "The change log has a gap at that time. {cause} Choose {start}Z, "
                "{end}Z or a revision; the last one before the gap is {before}.",
                cause=GAP_CAUSES[gap.reason],
                start=format_time(gap.before.until),
                before=gap.before.last,
                end=format_time(math.ceil(gap.after.since)),
            )
            raise field_error("at", "time_in_gap", text)
    if (found := window.find_range(at)) is None:
        return None
    run = found.run
    earlier = [one for one in run.select(run.start, run.last) if one.since <= at][-1:]
    events = read_events(uuid, earlier)
    revisions = (event.kv.mod_revision for seen, _, event in events if seen <= at)
    revision = max((found.first, *revisions, *(one.first - 1 for one in earlier)))
    # A time follows its write by less than a second, except after a short outage.
    late = (math.ceil(at - one.since) for one in earlier if at < one.timed_from)
    seconds = max((1, *late))
    point = _build_point(run, revision, at)
    timing = describe_time(at, revision, seconds)
    return point and replace(point, timing=timing, uncertain_seconds=seconds)


def find_recorded_revision(uuid: str, run: Run, revision: int) -> RewindPoint | None:
    if run.find_base(revision) is None:
        return None
    after, at = None, run.segments[0].timed_from
    for one in run.select(max(revision - 1, run.start), revision):
        events = read_events(uuid, [one])
        at = next(seen for seen, _, e in events if e.kv.mod_revision == revision)
        after = min(one.since, at - 1) if at <= one.timed_from else at - 1
    point = _build_point(run, revision, at)
    return point and replace(point, timing=describe_revision(revision, after, at))


def find_latest(run: Run) -> RewindPoint | None:
    point = _build_point(run, run.last, run.until)
    if point and run.lost_to:
        return replace(point, timing=describe_lost_end(run.last, run.lost_to))
    return point


def find_continuation(snapshot: Snapshot) -> RewindPoint | None:
    """Return the newest recorded revision, if the log continues after the snapshot."""
    log = get_log(snapshot.manifest.get("change_log", ""))
    run = log and load_window(snapshot.cluster_uuid).find_run(log, snapshot.revision)
    return find_latest(run) if run and run.last > snapshot.revision else None


def _build_point(run: Run, revision: int, at: float) -> RewindPoint | None:
    if (base := run.find_base(revision, at)) is None:
        return None
    source = Manifest.from_json(Snapshot.objects.get(key=base.key).manifest)
    timing = say(
        "Revision {revision} is the newest in the change log, as of {when} UTC.",
        revision=revision,
        when=format_time(at),
    )
    return RewindPoint(
        etcd_id=source.cluster_id,
        revision=revision,
        at=at,
        source=source,
        is_replaced=False,
        timing=timing,
    )

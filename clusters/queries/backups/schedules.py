"""A cluster's snapshot schedule and retention, and previews of changes."""

from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, field, replace
from datetime import datetime

from django.utils import timezone

from clusters.core.backups.change_log import (
    DEFAULT_UPLOAD_SECONDS,
    DEFAULT_WINDOW_HOURS,
    PERIOD_SECONDS,
    count_daily_uploads,
)
from clusters.core.backups.retention import RetentionRule, select_expired
from clusters.core.clock import format_time
from clusters.core.errors import Problem, advisory_problem, warning_problem
from clusters.core.text import say, say_count
from clusters.models import Destination, Snapshot, SnapshotSchedule
from clusters.models.change_log import load_window
from clusters.models.snapshot import find_lost_keys
from clusters.queries.backups.snapshots import SnapshotRow, snapshot_rows
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.texts import translate
from clusters.queries.waiting_rollouts import rollout_notes

MAX_INTERVAL_HOURS = 720
MAX_RETAINED = 1000
# The number of snapshots named in a message; the page lists them all.
_MAX_NAMED = 3
LESS_PROTECTION = "less_protection"
_REDUCTIONS = {
    "hours": say("A snapshot is taken every {new} h instead of every {old} h."),
    "hourly": say("Fewer hourly snapshots are kept: {new} instead of {old}."),
    "daily": say("Fewer daily snapshots are kept: {new} instead of {old}."),
    "weekly": say("Fewer weekly snapshots are kept: {new} instead of {old}."),
    "window_hours": say("Changes are kept for {new} h instead of {old} h."),
    "upload_seconds": say(
        "Changes are uploaded every {new} s instead of every {old} s."
    ),
}


@dataclass(frozen=True, kw_only=True, slots=True)
class ScheduleView:
    """A snapshot schedule; without one, `hours` is None and the rest are defaults.

    `going` are the snapshots that a change would delete at once, and `problems` its
    validation problems.
    """

    hours: int | None
    hourly: int
    daily: int
    weekly: int
    continuous: bool = False
    window_hours: int = DEFAULT_WINDOW_HOURS
    upload_seconds: int = DEFAULT_UPLOAD_SECONDS
    daily_uploads: int = count_daily_uploads(DEFAULT_UPLOAD_SECONDS)
    next_at: datetime | None = None
    going: tuple[SnapshotRow, ...] = ()
    problems: tuple[Problem, ...] = field(default=())


def snapshot_schedule(name: str) -> ScheduleView:
    """Return the cluster's current schedule."""
    cluster = find_cluster(name)
    row = SnapshotSchedule.objects.filter(cluster=cluster).first()
    if row is None:
        rule = RetentionRule()
        return ScheduleView(
            hours=None, hourly=rule.hourly, daily=rule.daily, weekly=rule.weekly
        )
    row.cluster = cluster  # saves a query
    return ScheduleView(
        hours=row.hours,
        hourly=row.hourly,
        daily=row.daily,
        weekly=row.weekly,
        continuous=row.continuous,
        window_hours=row.window_hours,
        upload_seconds=row.upload_seconds,
        daily_uploads=count_daily_uploads(row.upload_seconds),
        next_at=row.find_due_time() or cluster.created_at,
    )


def preview_schedule(name: str, changes: Mapping[str, int | None]) -> ScheduleView:
    """Return the schedule with `changes` applied, without saving it."""
    before = snapshot_schedule(name)
    after = _with_changes(before, changes)
    if after.problems:
        return after
    rule = RetentionRule(hourly=after.hourly, daily=after.daily, weekly=after.weekly)
    going = _snapshots_to_delete(name, rule) if after.hours else ()
    problems = (
        *_deletion_warnings(going),
        *_protection_warnings(before, after),
        *(_window_warnings(name, after) if keeps_less_log(before, after) else ()),
        *(rollout_notes(name) if after != before else ()),
    )
    return replace(after, going=going, problems=problems)


def keeps_less_log(before: ScheduleView, after: ScheduleView) -> bool:
    """Return whether the log may expire sooner. Without a schedule, none of it does."""
    return after.hours is not None and (
        before.hours is None
        or after.window_hours < before.window_hours
        or after.continuous < before.continuous
    )


def _protection_warnings(
    before: ScheduleView, after: ScheduleView
) -> Iterator[Problem]:
    """Yield a warning for backups that end, and a note for each reduced field."""
    if before.hours is None:
        return
    if before.continuous and not after.continuous:
        text = say("Continuous backup ends. Later writes are not recorded.")
        yield warning_problem("continuous", LESS_PROTECTION, text)
    if after.hours is None:
        text = say("Scheduled snapshots end. Existing ones are kept.")
        yield warning_problem("hours", LESS_PROTECTION, text)
        return
    is_recorded = before.continuous and after.continuous
    for name, template in _REDUCTIONS.items():
        old, new = getattr(before, name), getattr(after, name)
        is_less = new > old if name in ("hours", "upload_seconds") else new < old
        if is_less and (is_recorded or name not in ("window_hours", "upload_seconds")):
            text = replace(template, params={"old": old, "new": new})
            yield advisory_problem(name, LESS_PROTECTION, text)


def _window_warnings(name: str, after: ScheduleView) -> Iterator[Problem]:
    """Warn if the window leaves out times that can be restored now."""
    start = timezone.now().timestamp() - after.window_hours * 3600
    ranges = load_window(str(find_cluster(name).pk)).ranges
    if (first := min((one.since for one in ranges), default=start)) < start:
        text = say(
            "Recorded changes from {start} to {end} UTC are outside the window, and "
            "are deleted in 24 hours.",
            start=format_time(first),
            end=format_time(start),
        )
        yield warning_problem("window_hours", "window_shortened", text)


def describe_uploads(schedule: ScheduleView) -> str:
    """Estimate the requests of continuous backup, if a destination is a bucket."""
    if not any(
        destination.address.is_bucket for destination in Destination.objects.all()
    ):
        return ""
    text = say(
        "With an upload every {seconds} s, a busy cluster sends about {count} PUT "
        "requests a day to each bucket, which may charge for them.",
        seconds=schedule.upload_seconds,
        count=f"{schedule.daily_uploads:,}",
    )
    return translate(text)


def schedule_problems(changes: Mapping[str, int | None]) -> tuple[Problem, ...]:
    """Validate changes to the schedule that a new cluster will get."""
    return _with_changes(
        ScheduleView(hours=1, **asdict(RetentionRule())), changes
    ).problems


def _with_changes(
    current: ScheduleView, changes: Mapping[str, int | None]
) -> ScheduleView:
    hours = changes.get("hours", current.hours or 1)
    rule = RetentionRule(
        hourly=_value_or_current(changes, "hourly", current.hourly),
        daily=_value_or_current(changes, "daily", current.daily),
        weekly=_value_or_current(changes, "weekly", current.weekly),
    )
    window = _value_or_current(changes, "window_hours", current.window_hours)
    continuous = _value_or_current(
        changes, "continuous", current.continuous and bool(hours)
    )
    upload = _value_or_current(changes, "upload_seconds", current.upload_seconds)
    problems = (
        *_problems(hours, rule),
        *_change_log_problems(hours, window, upload, continuous),
    )
    return ScheduleView(
        hours=hours,
        hourly=rule.hourly,
        daily=rule.daily,
        weekly=rule.weekly,
        continuous=bool(continuous),
        window_hours=window,
        upload_seconds=upload,
        daily_uploads=count_daily_uploads(max(upload, DEFAULT_UPLOAD_SECONDS)),
        problems=problems,
    )


def _value_or_current(
    changes: Mapping[str, int | None], name: str, current: int
) -> int:
    value = changes.get(name)
    return current if value is None else value


def _snapshots_to_delete(name: str, rule: RetentionRule) -> tuple[SnapshotRow, ...]:
    cluster = find_cluster(name)
    snapshots = Snapshot.objects.filter(cluster_uuid=str(cluster.pk), deleted_at=None)
    lost = find_lost_keys(snapshots)
    taken = [row.to_retention_entry(is_lost=row.key in lost) for row in snapshots]
    keys = [one.key for one in select_expired(taken, rule, timezone.now().timestamp())]
    bases = load_window(str(cluster.pk)).retained_keys
    return snapshot_rows(snapshots.filter(key__in=set(keys) - bases))


def _problems(hours: int | None, rule: RetentionRule) -> Iterator[Problem]:
    if hours is not None and not 1 <= hours <= MAX_INTERVAL_HOURS:
        text = say("Choose from 1 to {most} hours.", most=MAX_INTERVAL_HOURS)
        yield Problem(field="hours", code="hours_invalid", text=text)
    for name in ("hourly", "daily", "weekly"):
        if not 0 <= getattr(rule, name) <= MAX_RETAINED:
            text = say("Choose from 0 to {most}.", most=MAX_RETAINED)
            yield Problem(field=name, code="number_invalid", text=text)


def _change_log_problems(
    hours: int | None, window: int, upload: int, continuous: int
) -> Iterator[Problem]:
    if not DEFAULT_UPLOAD_SECONDS <= upload <= PERIOD_SECONDS:
        text = say(
            "Choose from {least} to {most} seconds.",
            least=DEFAULT_UPLOAD_SECONDS,
            most=PERIOD_SECONDS,
        )
        yield Problem(field="upload_seconds", code="number_invalid", text=text)
    if not 1 <= window <= MAX_INTERVAL_HOURS:
        text = say("Choose from 1 to {most} hours.", most=MAX_INTERVAL_HOURS)
        yield Problem(field="window_hours", code="hours_invalid", text=text)
    if continuous and hours is None:
        text = say("Continuous backup needs scheduled snapshots.")
        yield Problem(field="hours", code="schedule_required", text=text)


def _deletion_warnings(to_delete: tuple[SnapshotRow, ...]) -> Iterator[Problem]:
    if not to_delete:
        return
    names = [f"{row.taken_at:%Y-%m-%d %H:%M} UTC" for row in to_delete[:_MAX_NAMED]]
    times = ", ".join([*names, *(["…"] if len(to_delete) > _MAX_NAMED else [])])
    text = say_count(
        len(to_delete),
        "This deletes {count} snapshot now: {names}.",
        "This deletes {count} snapshots now: {names}.",
        names=say("{when}", when=times),
    )
    yield Problem(field="hourly", code="snapshots_go", text=text, can_accept=True)

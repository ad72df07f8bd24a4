"""How often the panel takes snapshots of a cluster, and what another rule would do."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta

from django.utils import timezone

from clusters.core.errors import Problem
from clusters.core.keeping import Rule, dropped
from clusters.core.text import say, say_count
from clusters.models import Snapshot, SnapshotSchedule
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.snapshots import SnapshotRow, rows_of

LONGEST_HOURS = 720
MOST_KEPT = 1000
# So many are named in a sentence; a page lists them all.
_NAMED = 3


@dataclass(frozen=True, kw_only=True, slots=True)
class ScheduleView:
    """`hours` is None where there is none: the rest is what one would begin with.

    `going` are the snapshots that it would delete at once, and `problems` what stands
    against it.
    """

    hours: int | None
    hourly: int
    daily: int
    weekly: int
    next_at: datetime | None = None
    going: tuple[SnapshotRow, ...] = ()
    problems: tuple[Problem, ...] = field(default=())


def snapshot_schedule(name: str) -> ScheduleView:
    """As it is now."""
    cluster = find_cluster(name)
    row = SnapshotSchedule.objects.filter(cluster=cluster).first()
    if row is None:
        rule = Rule()
        return ScheduleView(
            hours=None, hourly=rule.hourly, daily=rule.daily, weekly=rule.weekly
        )
    kept = Snapshot.objects.filter(cluster_uuid=str(cluster.pk), deleted_at=None)
    last = kept.order_by("-taken_at").values_list("taken_at", flat=True).first()
    return ScheduleView(
        hours=row.hours,
        hourly=row.hourly,
        daily=row.daily,
        weekly=row.weekly,
        next_at=(last or cluster.created_at) + timedelta(hours=row.hours),
    )


def change_of_schedule(name: str, changes: Mapping[str, int | None]) -> ScheduleView:
    """As it would be; whatever is not named stays."""
    now = snapshot_schedule(name)
    hours = changes.get("hours", now.hours or 1)
    rule = Rule(
        hourly=_wanted(changes, "hourly", now.hourly),
        daily=_wanted(changes, "daily", now.daily),
        weekly=_wanted(changes, "weekly", now.weekly),
    )
    wrong = tuple(_problems(hours, rule))
    going = () if wrong or hours is None else _going(name, rule)
    return ScheduleView(
        hours=hours,
        hourly=rule.hourly,
        daily=rule.daily,
        weekly=rule.weekly,
        going=going,
        problems=wrong or tuple(_losses(going)),
    )


def _wanted(changes: Mapping[str, int | None], name: str, now: int) -> int:
    wanted = changes.get(name)
    return now if wanted is None else wanted


def _going(name: str, rule: Rule) -> tuple[SnapshotRow, ...]:
    cluster = find_cluster(name)
    kept = Snapshot.objects.filter(cluster_uuid=str(cluster.pk), deleted_at=None)
    taken = [row.as_taken() for row in kept]
    keys = [one.key for one in dropped(taken, rule, timezone.now().timestamp())]
    return rows_of(kept.filter(key__in=keys))


def _problems(hours: int | None, rule: Rule) -> Iterator[Problem]:
    if hours is not None and not 1 <= hours <= LONGEST_HOURS:
        text = say("Choose from 1 to {most} hours.", most=LONGEST_HOURS)
        yield Problem(field="hours", code="hours_invalid", text=text)
    for name in ("hourly", "daily", "weekly"):
        if not 0 <= getattr(rule, name) <= MOST_KEPT:
            text = say("Choose from 0 to {most}.", most=MOST_KEPT)
            yield Problem(field=name, code="number_invalid", text=text)


def _losses(going: tuple[SnapshotRow, ...]) -> Iterator[Problem]:
    if not going:
        return
    names = [f"{row.taken_at:%Y-%m-%d %H:%M}" for row in going[:_NAMED]]
    text = say_count(
        len(going),
        "This deletes {count} snapshot now: {names}.",
        "This deletes {count} snapshots now: {names}.",
        names=", ".join([*names, *(["…"] if len(going) > _NAMED else [])]),
    )
    yield Problem(field="hourly", code="snapshots_go", text=text, can_accept=True)

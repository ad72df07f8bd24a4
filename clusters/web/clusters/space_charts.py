"""The usage bar and the size history of a cluster's database."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from django.utils import timezone
from django.utils.translation import gettext as _

from clusters.core.health.space import DAY, MONTH, Resolution, SpaceUsage
from clusters.queries import DatabaseSpace, SizeSample
from clusters.web.clusters.charts import Chart, Line, Unit, quota_limit

_Point = tuple[int, int | None, int | None]


@dataclass(frozen=True, kw_only=True, slots=True)
class UsageBar:
    """The share of the quota that the database takes, as CSS widths."""

    size: str
    in_use: str


def build_usage_bar(space: DatabaseSpace | SpaceUsage) -> UsageBar | None:
    """Return the bar, or None if there is no quota or the size is unknown."""
    if not space.quota or space.size is None or space.in_use is None:
        return None
    size, in_use = (
        f"{min(part / space.quota, 1):.1%}" for part in (space.size, space.in_use)
    )
    return UsageBar(size=size, in_use=in_use)


def build_charts(space: DatabaseSpace) -> tuple[Chart, ...]:
    """Return the day and month charts, each once it has two samples."""
    periods = (
        ("day", _("Last 24 hours"), DAY, space.day),
        ("month", _("Last 30 days"), MONTH, space.month),
    )
    return tuple(
        _chart(key, title, resolution, samples, space)
        for key, title, resolution, samples in periods
        if len(samples) > 1
    )


def _chart(
    key: str,
    title: str,
    resolution: Resolution,
    samples: Sequence[SizeSample],
    space: DatabaseSpace,
) -> Chart:
    now = timezone.now()
    samples = [sample for sample in samples if sample.at < now] or samples
    if space.size is not None and space.in_use is not None:
        # The current size makes freed space show at once.
        samples = [*samples, SizeSample(now, space.size, space.in_use)]
    times, sizes, in_use = zip(*_with_gaps(samples, resolution), strict=True)
    return Chart(
        key=key,
        group=key,
        title=title,
        unit=Unit.BYTES,
        start=now.timestamp() - resolution.kept,
        end=now.timestamp(),
        times=times,
        lines=(
            Line(name=_("On disk"), style="line-2", values=sizes, latest=space.size),
            Line(name=_("In use"), style="line-1", values=in_use, latest=space.in_use),
        ),
        limits=[quota_limit(space.quota)] if space.quota else [],
    )


def _with_gaps(
    samples: Sequence[SizeSample], resolution: Resolution
) -> Iterator[_Point]:
    """Yield time, size and size in use, with an empty point for each gap."""
    previous = None
    for sample in samples:
        at = int(sample.at.timestamp())
        if previous is not None and at - previous >= 2 * resolution.every:
            yield previous + resolution.every, None, None
        yield at, sample.size, sample.in_use
        previous = at

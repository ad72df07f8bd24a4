"""SVG chart data for the growth of a cluster's database."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from django.utils import timezone
from django.utils.functional import Promise
from django.utils.translation import gettext_lazy as _

from clusters.core.health.space import DAY, MONTH, Resolution
from clusters.queries import DatabaseSpace, SizeSample

WIDTH, HEIGHT = 300, 80
# Headroom above the highest point; near the quota, the quota is the top instead.
_HEADROOM = 1.15
_QUOTA_THRESHOLD = 0.4
# The line breaks where this many samples are missing.
_GAP = 3


@dataclass(frozen=True, kw_only=True, slots=True)
class Chart:
    """One chart; `size` is an area, `in_use` a line, both as SVG paths.

    `top` is the number of bytes at its upper edge, which is the quota if `is_quota`.
    """

    title: str | Promise
    begins: str | Promise
    size: str
    in_use: str
    top: int
    is_quota: bool
    least: int
    most: int


@dataclass(frozen=True, kw_only=True, slots=True)
class UsageBar:
    """The share of the quota that the database takes, as CSS widths."""

    size: str
    in_use: str


def build_usage_bar(space: DatabaseSpace) -> UsageBar | None:
    """Return the bar, or None if there is no quota or the size is unknown."""
    if not space.quota or space.size is None or space.in_use is None:
        return None
    size, in_use = (
        f"{min(part / space.quota, 1):.1%}" for part in (space.size, space.in_use)
    )
    return UsageBar(size=size, in_use=in_use)


def build_charts(space: DatabaseSpace) -> tuple[Chart, ...]:
    """Return the day and month charts, each once it has two samples."""
    now = timezone.now()
    periods = (
        (_("Last 24 hours"), _("24 h ago"), DAY, space.day),
        (_("Last 30 days"), _("30 d ago"), MONTH, space.month),
    )
    return tuple(
        _chart(
            title, begins, _with_current(now, space, samples), resolution, space.quota
        )
        for title, begins, resolution, samples in periods
        if len(samples) > 1
    )


def _with_current(
    now: datetime, space: DatabaseSpace, samples: Sequence[SizeSample]
) -> Sequence[SizeSample]:
    """Append the current size, so that freed space shows at once."""
    if space.size is None or space.in_use is None:
        return samples
    return (*samples, SizeSample(now, space.size, space.in_use))


def _chart(
    title: str | Promise,
    begins: str | Promise,
    samples: Sequence[SizeSample],
    resolution: Resolution,
    quota: int | None,
) -> Chart:
    sizes = [sample.size for sample in samples]
    largest = max(sizes)
    is_quota = quota is not None and quota * _QUOTA_THRESHOLD <= largest <= quota
    top = quota if quota and is_quota else int(largest * _HEADROOM) or 1
    start = timezone.now() - timedelta(seconds=resolution.kept)
    runs = list(_split_at_gaps(samples, timedelta(seconds=_GAP * resolution.every)))

    def x(sample: SizeSample) -> float:
        share = (sample.at - start).total_seconds() / resolution.kept
        return round(min(max(share, 0), 1) * WIDTH, 1)

    def path(run: Sequence[SizeSample], what: str) -> str:
        points = ((x(s), round(HEIGHT * (1 - getattr(s, what) / top), 1)) for s in run)
        return "M" + " L".join(f"{across} {down}" for across, down in points)

    areas = (f"{path(r, 'size')} V{HEIGHT} H{x(r[0])} Z" for r in runs)
    return Chart(
        title=title,
        begins=begins,
        size=" ".join(areas),
        in_use=" ".join(path(run, "in_use") for run in runs),
        top=top,
        is_quota=is_quota,
        least=min(sizes),
        most=largest,
    )


def _split_at_gaps(
    samples: Sequence[SizeSample], gap: timedelta
) -> Iterator[Sequence[SizeSample]]:
    """Yield runs of consecutive samples."""
    begins = 0
    for number in range(1, len(samples)):
        if samples[number].at - samples[number - 1].at > gap:
            yield samples[begins:number]
            begins = number
    yield samples[begins:]

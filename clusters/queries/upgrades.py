"""The way from one release to another, in the reader's language."""

from dataclasses import dataclass

from clusters.core.releases import Version
from clusters.core.upgrades import find_path_to_newest, find_upgrade_path
from clusters.queries.cluster_rows import AdvisoryView, release_advisories
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class ReleaseStepView:
    """One release on the way."""

    version: str
    reason: str
    back: str
    marks: tuple[AdvisoryView, ...] = ()


def release_path(now: str, goal: str) -> tuple[ReleaseStepView, ...]:
    """To the goal; to the newest release where that is further on."""
    at, then = Version.parse(now), Version.parse(goal)
    if at is None or then is None:
        return ()
    stretches = find_path_to_newest(at) if then > at else find_upgrade_path(at, then)
    if str(then) not in {stretch.version for stretch in stretches}:
        stretches = find_upgrade_path(at, then)
    return tuple(
        ReleaseStepView(
            version=stretch.version,
            reason=translate(stretch.reason),
            back=translate(stretch.back),
            marks=release_advisories(stretch.version),
        )
        for stretch in stretches
    )

"""The upgrade or downgrade path between two releases, for display."""

from collections.abc import Sequence
from dataclasses import dataclass

from clusters.core.etcd.releases import Version
from clusters.core.reconfiguration.upgrades import (
    find_path_to_newest,
    find_upgrade_path,
    without_missing_patch,
)
from clusters.core.request import HostCandidate
from clusters.queries.cluster_rows import AdvisoryView, release_advisories
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class ReleaseStepView:
    """One release on the path, why it is needed and how to go back from it."""

    version: str
    reason: str
    back: str
    marks: tuple[AdvisoryView, ...] = ()


def release_path(
    current: str, goal: str, hosts: Sequence[HostCandidate] = ()
) -> tuple[ReleaseStepView, ...]:
    """Return the path to `goal`, continued to the newest release for an upgrade.

    It has no optional first patch that one of `hosts` cannot get.
    """
    start, end = Version.parse(current), Version.parse(goal)
    if start is None or end is None:
        return ()
    steps = find_path_to_newest(start) if end > start else find_upgrade_path(start, end)
    if str(end) not in {step.version for step in steps}:
        steps = find_upgrade_path(start, end)
    kept = [step.version for step in steps]
    if end > start:
        kept = [goal, *without_missing_patch(start, kept, hosts)]
    return tuple(
        ReleaseStepView(
            version=step.version,
            reason=translate(step.reason),
            back=translate(step.back),
            marks=release_advisories(step.version),
        )
        for step in steps
        if step.version in kept
    )

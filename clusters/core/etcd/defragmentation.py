"""The releases in which defragmentation can corrupt a member's data."""

from collections.abc import Iterable

from clusters.core.etcd.releases import DEFRAGMENTATION_FIXES, Version, get_advisories
from clusters.core.text import NOTHING, Text, say

# Defragmenting writes a copy of the pages in use; the margin is for the WAL meanwhile.
DISK_FACTOR = 1.1


def missing_fix(version: Version) -> Version | None:
    """Return the release that fixes the race with a snapshot, if this one has it."""
    fixes = (
        one for one in DEFRAGMENTATION_FIXES if one.major_minor == version.major_minor
    )
    return next((fixed for fixed in fixes if version < fixed), None)


def describe_risk(versions: Iterable[str], members: int) -> Text:
    """Return a warning, or NOTHING. A single member receives no snapshots."""
    parsed = (Version.parse(text.partition("-")[0]) for text in versions)
    for version in sorted(filter(None, parsed)):
        codes = {advisory.code for advisory in get_advisories(version)}
        fixed = missing_fix(version)
        if fixed and (members > 1 or "defrag_crash_inconsistency" in codes):
            return say(
                "In rare cases, defragmentation corrupts a member of etcd {version}. "
                "Upgrade first, to {fixed} or newer, or take a snapshot.",
                version=str(version),
                fixed=str(fixed),
            )
    return NOTHING

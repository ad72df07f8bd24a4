"""Known etcd releases and their advisories.

Sources: etcd's CHANGELOG files, its blog (security releases of 2026-10-22 and
2026-11-17, end of 3.4 on 2026-06-01),
https://etcd.io/docs/v3.6/op-guide/versioning/.
"""

import re
import unicodedata
from dataclasses import dataclass, replace
from typing import Self

from clusters.core.text import Text, say

# Leading zeros, as in 3.6.017, are invalid.
_VERSION = re.compile(
    r"[vV]?(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,2})\.(0|[1-9]\d{0,3})", re.ASCII
)


@dataclass(frozen=True, order=True, slots=True)
class Version:
    """An etcd version, ordered numerically."""

    major: int
    minor: int
    patch: int

    def __str__(self) -> str:
        return f"{self.major}.{self.minor}.{self.patch}"

    @property
    def major_minor(self) -> tuple[int, int]:
        return self.major, self.minor

    @property
    def next_patch(self) -> Self:
        return replace(self, patch=self.patch + 1)

    @classmethod
    def parse(cls, text: str) -> Self | None:
        """Parse `3.6.17` or `v3.6.17`, also in full-width characters; None if
        invalid.
        """
        found = _VERSION.fullmatch(unicodedata.normalize("NFKC", text).strip())
        return cls(*map(int, found.groups())) if found else None


@dataclass(frozen=True, kw_only=True, slots=True)
class MinorRelease:
    """A minor version of etcd with its newest patch and support status."""

    newest: Version
    security_floor: Version | None
    floor_source: str = ""
    end_of_life: str = ""


@dataclass(frozen=True, kw_only=True, slots=True)
class Advisory:
    """A warning that applies to a range of releases."""

    code: str
    first: Version
    last: Version
    text: Text
    source: str
    must_accept: bool = False

    def covers(self, version: Version) -> bool:
        return self.first <= version <= self.last


_CHANGELOG = "https://github.com/etcd-io/etcd/blob/main/CHANGELOG/CHANGELOG-{}.{}.md"
_OCTOBER = "https://etcd.io/blog/2026/oct-22-patch-release/"
_NOVEMBER = "https://etcd.io/blog/2026/nov-17-patch-release/"

MINOR_RELEASES: dict[tuple[int, int], MinorRelease] = {
    (3, 4): MinorRelease(
        newest=Version(3, 4, 45), security_floor=None, end_of_life="2026-06-01"
    ),
    (3, 5): MinorRelease(
        newest=Version(3, 5, 36),
        security_floor=Version(3, 5, 35),
        floor_source=_OCTOBER,
    ),
    (3, 6): MinorRelease(
        newest=Version(3, 6, 17),
        security_floor=Version(3, 6, 17),
        floor_source=_NOVEMBER,
    ),
    (3, 7): MinorRelease(
        newest=Version(3, 7, 4), security_floor=Version(3, 7, 4), floor_source=_NOVEMBER
    ),
}

# The first releases that cannot corrupt a member that receives a snapshot from the
# leader while it is being defragmented.
DEFRAGMENTATION_FIXES = (Version(3, 4, 38), Version(3, 5, 23), Version(3, 6, 5))

NEWEST = max(minor_release.newest for minor_release in MINOR_RELEASES.values())

ADVISORIES: tuple[Advisory, ...] = (
    Advisory(
        code="release_corrupting",
        first=Version(3, 5, 0),
        last=Version(3, 5, 2),
        text=say(
            "etcd 3.5.0 to 3.5.2 can corrupt data if a member is killed under load. "
            "Use it only for testing."
        ),
        source="https://github.com/etcd-io/etcd/issues/13766",
        must_accept=True,
    ),
    Advisory(
        code="srv_trailing_dot",
        first=Version(3, 5, 3),
        last=Version(3, 5, 3),
        text=say(
            "etcd 3.5.3 breaks clients that use DNS SRV (trailing dot). Use 3.5.4 or "
            "newer."
        ),
        source=_CHANGELOG.format(3, 5),
    ),
    Advisory(
        code="defrag_crash_inconsistency",
        first=Version(3, 5, 0),
        last=Version(3, 5, 5),
        text=say(
            "A crash during defragmentation can leave members with different data "
            "(fixed in 3.5.6)."
        ),
        source=_CHANGELOG.format(3, 5),
    ),
    Advisory(
        code="learner_promotion_lost",
        first=Version(3, 5, 1),
        last=Version(3, 5, 19),
        text=say(
            "The promotion of a learner can be lost after a restart (fixed in 3.5.20)."
        ),
        source="https://github.com/etcd-io/etcd/issues/19557",
    ),
    *(
        Advisory(
            code="defrag_snapshot_corruption",
            first=replace(fixed, patch=0),
            last=replace(fixed, patch=fixed.patch - 1),
            text=say(
                "A member that receives a snapshot from the leader during "
                "defragmentation can corrupt its data (fixed in {version}).",
                version=str(fixed),
            ),
            source=_CHANGELOG.format(*fixed.major_minor),
        )
        for fixed in DEFRAGMENTATION_FIXES
    ),
)
DATA_LOSS_ADVISORIES = frozenset(
    {
        "release_corrupting",
        "defrag_crash_inconsistency",
        "learner_promotion_lost",
        "defrag_snapshot_corruption",
    }
)


def known_version(text: str) -> Version | None:
    """Parse a version, returning None unless its minor version is known.

    Patches newer than this panel are accepted: they behave like their minor version and
    often contain security fixes.
    """
    version = Version.parse(text)
    return version if version and version.major_minor in MINOR_RELEASES else None


def newest_known(version: Version) -> Version | None:
    """Return the newest known patch of the minor version if `version` is newer."""
    minor_release = MINOR_RELEASES.get(version.major_minor)
    return (
        minor_release.newest
        if minor_release and minor_release.newest < version
        else None
    )


def get_advisories(version: Version) -> tuple[Advisory, ...]:
    """Return the advisories that apply to a release."""
    return tuple(a for a in ADVISORIES if a.covers(version)) + _support_advisories(
        version
    )


def get_data_loss_bugs(version: Version) -> list[Advisory]:
    """Return what the check-up reports, and what a default release must not have."""
    return [a for a in get_advisories(version) if a.code in DATA_LOSS_ADVISORIES]


def has_data_loss_bugs(version: Version) -> bool:
    return bool(get_data_loss_bugs(version))


def _support_advisories(version: Version) -> tuple[Advisory, ...]:
    minor_release = MINOR_RELEASES.get(version.major_minor)
    if minor_release is None:
        return ()
    if minor_release.end_of_life:
        return (
            Advisory(
                code="release_end_of_life",
                first=version,
                last=version,
                text=say(
                    "etcd {line} has received no fixes since {day}. Use a newer "
                    "minor version.",
                    line=f"{version.major}.{version.minor}",
                    day=minor_release.end_of_life,
                ),
                source="https://etcd.io/blog/2026/june-patch-release/",
            ),
        )
    if minor_release.security_floor and version < minor_release.security_floor:
        return (
            Advisory(
                code="release_below_security_floor",
                first=version,
                last=version,
                text=say(
                    "etcd {version} lacks security fixes. Use {floor} or newer.",
                    version=str(version),
                    floor=str(minor_release.security_floor),
                ),
                source=minor_release.floor_source,
            ),
        )
    return ()


def needs_login_for_status(version: Version) -> bool:
    """Return whether authentication also guards Status and MemberList."""
    return version >= (Version(3, 5, 28) if version.minor > 4 else Version(3, 4, 42))  # noqa: PLR2004


def is_newer_line(version: str, other: str) -> bool:
    """Return whether `version` has a higher minor version; False if one is invalid."""
    first, second = Version.parse(version), Version.parse(other)
    return bool(first and second and first.major_minor > second.major_minor)

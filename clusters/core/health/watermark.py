"""Tracking of a cluster's highest observed revision, to detect resets.

etcd's revision only rises. If it falls, the data was reset or restored, even if the
names, the token and therefore all IDs are unchanged.
"""

from dataclasses import asdict, dataclass, replace
from typing import Self

from clusters.core.health.facts import ClusterHealthFacts


@dataclass(frozen=True, kw_only=True, slots=True)
class RevisionWatermark:
    """The highest revision observed and any lower one that followed, with times.

    A drop stays recorded until a user accepts it, because the new data may soon pass
    the old revision. Accepting it resets `revision` to 0.
    """

    revision: int = 0
    seen_at: str = ""
    fell_to: int = 0
    fell_at: str = ""

    @classmethod
    def from_facts(cls, facts: ClusterHealthFacts) -> Self:
        """Load the watermark from a cluster's stored facts."""
        return cls(**facts.get("reached", {}))

    def as_facts(self) -> ClusterHealthFacts:
        return {"reached": asdict(self)}

    @property
    def went_back(self) -> bool:
        """Return whether the revision dropped and no user has accepted that yet."""
        return self.fell_to > 0 and self.revision > 0

    def advance(self, revision: int, now: str) -> Self:
        """Return the watermark updated with a reported revision; 0 means none."""
        if self.went_back or not revision:
            return self
        if revision < self.revision:
            return replace(self, fell_to=revision, fell_at=now)
        return type(self)(revision=revision, seen_at=now)

    def accepted(self) -> Self:
        """Return the watermark reset, so that the next health check starts afresh."""
        return replace(self, revision=0)

    def merge(self, latest: Self, before: Self) -> Self:
        """Merge with `latest`, which another worker stored after `before` was read.

        Only a user's acceptance lowers the revision.
        """
        if latest.revision < before.revision or latest.went_back:
            return latest
        return self if self.went_back or self.revision >= latest.revision else latest

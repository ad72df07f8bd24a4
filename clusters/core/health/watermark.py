"""Tracking of a cluster's highest observed revision, to detect resets.

etcd's revision only rises. If it falls, the data was reset or restored, even if the
names, the token and therefore all IDs are unchanged. A restore can hide that, as with
`--bump-revision`, but it also begins a new Raft log, so the Raft index falls.
"""

from collections.abc import Iterable
from dataclasses import asdict, dataclass, replace
from typing import Self

from clusters.core.etcd.ids import as_hex
from clusters.core.health.facts import ClusterHealthFacts
from clusters.core.observed import MemberReport


@dataclass(frozen=True, kw_only=True, slots=True)
class RevisionWatermark:
    """The highest revision observed and any lower one that followed, with times.

    A drop stays recorded until a user accepts it, because the new data may soon pass
    the old revision. Accepting it resets `revision` to 0.

    `index` is the highest Raft index of the cluster ID `etcd_id`, and `low_index` a
    much lower one from the last check.
    """

    revision: int = 0
    seen_at: str = ""
    fell_to: int = 0
    fell_at: str = ""
    etcd_id: str = ""
    index: int = 0
    low_index: int = 0
    has_new_log: bool = False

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

    def advance(
        self, revision: int, now: str, reports: Iterable[MemberReport] = ()
    ) -> Self:
        """Return the watermark updated with a reported revision; 0 means none."""
        if self.went_back or not revision:
            return self.with_bump(revision)
        if revision < self.revision:
            return replace(self, fell_to=revision, fell_at=now)
        serving = ((r.raft_index, as_hex(r.cluster_id)) for r in reports if r.serves)
        index, etcd_id = max(serving, default=(0, self.etcd_id))
        highest = max(
            index, self.index if self.revision and etcd_id == self.etcd_id else 0
        )
        # A member that lags or replays its log can report a low index, but only until
        # it has served a read.
        low = index if 2 * index < highest else 0
        if low and self.low_index:
            fallen = replace(self, fell_to=revision, fell_at=now, has_new_log=True)
            return fallen.with_bump(revision)
        return type(self)(
            revision=revision,
            seen_at=now,
            etcd_id=etcd_id,
            index=highest,
            low_index=low,
        )

    def with_bump(self, revision: int) -> Self:
        """Follow the revisions of a new log, which the next restore must exceed."""
        is_higher = self.has_new_log and revision > self.revision
        return replace(self, revision=revision) if is_higher else self

    def accepted(self) -> Self:
        """Return the watermark reset, so that the next health check starts afresh."""
        return replace(self, revision=0)

    def merge(self, latest: Self, before: Self) -> Self:
        """Merge with `latest`, which another worker stored after `before` was read.

        Only a user's acceptance lowers the revision.
        """
        if latest.revision < before.revision:
            return latest
        if latest.went_back:
            return latest.with_bump(self.revision)
        return self if self.went_back or self.revision >= latest.revision else latest

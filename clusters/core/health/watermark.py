"""Tracking of a cluster's highest observed revision, to detect resets.

etcd's revision only rises. If it falls, the data was reset or restored, even if the
names, the token and therefore all IDs are unchanged. A restore can hide that, as with
`--bump-revision`, but it also begins a new Raft log, so the Raft index falls, or is too
low for the rise of the revision: each revision needs an entry in the log.
"""

from collections.abc import Collection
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
    later one that is too low. After that or a drop, revisions go to `later_revision`,
    and `revision` and `seen_at` still describe the old data. `fell_to` is the revision
    at which a reset was detected; with a new Raft log, it can exceed `revision`.

    A user has accepted the resets up to `accepted_order`, a `Manifest.order`.
    """

    revision: int = 0
    seen_at: str = ""
    fell_to: int = 0
    fell_at: str = ""
    etcd_id: str = ""
    index: int = 0
    low_index: int = 0
    later_revision: int = 0
    has_new_raft_log: bool = False
    accepted_order: float = 0

    @classmethod
    def from_facts(cls, facts: ClusterHealthFacts) -> Self:
        """Load the watermark from a cluster's stored facts."""
        return cls(**facts.get("reached", {}))

    def as_facts(self) -> ClusterHealthFacts:
        return {"reached": asdict(self)}

    @property
    def went_back(self) -> bool:
        """Return whether a reset was detected and no user has accepted it yet."""
        return self.fell_to > 0 and self.revision > 0

    @property
    def highest_revision(self) -> int:
        """Return the revision that a restore must exceed, whichever data had it."""
        return max(self.revision, self.later_revision)

    def advance(
        self, revision: int, now: str, reports: Collection[MemberReport] = ()
    ) -> Self:
        """Return the watermark updated with a reported revision; 0 means none."""
        if self.went_back or not revision:
            return self.with_later_revision(revision)
        if revision < self.revision:
            return replace(self, fell_to=revision, fell_at=now)
        if low := self.find_low_index(reports, self.later_revision or revision):
            mark = replace(self, low_index=self.low_index or low)
            if self.low_index:
                mark = replace(
                    mark, fell_to=revision, fell_at=now, has_new_raft_log=True
                )
            return mark.with_later_revision(revision)
        index, etcd_id = self._find_index(reports)
        return type(self)(
            revision=revision,
            seen_at=now,
            etcd_id=etcd_id,
            index=max(index, self._get_known_index(etcd_id)),
            accepted_order=self.accepted_order,
        )

    def find_low_index(self, reports: Collection[MemberReport], revision: int) -> int:
        """Return the serving members' Raft index if it suggests a new log, or else 0.

        Confirm it with a second probe: a member that lags or replays its log can report
        a low index, but only until it has served a read. Give the first probe's
        `revision` both times, because a probe reads the index before the revision.
        """
        index, etcd_id = self._find_index(reports)
        known = self._get_known_index(etcd_id)
        has_fallen, has_jumped = 2 * index < known, 2 * index < revision - self.revision
        return index if known and (has_fallen or has_jumped) else 0

    def _find_index(self, reports: Collection[MemberReport]) -> tuple[int, str]:
        serving = ((r.raft_index, as_hex(r.cluster_id)) for r in reports if r.serves)
        return max(serving, default=(0, self.etcd_id))

    def _get_known_index(self, etcd_id: str) -> int:
        return self.index if self.revision and etcd_id == self.etcd_id else 0

    def with_later_revision(self, revision: int) -> Self:
        """Record the highest revision of the data that follows a reset, if any."""
        if self.low_index:
            is_higher = revision > self.later_revision
        else:
            is_higher = self.went_back and revision > self.highest_revision
        return replace(self, later_revision=revision) if is_higher else self

    def accepted(self, order: float = 0) -> Self:
        """Return the watermark reset, so that the next health check starts afresh."""
        return replace(self, revision=0, accepted_order=order)

    def merge(self, latest: Self, before: Self) -> Self:
        """Merge with `latest`, which another worker stored after `before` was read.

        Only a user's acceptance lowers the revision.
        """
        if latest.revision < before.revision:
            return latest
        if latest.went_back:
            return latest.with_later_revision(self.highest_revision)
        return self if self.went_back or self.revision >= latest.revision else latest

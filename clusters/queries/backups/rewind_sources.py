"""Choose the revision and the source of a point-in-time snapshot.

Times are Unix timestamps.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from clusters.core.backups.manifest import Manifest
from clusters.core.backups.restore_window import RestoreWindow
from clusters.core.backups.revisions import MARGIN
from clusters.core.backups.rewind import describe_compacted
from clusters.core.errors import SpecError, field_error
from clusters.core.health.revision_times import MAX_UNCERTAINTY, RevisionTimes
from clusters.core.keyspace.errors import FUTURE_REVISION, REVISION_COMPACTED
from clusters.core.text import Text, say
from clusters.queries.past_times import format_time

_NO_WINDOW = RestoreWindow((), ())


@dataclass(frozen=True, kw_only=True, slots=True)
class RewindPoint:
    """A revision, and the snapshot that has it; without a `source`, the cluster does.

    `at` is the time of its data, as far as it is known. Writes in the last
    `uncertain_seconds` before a requested time may have later revisions. If it
    `is_replaced`, the cluster has been restored or reset since.
    """

    etcd_id: str
    revision: int
    at: float
    source: Manifest | None
    is_replaced: bool
    timing: Text
    uncertain_seconds: int = 0

    def as_request(self) -> dict[str, Any]:
        """Return what the step that writes the snapshot needs."""
        return {
            "snapshot": self.source.key if self.source else "",
            "cluster_id": self.etcd_id,
            "revision": self.revision,
            "data_time": self.at,
            "uncertain_seconds": self.uncertain_seconds,
        }


class RewindSources:
    """A cluster's sightings, and the snapshots taken from it, best first."""

    def __init__(
        self,
        times: RevisionTimes,
        snapshots: Sequence[Manifest],
        etcd_id: str,
        now: float,
        window: RestoreWindow = _NO_WINDOW,
    ) -> None:
        self._times, self._now, self._window = times, now, window
        self._current = (etcd_id, times.find_lineage(etcd_id, now))
        self._by_lineage: dict[tuple[str, float], list[Manifest]] = {self._current: []}
        for manifest in snapshots:
            own_id = manifest.cluster_id
            start = times.place_snapshot(own_id, _taken_at(manifest), manifest.revision)
            self._by_lineage.setdefault((own_id, start), []).append(manifest)

    def is_replaced(self, source: Manifest) -> bool:
        return all(source.key != own.key for own in self._by_lineage[self._current])

    def find_time(self, at: float) -> RewindPoint:
        """Return the last revision known to exist then; raise SpecError without one."""
        seen, following = self._times.around(at)
        if seen is None:
            recorded = (one.since for one in self._window.ranges if one.since > at)
            starts = (*recorded, *([following.since] if following else ()))
            ends = (one.until for one in self._window.ranges[-1:])
            raise _before_window_error(min(starts, default=0), max(ends, default=0))
        missing = max(math.ceil(at - seen.until), 0)
        if missing > MAX_UNCERTAINTY:
            text = say(
                "No health check saw the cluster between {start} and {end} UTC. Choose "
                "revision {revision}, which it had before, or a later time.",
                start=format_time(seen.until),
                end=format_time(following.since + 1 if following else self._now),
                revision=seen.revision,
            )
            raise field_error("at", "time_in_gap", text)
        lineage = (seen.etcd_id, seen.lineage)
        source = self._find_snapshot(lineage, seen.revision)
        if not (source or self._may_be_live(lineage, seen.revision)):
            raise self._compacted_error("at", lineage, seen.revision)
        return RewindPoint(
            etcd_id=seen.etcd_id,
            revision=seen.revision,
            at=min(at, seen.until),
            source=source,
            is_replaced=lineage != self._current,
            timing=describe_time(at, seen.revision, missing),
            uncertain_seconds=missing,
        )

    def find_revision(self, revision: int) -> RewindPoint:
        """Prefer the current lineage: a restore may have repeated the number."""
        _, reached_at = self._times.written_between(self._current[1], revision)
        first = self._times.first_revision(self._current[1])
        is_current = reached_at and first <= revision
        # A restore that raised the revision has compacted all lower ones.
        may_be_live = reached_at and first - revision < MARGIN
        for lineage in [self._current] if is_current else self._by_lineage:
            source = self._find_snapshot(lineage, revision)
            if source or (may_be_live and self._may_be_live(lineage, revision)):
                after, before = self._times.written_between(lineage[1], revision)
                before = before or self._now
                if source and revision <= source.revision:
                    before = min(before, _taken_at(source))
                return RewindPoint(
                    etcd_id=lineage[0],
                    revision=revision,
                    at=before,
                    source=source,
                    is_replaced=lineage != self._current,
                    timing=describe_revision(revision, after, before),
                )
        if reached_at:
            raise self._compacted_error("revision", self._current, revision)
        text = say(
            "Neither a health check nor a snapshot has seen revision {revision} yet.",
            revision=revision,
        )
        raise field_error("revision", FUTURE_REVISION, text)

    def _find_snapshot(
        self, lineage: tuple[str, float], revision: int
    ) -> Manifest | None:
        own = self._by_lineage.get(lineage, ())
        bases = {b.key for r in self._window.runs if (b := r.find_base(revision))}
        having = (m for m in own if m.history_start <= revision <= m.revision)
        return next((m for m in own if m.key in bases), next(having, None))

    def _may_be_live(self, lineage: tuple[str, float], revision: int) -> bool:
        """Return whether the cluster has the revision, unless it was just compacted."""
        return lineage == self._current and all(
            manifest.history_start <= revision for manifest in self._by_lineage[lineage]
        )

    def _compacted_error(
        self, field: str, lineage: tuple[str, float], revision: int
    ) -> SpecError:
        own = self._by_lineage.get(lineage, ())
        spans = [(m.history_start, m.revision) for m in own]
        spans += [(one.first, one.last) for one in self._window.ranges]
        earlier = max((last for _, last in spans if last < revision), default=0)
        later = (first for first, _ in spans if first > revision)
        text = describe_compacted(revision, earlier, min(later, default=0))
        return field_error(field, REVISION_COMPACTED, text)


def _taken_at(manifest: Manifest) -> float:
    """Return the end of the second in which it was taken."""
    return datetime.fromisoformat(manifest.taken_at).timestamp() + 1


def _before_window_error(first: float, last: float) -> SpecError:
    text = say("No health check has seen the cluster's revision yet. Give a revision.")
    if last:
        text = say(
            "The change log ends at {when} UTC. Choose that, or `latest`.",
            when=format_time(last),
        )
    if first:
        text = say(
            "The times of revisions are known from {when} UTC on. Choose a later time, "
            "a revision or an earlier snapshot.",
            when=format_time(first + 1),
        )
    return field_error("at", "time_before_window", text)


def describe_time(at: float, revision: int, uncertain_seconds: int) -> Text:
    if not uncertain_seconds:
        return say(
            "At {when} UTC, the cluster had exactly revision {revision}.",
            when=format_time(at),
            revision=revision,
        )
    return say(
        "Revision {revision} is the last one known to exist at {when} UTC. Writes in "
        "the {seconds} s before that time may be missing; later ones are never "
        "included.",
        revision=revision,
        when=format_time(at),
        seconds=uncertain_seconds,
    )


def describe_revision(revision: int, after: float | None, before: float) -> Text:
    if after is None:
        return say(
            "Revision {revision} was written before {end} UTC.",
            revision=revision,
            end=format_time(math.ceil(before)),
        )
    return say(
        "Revision {revision} was written between {start} and {end} UTC.",
        revision=revision,
        start=format_time(after),
        end=format_time(math.ceil(before)),
    )

"""The names in a change log, which make it usable without the panel's database.

A log has consecutive revisions of one cluster, in immutable segment files. Another log
begins whenever the recorder cannot continue. All times are Unix timestamps.
"""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from enum import StrEnum
from typing import Self

from clusters.core.text import Text, say

# Within a cluster's snapshot folder, also at a destination.
SEGMENT_FOLDER = "changes"
DEFAULT_WINDOW_HOURS = 24
# How long the log stays whole after a change of the schedule that keeps less of it
GRACE_SECONDS = 24 * 3600
# etcd rereads a watch's backlog under a lock, which delays the cluster's clients.
MAX_BACKLOG = 5000
# The segments of one such period are merged into one file.
PERIOD_SECONDS = 600
# A segment is written this often, and by default uploaded at once.
DEFAULT_UPLOAD_SECONDS = 4
# The resolution at which puts and deletes are counted.
BUCKET_SECONDS = 10
# A later change with a time that is this much earlier means that the clock went back.
CLOCK_STEP_SECONDS = 2.0
MISMATCH_SUFFIX = ".mismatch"
LOG_DAMAGED, LOG_DOWNLOADING = "change_log_damaged", "change_log_downloading"

_NAME = re.compile(
    r"(\d{13}\.[0-9a-f]{1,16}\.[a-z]{1,20})_(\d{1,18})_(\d{1,18})"
    r"_(\d{13})_(\d{13})_(\d{13})\.(zst|mismatch)",
    re.ASCII,
)


class GapReason(StrEnum):
    """Why a time cannot be restored from the change log."""

    ENABLED = "enabled"
    RESTORED = "restored"
    RESET = "reset"
    COMPACTED = "compacted"
    BACKLOG = "backlog"
    DAMAGED = "damaged"
    UNTIMED = "untimed"
    CLOCK = "clock"


# A user caused these, so they raise no alert.
EXPECTED_GAPS = (GapReason.ENABLED, GapReason.RESTORED)
GAP_CAUSES = {
    GapReason.ENABLED: say("Continuous backup was off."),
    GapReason.RESTORED: say("The cluster was restored, or replaced by another one."),
    GapReason.RESET: say("The cluster's data was replaced outside the panel."),
    GapReason.COMPACTED: say("etcd compacted the changes before they were recorded."),
    GapReason.BACKLOG: say("Too many changes were missed to read them from a watch."),
    GapReason.DAMAGED: say(
        "Files of the change log are missing or damaged, or differ from a snapshot."
    ),
    GapReason.UNTIMED: say(
        "The changes were recorded afterwards, so their times are unknown."
    ),
    GapReason.CLOCK: say("The panel's clock was changed."),
}


def count_daily_uploads(upload_seconds: int) -> int:
    """Return the uploads to one destination, for a cluster that is never idle."""
    day = 24 * 3600
    return day // upload_seconds + day // PERIOD_SECONDS


def describe_lost_end(last: int, lost_to: int) -> Text:
    return say(
        "The change log had reached revision {lost_to}, but files after revision "
        "{last} are missing or damaged.",
        last=last,
        lost_to=lost_to,
    )


def name_log(at: float, etcd_id: str, reason: GapReason, previous: str = "") -> str:
    """Return a name that sorts after the previous one, even if the clock went back."""
    start = max(round(at * 1000), int(previous.partition(".")[0] or 0) + 1)
    return f"{start:013}.{etcd_id}.{reason}"


def get_log(tag: str) -> str:
    """Return the log that a manifest's `change_log` names."""
    return tag.partition("/")[0]


def get_start(log: str) -> float:
    return int(log.partition(".")[0]) / 1000


def get_etcd_id(log: str) -> str:
    return log.split(".")[1]


def get_reason(log: str) -> GapReason:
    """Return why the log had to begin."""
    stored = log.rpartition(".")[2]
    return next((one for one in GapReason if one == stored), GapReason.ENABLED)


@dataclass(frozen=True, slots=True, order=True)
class Segment:
    """A file with the revisions `first` to `last`; an empty one marks a time.

    The cluster had revision `first - 1` at `since`, and `last` by `until`. The times in
    the file are exact from `timed_from` on; earlier ones are those of a catch-up. An
    empty segment with two times marks a step of the clock from `since` to `timed_from`.

    A file that `is_mismatch` has no changes. It records that replaying these revisions
    did not produce the next snapshot's hash. It is copied and deleted like a segment.
    """

    log: str
    first: int
    since: float
    last: int
    timed_from: float
    until: float
    is_mismatch: bool = False

    @property
    def name(self) -> str:
        times = (self.since, self.timed_from, self.until)
        stamps = "_".join(f"{round(at * 1000):013}" for at in times)
        suffix = MISMATCH_SUFFIX if self.is_mismatch else ".zst"
        return f"{self.log}_{self.first}_{self.last}_{stamps}{suffix}"

    @property
    def is_empty(self) -> bool:
        return self.last < self.first

    @property
    def is_step_back(self) -> bool:
        return self.timed_from < self.since

    def overlaps(self, other: Self) -> bool:
        """Return whether the two have a revision in common."""
        first, last = max(self.first, other.first), min(self.last, other.last)
        return self.log == other.log and first <= last

    def contains(self, other: Self) -> bool:
        """Return whether it has all of another's revisions and times, as after a merge.

        A catch-up does not contain the files in which another panel has exact times.
        """
        return (
            self != other
            and self.log == other.log
            and not (self.is_mismatch or other.is_mismatch or other.is_step_back)
            and self.first <= other.first
            and other.last <= self.last
            and self.timed_from - CLOCK_STEP_SECONDS <= other.timed_from
            and other.until <= self.until
            and (self.first < other.first or self.since <= other.since)
        )

    @classmethod
    def parse(cls, name: str) -> Self | None:
        if not (found := _NAME.fullmatch(name)):
            return None
        log, first, last, *stamps, _ = found.groups()
        since, timed_from, until = (int(stamp) / 1000 for stamp in stamps)
        is_mismatch = name.endswith(MISMATCH_SUFFIX)
        return cls(log, int(first), since, int(last), timed_from, until, is_mismatch)


def find_merged_parts(segments: Iterable[Segment]) -> set[Segment]:
    """Return the segments that one of the others, which has changes, contains.

    A merge stores its file before it deletes the parts, so any of them may be left.
    """
    parts: set[Segment] = set()
    wholes: list[Segment] = []
    for one in sorted(segments, key=lambda s: (s.log, s.first, -s.last, -s.until)):
        wholes = [s for s in wholes if s.log == one.log and s.last >= one.first - 1]
        if any(whole.contains(one) for whole in wholes):
            parts.add(one)
        elif not one.is_empty:
            wholes.append(one)
    return parts

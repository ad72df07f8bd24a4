"""Model of the data that the cluster serves now, and of what is stored of it.

It knows a snapshot's branch only by the cluster ID, which every restore changes.
"""

import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from typing import Any

from tests.sequences.key_model import Keys

# A name selects these only as the data that was restored.
_NO_BACKUPS = ("analysis", "point_in_time")
_AROUND_RESTORE = ("before_restore", "after_restore")


@dataclass
class Branch:
    """The data under one cluster ID, since a create, restore, recovery or cut-over."""

    cluster_id: int
    origin: str = ""  # the ID of the snapshot that it began with, if one had that data
    first_keys: Keys = field(default_factory=dict)
    began: float = field(default_factory=time.time)
    written: Keys = field(default_factory=dict)  # including keys that were deleted
    stored_revision: int = 0  # the highest that a snapshot has had
    checked: object = None  # what was stored at the last check of the panel's choices

    def has(self, row: Any) -> bool:
        is_own = not (row["uploaded"] or row["is_external"])
        return is_own and get_cluster_id(row) == self.cluster_id

    def find_newest(self, rows: Iterable[Any]) -> Any:
        """Return its snapshot with the highest revision, or its origin, or None."""
        rows = list(rows)
        origin = next((row for row in rows if row["id"] == self.origin), None)
        return max(filter(self.has, rows), key=_revision, default=origin)

    def name_problem(
        self, rows: list[Any], chosen: Any, read: Callable[[Any], Keys]
    ) -> str:
        """Return why the name must not select `chosen` of the cluster's rows, or ""."""
        backups = [row for row in rows if row["reason"] not in _NO_BACKUPS]
        own = list(filter(self.has, backups))
        later = [row for row in own if row["reason"] not in _AROUND_RESTORE]
        is_repeatable = any(
            row["id"] == self.origin and row["reason"] != "before_restore"
            for row in backups
        )
        if chosen is None:
            return "nothing, although it has a backup" if own or is_repeatable else ""
        what = f"the {chosen['reason']} snapshot at revision {chosen['revision']}"
        is_own = any(row["id"] == chosen["id"] for row in own)
        if later:
            newest = max(map(_revision, later))
            is_newest = is_own and chosen["revision"] >= newest
            return "" if is_newest else f"{what}, not the backup at {newest}"
        if is_own:
            return f"{what}, not the one that was restored" if is_repeatable else ""
        is_restored = read(chosen) == self.first_keys
        return "" if is_restored else f"{what}, of an abandoned branch"


def get_cluster_id(row: Any) -> int:
    return int(row["manifest"]["cluster_id"] or "0", 16)


def _revision(row: Any) -> int:
    return int(row["revision"])

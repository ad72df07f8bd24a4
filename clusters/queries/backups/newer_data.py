"""Warn that the panel holds newer data than the snapshot that a request names."""

from collections.abc import Iterator

from clusters.core.backups.choice import NEWEST, Wanted, list_newest
from clusters.core.backups.manifest import Manifest, get_snapshot_id
from clusters.core.clock import format_time
from clusters.core.errors import Problem
from clusters.core.text import say, say_count
from clusters.models import Snapshot
from clusters.models.history import load_history

NEWER_DATA = "newer_data"


def newer_data_warnings(row: Snapshot) -> Iterator[Problem]:
    """Yield at most one; whoever has a point-in-time snapshot has chosen the past."""
    if row.is_point_in_time or row.manifest.get("uploaded"):
        return
    history = load_history(row.cluster_uuid)
    branch = history.find_branch(manifest := Manifest.from_json(row.manifest))
    # Of several branches that may be live, the user has chosen this snapshot's.
    wanted = Wanted(snapshot=manifest) if branch in history.live else NEWEST
    for newest in list_newest(history, wanted):
        if (source := newest.source) is None or source.rewind:
            continue
        count = newest.revision - row.revision
        what = say("The cluster was restored or reset after this snapshot.")
        if history.find_branch(source) is branch:
            what = say_count(
                count,
                "This snapshot lacks {count} revision that the panel has stored.",
                "This snapshot lacks {count} revisions that the panel has stored.",
            )
            if count <= 0:
                continue
        text = say(
            "{what} For the data of {when} UTC, choose the newest data on the Restore "
            "page, or run `restore-cluster {id} --at latest`.",
            what=what,
            when=format_time(newest.at),
            id=str(get_snapshot_id(source.key))[:8],
        )
        yield Problem(
            field="accept",
            code=NEWER_DATA,
            text=text,
            can_accept=True,
            is_advisory=True,
        )
        return

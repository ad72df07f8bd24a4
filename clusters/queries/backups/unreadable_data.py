"""Warn if the names of files that cannot be read show newer data than the chosen."""

import math
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from typing import NamedTuple

from clusters.core.alerts.conditions import list_names
from clusters.core.backups.change_log import Segment, get_etcd_id
from clusters.core.backups.choice import Choice, list_newest
from clusters.core.backups.history import History
from clusters.core.backups.manifest import parse_key
from clusters.core.clock import format_time
from clusters.core.errors import Problem, warning_problem
from clusters.core.text import NOTHING, Text, join_sentences, say
from clusters.models import ChangeSegment, Destination, Snapshot
from clusters.models.backups.history import load_history

NEWER_DATA_UNREADABLE = "newer_data_unreadable"


class _File(NamedTuple):
    """What a file's name says about its data."""

    revision: int
    at: float
    name: str
    has_other_key: bool = False


def unreadable_data_warnings(cluster_uuid: str, revision: int) -> Iterator[Problem]:
    """Say nothing about a choice that is older than the newest readable backup."""
    files = list(_list_unreadable(cluster_uuid))
    if not (files or ChangeSegment.intact(cluster_uuid).exists()):
        return
    history = load_history(cluster_uuid)
    branch = next(iter(history.live), None)
    stored = branch.snapshots if branch else ()
    intact = [one for one in stored if one.key not in history.lost]
    choices = list_newest(history)
    newest = [one for one in choices if one.revision == revision]
    # Revisions do not show which of two branches is newer.
    baseless = _describe_baseless(cluster_uuid, history, choices) if newest else None
    if revision < max((one.revision for one in intact), default=0):
        yield from _warn(baseless)
        return
    # An abandoned branch may have higher revisions, and a later reset lower ones.
    since = int(intact[-1].timestamp) if intact else 0
    until = max((one.at for one in newest), default=math.inf)
    newer = [
        file
        for file in sorted(files, reverse=True)
        if (file.revision > revision and file.at >= since)
        or (file.revision < revision and file.at > until + 1 and _is_snapshot(file))
    ]
    if newer and all(file.has_other_key for file in newer):
        text = say(
            "This data ends at revision {revision}. Newer data is in copies whose key "
            "file is missing (see `etcdpanel destination list`): {names}.",
            revision=revision,
            names=list_names(file.name for file in newer),
        )
    elif newer:
        text = say(
            "This data ends at revision {revision}. Newer data is in files that are "
            "damaged or incomplete: {names}.",
            revision=revision,
            names=list_names(file.name for file in newer),
        )
    else:
        runs = (run for run in history.window.runs if not run.intact_bases)
        last = max((run.last for run in runs if run.until >= since), default=0)
        if last <= revision:
            yield from _warn(baseless)
            return
        text = say(
            "This data ends at revision {revision}. The change log has revisions up "
            "to {last}, but the snapshot that they continue is missing or damaged.",
            revision=revision,
            last=last,
        )
    offer = _offer_point_in_time(cluster_uuid, revision, since)
    yield from _warn(join_sentences(text, offer))


def _warn(text: Text | None) -> Iterator[Problem]:
    if text is not None:
        yield warning_problem("accept", NEWER_DATA_UNREADABLE, text)


def describe_baseless_log(
    cluster_uuid: str, history: History, after: float = math.inf
) -> Text | None:
    """Describe changes that are later than all usable data, but lack their base.

    Return None if there are none, or if the usable data reaches the time `after`.
    """
    choices = list_newest(history)
    if any(after <= one.at for one in choices):
        return None
    return _describe_baseless(cluster_uuid, history, choices)


def _describe_baseless(
    cluster_uuid: str, history: History, choices: Sequence[Choice]
) -> Text | None:
    end = max((one.at for one in choices), default=0)
    stored = {(one.etcd_id, one.revision) for one in choices}
    runs = (
        run
        for run in history.window.runs
        if not run.intact_bases and run.start < run.last and run.until > end + 1
        if (get_etcd_id(run.log), run.last) not in stored
    )
    if (run := max(runs, key=lambda one: one.until, default=None)) is None:
        return None
    text = say(
        "Later changes are stored, up to revision {last} of {when} UTC, but cannot be "
        "restored: their base snapshot is missing or damaged. If you have its files, "
        "put them back.",
        last=run.last,
        when=format_time(run.until),
    )
    offer = _offer_point_in_time(cluster_uuid, run.start - 1, int(end))
    return join_sentences(text, offer)


def _offer_point_in_time(cluster_uuid: str, revision: int, since: int) -> Text:
    """Such a snapshot is never chosen as the newest data, but may be the best left."""
    rows = Snapshot.objects.restorable().filter(
        cluster_uuid=cluster_uuid, deleted_at=None, is_point_in_time=True
    )
    later = rows.filter(
        revision__gt=revision, taken_at__gte=datetime.fromtimestamp(since, UTC)
    )
    if (best := later.order_by("revision").last()) is None:
        return NOTHING
    return say(
        "The point-in-time snapshot {id} has revision {revision}. To use it, restore "
        "it by its ID.",
        id=str(best.pk)[:8],
        revision=best.revision,
    )


def _is_snapshot(file: _File) -> bool:
    return Segment.parse(file.name) is None


def _list_unreadable(cluster_uuid: str) -> Iterator[_File]:
    own = {"cluster_uuid": cluster_uuid, "deleted_at": None}
    for row in ChangeSegment.objects.lost().filter(**own).only("name"):
        if not row.segment.is_mismatch:
            yield _File(row.segment.last, row.segment.until, row.name)
    keys = set(Snapshot.taken.lost().filter(**own).values_list("key", flat=True))
    destinations = Destination.objects.filter(unreadable_files__isnull=False)
    listed = destinations.values_list("unreadable_files", flat=True)
    paths = [path.removesuffix(".age") for one in listed for path in one or ()]
    keys |= {path.rpartition(".")[0] for path in paths}
    locked = {path.removesuffix(".db") for path in paths if path.endswith(".db")}
    if keys := {key for key in keys if key.startswith(f"{cluster_uuid}/")}:
        readable = Snapshot.objects.restorable().filter(**own)
        keys -= set(readable.values_list("key", flat=True))
    for key in keys:
        if parsed := parse_key(key):
            yield _File(*parsed, key.partition("/")[2], key in locked)

"""Warn of newer data than that of the snapshot which a request names."""

from collections.abc import Iterator

from clusters.core.backups.choice import NEWEST, Wanted, list_newest
from clusters.core.backups.manifest import Manifest, get_snapshot_id
from clusters.core.backups.retention import is_sharp_drop
from clusters.core.clock import format_time
from clusters.core.errors import Problem, advisory_problem, warning_problem
from clusters.core.migration.rules import application_problems
from clusters.core.text import NOTHING, say, say_count
from clusters.models import CheckupEvidence, Cluster, Snapshot
from clusters.models.backups.history import load_history
from clusters.queries.backups.lease_preview import preview_contents

NEWER_DATA, WRITES_LEFT_BEHIND = "newer_data", "writes_left_behind"


def newer_data_warnings(row: Snapshot) -> Iterator[Problem]:
    """Yield at most one; whoever has a point-in-time snapshot has chosen the past."""
    if row.is_point_in_time or row.manifest.get("uploaded"):
        return
    history = load_history(row.cluster_uuid)
    branch = history.find_branch(manifest := Manifest.from_json(row.manifest))
    # Of several branches that may be live, the user has chosen this snapshot's.
    wanted = Wanted(snapshot=manifest) if branch in history.live else NEWEST
    for newest in list_newest(history, wanted):
        if (source := newest.source) is None:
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
        elif wanted.snapshot:  # its branch has no usable data, so the source is older
            continue
        text = say(
            "{what} For the data of {when} UTC, restore the newest data instead of "
            "this snapshot (etcdpanel cluster restore {id} --at latest …).",
            what=what,
            when=format_time(newest.at),
            # A cut-over's or point-in-time snapshot's ID selects its source's history.
            id=str(get_snapshot_id(source.key))[:8]
            if source.cluster_uuid == row.cluster_uuid and not source.point_in_time
            else row.cluster_name,
        )
        keys = preview_contents(newest)[0] if newest.uses_log else source.keys
        if keys is not None and is_sharp_drop(manifest.keys, keys):  # do not advise it
            text = say_count(
                keys,
                "{what} However, the newest data has only {keys} key.",
                "{what} However, the newest data has only {keys} keys.",
                what=what,
                keys=f"{keys:,}",
            )
        # Whoever names the newest snapshot may well mean the newest data.
        is_newest = source.key == row.key
        problem = warning_problem if is_newest else advisory_problem
        yield problem("accept", NEWER_DATA, text)
        return


def left_behind_warnings(row: Snapshot) -> Iterator[Problem]:
    """Yield a note for a restore as a new cluster, if the old one is connected."""
    source = Cluster.objects.filter(name=row.cluster_name).first()
    if not source or source.is_managed or str(source.pk) != row.cluster_uuid:
        return
    is_refused = any(application_problems(CheckupEvidence.read(source)))
    advice = say(
        "To move it without losing writes, choose Move under management on its page, "
        "or run `etcdpanel migration prepare`."
    )
    text = say(
        "The new cluster does not get later writes to {name}. {advice}",
        name=source.name,
        advice=NOTHING if is_refused else advice,
    )
    yield advisory_problem("accept", WRITES_LEFT_BEHIND, text)

"""The pre-restore data that an undo returns to, and the undo's validation."""

from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

from django.utils import timezone

from clusters.core.auth.restore import unknown_users_warning
from clusters.core.errors import Problem, advisory_problem, warning_problem
from clusters.core.plan.restore import PRE_RESTORE_DATA_DAYS
from clusters.core.spec import ClusterSpec
from clusters.core.text import Text, Value, say
from clusters.models import Cluster, ClusterMigration, Operation, Snapshot
from clusters.models.clusters.restores import find_last_restore
from clusters.queries.backups.replacement import (
    CUT_OVER_CODES,
    REDOES_CUT_OVER,
    TOOK_PORTS,
    UNDOES_CUT_OVER,
    RestoredData,
    name_source,
    replacement_warnings,
)
from clusters.queries.backups.restore_validation import (
    in_place_warnings,
    may_have_authentication,
    restore_problems,
    unreachable_host_problems,
    unusable_problems,
)
from clusters.queries.backups.snapshots import SnapshotRow, snapshot_row
from clusters.queries.cluster_rows import find_cluster


@dataclass(frozen=True, kw_only=True, slots=True)
class PreRestoreData:
    """The data that the last restore replaced: a snapshot, or else the volumes that
    `spec` names."""

    spec: ClusterSpec
    since: datetime
    snapshot: Snapshot | None


@dataclass(frozen=True, kw_only=True, slots=True)
class PreRestoreView:
    """A cluster's pre-restore data; `since` is the time of the restore.

    `is_undone` means that the restore was undone, so this is the restored data.
    Offer the undo only if it `can_undo`.
    """

    since: datetime
    kept_until: datetime
    snapshot: SnapshotRow | None = None
    is_undone: bool = False
    can_undo: bool = True


@dataclass(frozen=True, kw_only=True, slots=True)
class UndoPreview:
    """What an undo would do. If it would be refused, `problems` has no warnings.

    `snapshot` is the ID of the data, or empty if only the old volumes have it.
    """

    keys_now: int | None
    keys_afterwards: int | None
    snapshot: str
    is_redo: bool
    problems: tuple[Problem, ...]


def find_pre_restore_data(cluster: Cluster) -> PreRestoreData | None:
    """Return the data, or None if there was no restore or the undo has expired."""
    if not cluster.earlier:
        return None
    spec = ClusterSpec.from_json(cluster.earlier["spec"])
    since = datetime.fromisoformat(cluster.earlier["since"])
    key = cluster.earlier.get("snapshot", "")
    snapshot = Snapshot.objects.filter(key=key, deleted_at=None).first()
    volumes = {old["volume"] for old in cluster.old_data}
    has_volumes = any(spec.volume(member) in volumes for member in spec.voters)
    is_recent = timezone.now() < since + timedelta(days=PRE_RESTORE_DATA_DAYS)
    if has_volumes or (snapshot and is_recent):
        return PreRestoreData(spec=spec, since=since, snapshot=snapshot)
    return None


def pre_restore_view(name: str) -> PreRestoreView | None:
    cluster = find_cluster(name)
    previous = find_pre_restore_data(cluster)
    if previous is None:
        return None
    until = previous.since + timedelta(days=PRE_RESTORE_DATA_DAYS)
    snapshot = snapshot_row(previous.snapshot.pk) if previous.snapshot else None
    return PreRestoreView(
        since=previous.since,
        kept_until=until,
        snapshot=snapshot,
        is_undone=find_last_restore(cluster).is_undone,
        can_undo=all(one.can_accept for one in _basic_problems(cluster, previous)),
    )


def _cut_over_problems(cluster: Cluster) -> Iterator[Problem]:
    last, is_undone = find_last_restore(cluster)
    if last is None or not last.is_cut_over:
        return
    names: dict[str, Value] = {"name": cluster.name, "source": name_source(last)}
    if is_undone:
        text = say(
            "This redoes the cut-over from {source}. {name} returns to its data before "
            "the undo, and late writes to {source} can no longer be copied. To "
            "use the source's current data instead, cut over again.",
            **names,
        )
        yield Problem(field="accept", code=REDOES_CUT_OVER, text=text, can_accept=True)
    elif last.request.get("client_ports"):
        yield Problem(field="name", code=TOOK_PORTS, text=_explain_ports(cluster, last))
    else:
        text = say(
            "This undoes the cut-over from {source}. {name} loses the source's data "
            "and all later writes, so move its clients back to {source} first.",
            **names,
        )
        yield warning_problem("accept", UNDOES_CUT_OVER, text)


def _explain_ports(cluster: Cluster, cut_over: Operation) -> Text:
    names: dict[str, Value] = {"name": cluster.name, "source": name_source(cut_over)}
    if not ClusterMigration.objects.filter(target=cluster).exists():
        return say(
            "{name} has taken the ports of {source}, whose clients would then use the "
            "wrong data. The migration has ended. If you need the data from before it, "
            "restore its snapshot as a new cluster.",
            **names,
        )
    return say(
        "{name} has taken the ports of {source}, whose clients would then use the "
        "wrong data. To go back, run `etcdpanel cluster delete {name} --snapshot`, "
        "and restart the source on those ports.",
        **names,
    )


def save_pre_restore_request(cluster: Cluster) -> dict[str, Any]:
    """Return request fields that save the previous restore's volumes first.

    Without a snapshot, nothing would refer to them after another restore.
    """
    previous = find_pre_restore_data(cluster)
    return {"earlier": True} if previous and previous.snapshot is None else {}


def _basic_problems(
    cluster: Cluster, previous: PreRestoreData | None
) -> Iterator[Problem]:
    """Yield all that refuses an undo. It reads no file: the Overview polls it."""
    yield from _cut_over_problems(cluster) if cluster.earlier else ()
    if not cluster.earlier:
        text = say("{name} has no restore to undo.", name=cluster.name)
        yield Problem(field="name", code="nothing_to_undo", text=text)
    elif previous is None:
        name = cluster.name
        text = say("The pre-restore data of {name} has been removed.", name=name)
        yield Problem(field="name", code="old_data_gone", text=text)
    else:
        row = previous.snapshot
        yield from unusable_problems(row) if row else ()
        version = row.manifest["etcd_version"] if row else previous.spec.version
        yield from restore_problems(cluster.to_spec(), version)
    yield from unreachable_host_problems(cluster)


def undo_problems(name: str) -> Iterator[Problem]:
    """Yield the errors and warnings for an undo."""
    cluster = find_cluster(name)
    previous = find_pre_restore_data(cluster)
    yield from _basic_problems(cluster, previous)
    if previous and previous.snapshot:
        yield from in_place_warnings(cluster, cluster.to_spec(), previous.snapshot)
    elif previous:
        text = say(
            "The restore could not save the data that it replaced. The undo tries to "
            "read the old volumes, and changes nothing if they have no data."
        )
        yield advisory_problem("accept", "previous_data_unread", text)
        if may_have_authentication(cluster):
            yield unknown_users_warning()


def undo_preview(name: str, keys_now: int | None) -> UndoPreview:
    """Describe an undo, with the warnings that it shares with other restores."""
    cluster = find_cluster(name)
    previous, problems = find_pre_restore_data(cluster), tuple(undo_problems(name))
    data = RestoredData.of(previous.snapshot if previous else None)
    if previous:
        has_own = any(problem.code in CUT_OVER_CODES for problem in problems)
        shared = replacement_warnings(cluster, data, keys_now)
        problems += tuple(
            p for p in shared if not (has_own and p.code in CUT_OVER_CODES)
        )
    errors = tuple(problem for problem in problems if not problem.can_accept)
    return UndoPreview(
        keys_now=keys_now,
        keys_afterwards=data.keys,
        snapshot=str(data.source.pk) if data.source else "",
        is_redo=previous is not None and find_last_restore(cluster).is_undone,
        problems=errors or problems,
    )

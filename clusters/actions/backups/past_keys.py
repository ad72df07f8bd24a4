"""Find where earlier keys can still be read, and compare them with the cluster."""

import uuid
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass

from clusters.actions.backups.key_comparison import compare_source, run_comparison
from clusters.actions.backups.key_restore import (
    KeyRestorePreview,
    build_query,
    summarize_comparison,
)
from clusters.actions.key_requests import find_authorized, request_briefly, request_once
from clusters.actions.submission import AccessLevel, Actor
from clusters.core.backups.choice import Choice
from clusters.core.backups.choice_messages import SEVERAL_HISTORIES
from clusters.core.backups.key_comparison import (
    MAX_PAGE_SIZE,
    Comparison,
    ComparisonPart,
    ComparisonQuery,
)
from clusters.core.backups.key_restore import KeySelection
from clusters.core.errors import PanelError, SpecError, field_error
from clusters.core.keyspace.encoding import common_prefix, key_from_text
from clusters.core.keyspace.errors import REVISION_COMPACTED
from clusters.core.keyspace.revisions import Revisions
from clusters.core.keyspace.undo import HistoryGoneError, PastData
from clusters.core.keyspace.wire import KeyRequest, to_wire
from clusters.core.text import say
from clusters.models import Cluster, Snapshot
from clusters.models.change_log import find_segments, require_local
from clusters.queries.backups.point_in_time import (
    PointInTimePreview,
    find_point,
    parse_target,
)
from clusters.queries.backups.snapshots import get_snapshot

# How long a comparison may take that a request can do without
_OPTIONAL_SECONDS = 4


@dataclass(frozen=True, slots=True)
class PastSource:
    """Earlier keys, and the key of the snapshot with what etcd has compacted."""

    data: PastData
    snapshot: str = ""


def locate_deletes(
    cluster: Cluster, selection: KeySelection, deletes: Revisions, history: str = ""
) -> PastSource:
    """Raise SpecError if nothing has these deletes. `history` is a snapshot's ID."""
    oldest = request_once(cluster, KeyRequest.OLDEST, int, prefix=_scope(selection))
    chosen = _choose(cluster, deletes.first, history) if history else None
    if chosen and (chosen.is_replaced or chosen.etcd_id != cluster.etcd_id):
        oldest = 0
    data = PastData(deletes=str(deletes), oldest=oldest)
    if not (stored := data.stored_deletes):
        return PastSource(data)
    if snapshot := _find_snapshot(cluster, stored, history):
        return PastSource(data, snapshot)
    first = Revisions.of([(stored.first, stored.first)])
    if stored != first and _find_snapshot(cluster, first, history):
        text = say("No single backup has all of these deletes. Undo fewer at a time.")
        raise field_error("deletes", REVISION_COMPACTED, text)
    raise _build_gone_error(cluster, selection, stored.first - 1, "deletes")


def can_undo_delete(actor: Actor, name: str, prefix: str, revision: int) -> bool:
    """Return False if neither etcd nor a file still has the delete."""
    cluster = find_authorized(actor, name, AccessLevel.VIEW)
    wanted = key_from_text(prefix)
    oldest = request_briefly(cluster, KeyRequest.OLDEST, int, prefix=wanted)
    if oldest is None or oldest < revision:
        return True
    with suppress(PanelError):  # the undo's page explains it
        return bool(_find_snapshot(cluster, Revisions.of([(revision, revision)]), ""))
    return True


def compare_past(
    cluster: Cluster,
    source: PastSource,
    selection: KeySelection,
    revision: int = 0,
    **limit: int,
) -> Comparison:
    # A compaction may end etcd's history at any time, so only files are read once.
    name = f"{source}" if source.snapshot else str(uuid.uuid4())
    params = {"past": to_wire(source.data), "snapshot": source.snapshot, "name": name}
    query = build_query(selection, revision, MAX_PAGE_SIZE)
    return compare_source(cluster, params, query, ComparisonPart, **limit)[0]


def preview_past_keys(
    actor: Actor,
    name: str,
    point_in_time: PointInTimePreview,
    selection: KeySelection,
    accept: Sequence[str] = (),
) -> KeyRestorePreview | None:
    """Compare the keys of a moment; None if that fails, or would take long."""
    cluster = find_authorized(actor, name, AccessLevel.READ_VALUES)
    stored = get_snapshot(point_in_time.source).key if point_in_time.source else ""
    source = locate_revision(
        cluster,
        selection,
        point_in_time.revision,
        stored,
        is_live=point_in_time.is_live,
    )
    if source is None:
        return None
    try:
        found = compare_past(cluster, source, selection, seconds=_OPTIONAL_SECONDS)
    except PanelError:
        return None
    return summarize_comparison(found, selection, accept)


def locate_revision(
    cluster: Cluster,
    selection: KeySelection,
    revision: int,
    snapshot: str,
    *,
    is_live: bool,
) -> PastSource | None:
    """Raise SpecError if nothing has the revision; None if etcd does not answer."""
    oldest = request_briefly(cluster, KeyRequest.OLDEST, int, prefix=_scope(selection))
    if oldest is None:
        return None
    data = PastData(revision=revision, oldest=oldest if is_live else 0)
    if data.stored_until and not snapshot:
        raise _build_gone_error(cluster, selection, revision, "revision")
    return PastSource(data, snapshot if data.stored_until else "")


@contextmanager
def advising_earlier_data(name: str, selection: KeySelection) -> Iterator[None]:
    """Replace the advice of a later revision, which cannot have deleted keys."""
    try:
        yield
    except SpecError as error:
        problem, cluster = error.problems[0], Cluster.objects.filter(name=name).first()
        is_new = error.code == REVISION_COMPACTED and type(error) is SpecError
        revision = problem.text.params.get("revision")
        if not (is_new and cluster and isinstance(revision, int)):
            raise
        raise _build_gone_error(cluster, selection, revision, problem.field) from error


def _scope(selection: KeySelection) -> bytes:
    names = selection.keys or (selection.prefix,)
    return common_prefix([*map(key_from_text, names)])


def _choose(cluster: Cluster, revision: int, history: str) -> Choice | None:
    target = parse_target(cluster.name, "", revision, history)
    target.require_cluster()
    try:
        return find_point(target)
    except SpecError as error:
        if error.code == SEVERAL_HISTORIES:
            raise
    return None


def _find_snapshot(cluster: Cluster, deletes: Revisions, history: str) -> str:
    """Return one that has the time before the deletes, and leads up to the last."""
    own = _choose(cluster, deletes.first, history)
    for revision in (deletes.first, deletes.first - 1, deletes.last) if own else ():
        choice = _choose(cluster, revision, history)
        # Before the first delete, another branch may have the same revision.
        if not (own and choice and choice.source and choice.etcd_id == own.etcd_id):
            continue
        segments = find_segments(source := choice.source, deletes.last)
        if source.history_start < deletes.first and segments is not None:
            require_local(source.cluster_uuid, segments)
            return source.key
    return ""


def _build_gone_error(
    cluster: Cluster, selection: KeySelection, revision: int, field: str
) -> HistoryGoneError:
    """Name the last earlier snapshot, unless it is known to lack such keys."""
    rows = Snapshot.taken.filter(
        cluster_uuid=str(cluster.pk), deleted_at=None, manifest__revision__lte=revision
    )
    if row := rows.first():
        query = ComparisonQuery(prefix=selection.prefix, keys=selection.keys, limit=1)
        with suppress(PanelError):
            counts = run_comparison(cluster, row, query, _OPTIONAL_SECONDS).counts
            if counts and not counts.count_restorable(
                changed=selection.includes_changed, without_lease=True
            ):
                row = None
    return HistoryGoneError(field, str(row.pk) if row else "")

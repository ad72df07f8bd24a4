"""The live reads that compare a snapshot or an import with a running cluster."""

import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

from clusters.backups.import_plan import ImportPlanner, PartialPlan
from clusters.backups.key_comparison import PartialComparison, compare_values
from clusters.backups.key_pairs import KeyScope, KeySource
from clusters.backups.past_keys import PastKeys
from clusters.core.backups.key_comparison import (
    COMPARE_KEYS,
    SNAPSHOT_DOWNLOADING,
    ComparisonQuery,
)
from clusters.core.backups.key_import import ImportOptions
from clusters.core.backups.manifest import USE_A_COPY
from clusters.core.errors import BackendError, ConflictError, NotFoundError
from clusters.core.keyspace.undo import PastData
from clusters.core.keyspace.wire import from_wire, to_wire
from clusters.core.text import Text, say
from clusters.engine import wiring
from clusters.engine.backups.past_keys import prepare_past_keys
from clusters.engine.keyspace.access import prepare_session
from clusters.engine.keyspace.requests import refusals_as_conflicts
from clusters.etcd.revision_keys import RevisionKeys
from clusters.etcd_files.snapshot_key_cache import KeyIndexCache, SnapshotKeyCache
from clusters.models import Cluster, SnapshotCopy
from clusters.models.backups.snapshot_damage import confirm_damage

# A comparison takes as many reads as it needs, so that none runs into the time limit.
PART_SECONDS = 5.0

_indexes = SnapshotKeyCache()
_past_keys = KeyIndexCache[PastKeys]()


def prepare_comparison(kind: str, params: Mapping[str, Any]) -> Callable[[], Any]:
    cluster = Cluster.objects.filter(pk=params["cluster"]).first()
    if cluster is None:
        raise NotFoundError(say("There is no such cluster."), code="no_such_cluster")
    with refusals_as_conflicts():
        connect = prepare_session(cluster)
        query = from_wire(ComparisonQuery, params["query"])
        scope = KeyScope.parse(query.prefix, query.keys)
        start = from_wire(bytes, params["start"])
        if "file" in params:
            staging = wiring.get_snapshot_catalog().folder.imports
        else:
            open_source = _prepare_source(cluster, params, scope.prefix)

    def compare_snapshot() -> Any:
        with (
            refusals_as_conflicts(),
            confirming_damage(params["snapshot"]),
            connect(scope.first) as session,
            open_source() as snapshot,
        ):
            live = RevisionKeys(session, scope.first, query.revision)
            if kind != COMPARE_KEYS:
                return to_wire(compare_values(snapshot, live, scope.first))
            comparison = PartialComparison(snapshot, live, query)
            return to_wire(comparison.run(start, time.monotonic() + PART_SECONDS))

    def plan_import() -> Any:
        options = ImportOptions.from_json(params["options"])
        selection = options.to_selection(overwrite_leased=params["overwrite_leased"])
        with (
            refusals_as_conflicts(),
            staging.open(params["file"], options) as keys,
            # The etcd user may be allowed each key, but not the prefix that they share.
            connect(first := keys.first or b"") as session,
        ):
            live = RevisionKeys(session, first, query.revision)
            planner = ImportPlanner(keys, options, selection, live, cluster.name)
            plan = PartialPlan(planner, query)
            return to_wire(plan.run(start, time.monotonic() + PART_SECONDS))

    return plan_import if "file" in params else compare_snapshot


def _prepare_source(
    cluster: Cluster, params: Mapping[str, Any], prefix: bytes
) -> Callable[[], AbstractContextManager[KeySource]]:
    """Return what opens a snapshot, or the `past` keys, which may need none."""
    if snapshot := params["snapshot"]:
        advice = say("Fix the destination, then compare again.")
        path, sha256 = find_snapshot_file(snapshot, advice)
    if "past" not in params:
        return partial(_indexes.open, path, sha256, prefix)
    data, name = from_wire(PastData, params["past"]), params["name"]
    open_keys = partial(prepare_past_keys(cluster, data, snapshot, prefix), name)
    return partial(_past_keys.lend, name, prefix, open_keys)


@contextmanager
def confirming_damage(*keys: str) -> Iterator[None]:
    """If the block meets damage, record and explain that of the snapshots."""
    try:
        yield
    except BackendError as error:
        root = wiring.get_snapshot_catalog().folder.root
        for key in filter(None, keys) if error.code == "snapshot_damaged" else ():
            if damage := confirm_damage(root, key):
                raise damage from error
        raise


def find_snapshot_file(key: str, advice_if_away: Text) -> tuple[Path, str]:
    """Return the snapshot's file and its SHA-256, or request its download."""
    catalog = wiring.get_snapshot_catalog()
    status = None if catalog.folder.manifest(key) else catalog.request_download(key)
    if manifest := catalog.folder.manifest(key):
        return catalog.folder.data(key), manifest.sha256
    if status is None:
        raise confirm_damage(catalog.folder.root, key) or ConflictError(
            say("The snapshot's file is missing or incomplete."),
            code="snapshot_missing",
            advice=USE_A_COPY,
        )
    if not SnapshotCopy.objects.reachable().filter(snapshot__key=key).exists():
        raise ConflictError(status, code="snapshot_away", advice=advice_if_away)
    advice = say("Try again in a moment.")
    raise ConflictError(status, code=SNAPSHOT_DOWNLOADING, advice=advice)

"""Open the keys of a past revision or of deletes, from etcd and from stored files."""

from collections.abc import Callable, Generator, Iterator
from functools import partial

from clusters.backups.change_log import ChangeLogFolder, DamagedSegmentError
from clusters.backups.past_keys import (
    PastKeys,
    Rows,
    iter_stored_at,
    iter_stored_deleted,
)
from clusters.backups.point_in_time import CompactedError
from clusters.backups.snapshot_files import open_intact
from clusters.core.errors import BackendError
from clusters.core.keyspace import errors
from clusters.core.keyspace.undo import PastData
from clusters.core.text import say
from clusters.engine import wiring
from clusters.engine.keyspace.access import prepare_session
from clusters.models import Cluster
from clusters.models.change_log import discard_damaged, find_segments, require_local


def prepare_past_keys(
    cluster: Cluster, data: PastData, snapshot: str, prefix: bytes
) -> Callable[[str], PastKeys]:
    """Return what opens the keys under a name. The snapshot must be on the disk."""
    connect = prepare_session(cluster)
    stored = _prepare_stored(data, snapshot, prefix) if data.stored_until else tuple

    def read_live() -> Iterator[Rows]:
        from clusters.etcd.keyspace.past_values import iter_deleted, iter_keys_at

        with connect(prefix) as session:
            batches = (
                iter_deleted(session, prefix, data.live_deletes)
                if data.deletes
                else iter_keys_at(session, prefix, data.revision)
            )
            for kvs in batches:
                yield [(kv.key, kv.SerializeToString()) for kv in kvs]

    def read() -> Generator[Rows]:
        try:
            yield from stored()
            if data.live_deletes or not data.stored_until:
                yield from read_live()
        except CompactedError as error:
            raise _outdated_error() from error
        except BackendError as error:
            if error.code == errors.REVISION_COMPACTED:
                raise _outdated_error() from error
            raise

    return lambda name: PastKeys(name, prefix, read())


def _prepare_stored(
    data: PastData, snapshot: str, prefix: bytes
) -> Callable[[], Iterator[Rows]]:
    folder = wiring.get_snapshot_catalog().folder
    source = folder.manifest(snapshot)
    if not source or (segments := find_segments(source, data.stored_until)) is None:
        raise _outdated_error()
    require_local(source.cluster_uuid, segments)
    log = ChangeLogFolder(folder.root, source.cluster_uuid)
    changes = partial(log.read_events, segments)

    def read() -> Iterator[Rows]:
        try:
            with open_intact(folder, source) as file:
                if data.deletes:
                    deletes = data.stored_deletes
                    yield from iter_stored_deleted(file, changes, prefix, deletes)
                else:
                    yield from iter_stored_at(file, changes, prefix, data.revision)
        except DamagedSegmentError as error:
            discard_damaged(source.cluster_uuid, error.segment)
            raise

    return read


def _outdated_error() -> BackendError:
    return BackendError(
        say("The history with these keys was compacted or deleted meanwhile."),
        code=errors.REVISION_COMPACTED,
        advice=say("Request it again, to see whether other data has them."),
    )

"""Write the database of a revision from the files in a snapshot folder."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import IO

from clusters.backups.change_log import ChangeLogFolder
from clusters.backups.folder import SnapshotFolder
from clusters.backups.lease_ttls import find_ttls
from clusters.backups.point_in_time import (
    CompactedError,
    WrittenDatabase,
    write_database_at,
)
from clusters.backups.snapshot_files import open_intact
from clusters.core.backups.change_log import Segment
from clusters.core.backups.manifest import Manifest
from clusters.core.backups.point_in_time import describe_compacted
from clusters.core.errors import BackendError
from clusters.core.keyspace.errors import REVISION_COMPACTED
from clusters.core.text import say
from clusters.etcd_files.bbolt_writer import Entry


@dataclass(frozen=True, slots=True)
class Replay:
    """A snapshot, the segments that lead to a revision, and files with leases' TTLs."""

    source: Manifest
    revision: int
    segments: Sequence[Segment]
    ttl_sources: Sequence[Segment | Manifest]

    def write(
        self,
        folder: SnapshotFolder,
        target: IO[bytes],
        pace: Callable[[], None],
        users: Mapping[bytes, list[Entry]] | None = None,
    ) -> WrittenDatabase:
        cluster = self.source.cluster_uuid
        log = ChangeLogFolder(folder.root, cluster)
        changes = partial(log.read_events, self.segments)
        ttls = partial(find_ttls, folder, cluster, self.ttl_sources, pace)
        try:
            with open_intact(folder, self.source) as data:
                return write_database_at(
                    data, target, self.revision, pace, changes, ttls, users=users
                )
        except CompactedError as error:
            raise BackendError(
                describe_compacted(self.revision, error.revision),
                code=REVISION_COMPACTED,
                advice=say(
                    "That revision lacks the keys that were deleted before it. Only an "
                    "earlier snapshot can have them."
                ),
            ) from error

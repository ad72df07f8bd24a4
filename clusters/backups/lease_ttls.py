"""Find the TTLs of leases that a snapshot and the changes after it do not have."""

from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress

from clusters.backups.change_log import ChangeLogFolder
from clusters.backups.folder import SnapshotFolder
from clusters.backups.rewind import read_lease_ttls
from clusters.backups.snapshot_files import open_intact
from clusters.core.backups.change_log import Segment
from clusters.core.backups.manifest import Manifest
from clusters.core.errors import BackendError


def find_ttls(
    snapshots: SnapshotFolder,
    cluster_uuid: str,
    sources: Sequence[Segment | Manifest],
    pace: Callable[[], None],
    leases: Collection[int],
) -> dict[int, int]:
    """Read the sources in order, until every lease has a TTL. `pace` may raise."""
    found: dict[int, int] = {}
    tables = _read_sources(snapshots, cluster_uuid, sources)
    while len(found) < len(leases) and (ttls := next(tables, None)) is not None:
        pace()
        found = {one: ttl for one, ttl in ttls.items() if one in leases} | found
    return found


def _read_sources(
    snapshots: SnapshotFolder, cluster_uuid: str, sources: Sequence[Segment | Manifest]
) -> Iterator[dict[int, int]]:
    """Skip a missing or damaged source: the keys and values do not depend on it."""
    log = ChangeLogFolder(snapshots.root, cluster_uuid)
    for source in sources:
        with suppress(BackendError):
            if isinstance(source, Segment):
                ttls = log.read_ttls(source)
            else:
                with open_intact(snapshots, source) as data:
                    ttls = read_lease_ttls(data)
            yield ttls

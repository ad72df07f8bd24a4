"""The warnings about the data that a restore or a recovery has chosen."""

from collections.abc import Iterator
from dataclasses import dataclass

from clusters.core.backups.key_drop import AFTER_KEY_DROP
from clusters.core.backups.manifest import Manifest
from clusters.core.errors import Problem
from clusters.models import Snapshot
from clusters.models.backups.key_drops import find_key_drop
from clusters.queries.backups.newer_data import newer_data_warnings
from clusters.queries.backups.replacement import RestoredData
from clusters.queries.backups.unreadable_data import unreadable_data_warnings


@dataclass(frozen=True, kw_only=True, slots=True)
class KeyDropWarning(Problem):
    """`offer` is the ID of the snapshot from before the drop, or empty."""

    offer: str


def chosen_data_warnings(
    cluster_uuid: str, data: RestoredData, keys_now: int | None = None
) -> Iterator[Problem]:
    """Yield the warnings about a choice from that cluster's history.

    Every restore, in place or as a new cluster, and every recovery asks this.
    """
    if not data.revision:
        return
    yield from unreadable_data_warnings(cluster_uuid, data.revision)
    if data.keys is None:
        return
    source = Manifest.from_json(data.source.manifest) if data.source else None
    if drop := find_key_drop(cluster_uuid, source, data.revision, data.keys, keys_now):
        yield KeyDropWarning(
            field="accept",
            code=AFTER_KEY_DROP,
            text=drop.describe(),
            can_accept=True,
            offer=str(Snapshot.id_of(drop.offer.key)) if drop.offer else "",
        )


def snapshot_warnings(row: Snapshot, keys_now: int | None = None) -> Iterator[Problem]:
    """Yield the warnings about a snapshot that a request names."""
    yield from chosen_data_warnings(row.cluster_uuid, RestoredData.of(row), keys_now)
    yield from newer_data_warnings(row)

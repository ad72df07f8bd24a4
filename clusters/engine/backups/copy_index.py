"""Index of the snapshot copies at a destination, with their owners and pins.

Several panels may share a destination. Each copy's manifest names the panel that wrote
it.
"""

from datetime import timedelta

from django.db import transaction
from django.db.models import F, QuerySet

from clusters.backups.destination import SnapshotDestination, StoredManifest
from clusters.engine.backups.interruption import Interrupter
from clusters.models import Cluster, Installation, Place, PlaceCopy, Snapshot

_CLOCK_SKEW = timedelta(minutes=15)


def unwritten_pins(destination: Place) -> QuerySet[PlaceCopy]:
    """Return the copies whose manifest does not have the current pin yet."""
    copies = destination.copies.filter(snapshot__deleted_at=None, pinned__isnull=False)
    return copies.exclude(pinned=F("snapshot__pinned"))


class CopyIndex:
    """The PlaceCopy rows of one destination."""

    def __init__(
        self, destination: Place, files: SnapshotDestination, interrupter: Interrupter
    ) -> None:
        self._destination = destination
        self._files = files
        self._interrupter = interrupter

    def refresh(self) -> None:
        """List the destination and read new or changed manifests."""
        remote = self._files.manifest_times()
        known = dict(self._destination.copies.values_list("snapshot__key", "pinned"))
        for key in known.keys() - remote.keys():
            self._destination.copies.filter(snapshot__key=key).delete()
        listed = self._destination.listed_at
        for key in sorted(remote, key=lambda key: key.rpartition("/")[2], reverse=True):
            self._interrupter.check()
            has_changed = listed is None or remote[key] > listed - _CLOCK_SKEW
            if has_changed or known.get(key) is None:
                self.read(key)

    def read(self, key: str) -> None:
        """Update the index from one manifest. This can cancel a pending deletion."""
        stored = self._files.read_stored_manifest(key)
        if stored is not None and stored.manifest.key == key:
            self._record(key, stored)

    def write_pins(self) -> None:
        for copy in unwritten_pins(self._destination).select_related("snapshot"):
            self._interrupter.check()
            self._files.pin(copy.snapshot.key, pinned=copy.snapshot.pinned)
            PlaceCopy.objects.filter(pk=copy.pk).update(pinned=copy.snapshot.pinned)

    @transaction.atomic
    def _record(self, key: str, stored: StoredManifest) -> None:
        new = Snapshot.of(key, stored.manifest)
        new.is_here = False
        Snapshot.objects.bulk_create([new], ignore_conflicts=True)
        rows = Snapshot.objects.filter(key=key)
        row = rows.select_for_update().get()
        copy, _ = PlaceCopy.objects.get_or_create(place=self._destination, snapshot=row)
        if copy.pinned is None:
            copy.is_foreign = _is_foreign(row, stored)
        pinned = stored.manifest.pinned
        changed_remotely = pinned not in {copy.pinned, row.pinned}
        if changed_remotely and pinned:
            rows.update(pinned=True, deleted_at=None, is_settled=False)
        elif changed_remotely and copy.pinned and copy.is_foreign and not row.is_here:
            rows.update(pinned=False, is_settled=False)  # its owner has unpinned it
        if copy.is_foreign:  # no user has accepted the warning
            rows.update(deleted_at=None)
        copy.pinned = pinned
        copy.save(update_fields=["pinned", "is_foreign"])


def _is_foreign(row: Snapshot, stored: StoredManifest) -> bool:
    """Return whether another panel wrote the copy.

    Older manifests name no panel: they are ours if the file or the cluster is.
    """
    if stored.panel:
        return stored.panel != Installation.mark()
    clusters = {str(pk) for pk in Cluster.objects.values_list("pk", flat=True)}
    return not (row.is_here or row.deleted_at or row.cluster_uuid in clusters)

"""The snapshots of the panel: the files, and the table that follows them."""

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import replace
from typing import Any

from clusters.core.snapshots import Manifest
from clusters.core.text import Text, say
from clusters.engine.keeping import let_go
from clusters.models import Cluster, Operation, Place, Snapshot
from clusters.models.operation import ACTIVE
from clusters.models.room import room_for
from clusters.snapshots.folder import SnapshotFolder


class Shelf:
    """All of them, for the steps of operations and for the regular look."""

    def __init__(self, folder: SnapshotFolder, most_bytes: int) -> None:
        self.folder = folder
        self.most_bytes = most_bytes

    def room_for(self, cluster_name: str) -> int:
        """What the next one of a cluster may have of all that snapshots may have."""
        return room_for(self.cluster_uuid(cluster_name), self.most_bytes)

    def cluster_uuid(self, name: str) -> str:
        return str(Cluster.objects.values_list("pk", flat=True).get(name=name))

    def taken_by(self, operation: str, cluster_name: str) -> Manifest | None:
        """What an operation has finished, whichever worker did it.

        Nobody else writes for this cluster while it runs.
        """
        self.folder.tidy(self.cluster_uuid(cluster_name))
        self.index()
        row = Snapshot.objects.filter(manifest__operation=operation).first()
        return Manifest.from_json(row.manifest) if row else None

    def save(
        self,
        taken: Manifest,
        pieces: Iterable[bytes],
        guard: Callable[[], None],
        complete: Callable[[Manifest], Manifest] = lambda taken: taken,
    ) -> Manifest:
        """Store a new snapshot, without checking the disk cap.

        It never replaces another one, so use the key of the returned manifest.
        """
        numbered = replace(taken, sequence=self._next_sequence(taken))
        return self.folder.save(numbered, pieces, guard, complete)

    def _next_sequence(self, taken: Manifest) -> int:
        """Rows count too: their files may be at a destination only."""
        prefix = taken.key.rpartition("-r")[0] + "-r"
        rows = Snapshot.objects.filter(key__startswith=prefix)
        keys = self.folder.keys() | set(rows.values_list("key", flat=True))
        suffixes = (
            key.removeprefix(prefix).partition("-")[2]
            for key in keys
            if key.startswith(prefix)
        )
        return max((int(s) + 1 if s.isdecimal() else 1 for s in suffixes), default=0)

    def ask_for(self, key: str) -> Text | None:
        """Have one brought that is only at another place, and say how that goes; None
        when it is nowhere."""
        away = Snapshot.objects.filter(key=key, is_here=False, deleted_at=None)
        places = list(Place.objects.filter(copies__snapshot__in=away))
        if not places:
            return None
        away.update(wanted_here=True)
        if all(place.code for place in places):
            return say(
                "The snapshot is at {place}: {why}",
                place=places[0].name,
                why=Text.from_json(places[0].reason),
            )
        return say("The snapshot is being copied to the panel's disk.")

    def note_proof(self, key: str, proof: Mapping[str, Any]) -> None:
        """Keep what came of a trial beside the snapshot, and in the table."""
        self.folder.note_proof(key, proof)
        if taken := self.folder.manifest(key):
            row = Snapshot.of(key, taken)
            rows = Snapshot.objects.filter(key=key)
            rows.update(manifest=row.manifest, proven_at=row.proven_at)

    def look(self) -> None:
        """Do to the files what people have decided, and see what became of them."""
        self._tidy()
        self.index()
        let_go(self.most_bytes)
        self._settle()

    def index(self) -> None:
        """Let the table say what the folder has.

        The rows are read first: what is finished meanwhile is found, not forgotten.
        """
        rows = Snapshot.objects.order_by()
        known = dict(rows.values_list("key", "is_here"))
        there = self.folder.keys()
        self._miss({key for key, is_here in known.items() if is_here} - there)
        away = {key for key, is_here in known.items() if not is_here}
        for key in away & there:  # unless it is on its way out
            rows.filter(key=key, is_settled=True).update(
                is_here=True, wanted_here=False
            )
        found = (
            (key, self.folder.manifest(key)) for key in sorted(there - known.keys())
        )
        new = [Snapshot.of(key, manifest) for key, manifest in found if manifest]
        Snapshot.objects.bulk_create(new, ignore_conflicts=True)

    def _miss(self, gone: Collection[str]) -> None:
        """Files that somebody took away may still be at another place."""
        for key in gone:
            Snapshot.objects.filter(key=key).update(is_here=False)
        nowhere = Snapshot.objects.filter(is_here=False, is_settled=True, copies=None)
        nowhere.delete()

    def _settle(self) -> None:
        for row in Snapshot.objects.filter(is_settled=False):
            same = Snapshot.objects.filter(pk=row.pk, pinned=row.pinned)
            if row.deleted_at or not row.is_here:
                self.folder.remove(row.key)
                same.update(is_here=False, is_settled=True)
                continue
            self.folder.pin(row.key, pinned=row.pinned)
            same.update(is_settled=True)
        self._miss(())

    def _tidy(self) -> None:
        """Where nobody writes, what has no name by now gets none any more."""
        self.folder.arriving.tidy()
        unfinished = self.folder.unfinished()
        if not unfinished:
            return
        running = Operation.objects.filter(state__in=ACTIVE)
        busy = {str(pk) for pk in running.values_list("cluster", flat=True)}
        coming = Snapshot.objects.filter(wanted_here=True)
        busy |= set(coming.values_list("cluster_uuid", flat=True))
        for folder in unfinished - busy:
            self.folder.tidy(folder)

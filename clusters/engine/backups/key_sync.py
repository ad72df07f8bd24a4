"""Keep the TLS key files at a destination current, and index those of other panels."""

import logging
from datetime import datetime, timedelta

from django.db.models import QuerySet

from clusters.backups.destination import SnapshotDestination
from clusters.models import Cluster, Installation, KeyCopy, Place, Snapshot
from clusters.models.key_backups import outdated_backups, queue_key_copies, store_copy
from clusters.pki.key_backup import KeyBackup

log = logging.getLogger(__name__)

_CLOCK_SKEW = timedelta(minutes=15)


def has_pending_keys(destination: Place) -> bool:
    """Return whether a key file must be written or deleted."""
    if _unwritten(destination).exists() or _withdrawn(destination).exists():
        return True
    if not (destination.approved_for_keys and destination.is_encrypted):
        return False
    return bool(outdated_backups(destination, Cluster.objects.all()))


def index_keys(destination: Place, files: SnapshotDestination) -> None:
    """Read new or changed key files. This panel's own rows are newer than its files."""
    remote, listed = files.key_file_times(), destination.listed_at
    missing = destination.key_copies.exclude(cluster_uuid__in=remote)
    missing.filter(is_foreign=True).delete()
    if not destination.approved_for_keys:
        missing.filter(place__approved_for_keys=False).delete()
    missing.update(is_written=False)
    known = dict(destination.key_copies.values_list("cluster_uuid", "is_foreign"))
    for cluster_uuid, modified in remote.items():
        has_changed = listed is None or modified > listed - _CLOCK_SKEW
        if cluster_uuid not in known or (known[cluster_uuid] and has_changed):
            _read(destination, files, cluster_uuid)


def write_keys(destination: Place, files: SnapshotDestination) -> None:
    """Delete the key files that are not wanted, and write those that changed."""
    for copy in (*_withdrawn(destination), *_unused(destination)):
        files.remove_keys(copy.cluster_uuid)
        copy.delete()
    queue_key_copies(Place.objects.filter(pk=destination.pk), Cluster.objects.all())
    for copy in _unwritten(destination):
        origin = {
            "saved_at": copy.saved_at.isoformat(),
            "saved_by": Installation.mark(),
        }
        files.save_keys(copy.cluster_uuid, copy.backup.as_json() | origin)
        KeyCopy.objects.filter(pk=copy.pk, digest=copy.digest).update(is_written=True)


def _read(destination: Place, files: SnapshotDestination, cluster_uuid: str) -> None:
    stored = files.read_keys(cluster_uuid)
    try:
        backup = KeyBackup.from_json(stored)
        saved_at = datetime.fromisoformat(str(stored.get("saved_at")))
    except ValueError:
        backup = None
    if backup is None or not (saved_at.tzinfo and _is_usable(backup, cluster_uuid)):
        log.warning("The TLS keys of %s at %s are damaged.", cluster_uuid, destination)
        return
    is_foreign = stored.get("saved_by") != Installation.mark()
    store_copy(destination, backup, saved_at, is_written=True, is_foreign=is_foreign)


def _is_usable(backup: KeyBackup, cluster_uuid: str) -> bool:
    from clusters.pki.key_pairs import is_key_pair

    return backup.cluster_uuid == cluster_uuid and all(
        is_key_pair(keys.client_certificate, keys.client_key)
        and is_key_pair(keys.peer_certificate, keys.peer_key)
        for keys in backup.authorities
    )


def _approved(destination: Place) -> QuerySet[KeyCopy]:
    """Return this panel's copies, if the destination is approved at this moment."""
    return destination.key_copies.filter(
        place__approved_for_keys=True, is_foreign=False, is_withdrawn=False
    )


def _unwritten(destination: Place) -> QuerySet[KeyCopy]:
    return _approved(destination).filter(is_written=False)


def _withdrawn(destination: Place) -> QuerySet[KeyCopy]:
    return destination.key_copies.filter(is_withdrawn=True)


def _unused(destination: Place) -> list[KeyCopy]:
    """Return the copies of deleted clusters that have no snapshot left.

    One stays while another copy has the same CAs: it may hold later revocations.
    """
    clusters = [str(pk) for pk in Cluster.objects.values_list("pk", flat=True)]
    ended = _approved(destination).exclude(cluster_uuid__in=clusters)
    ended = ended.exclude(cluster_uuid__in=Snapshot.objects.values("cluster_uuid"))
    if not (candidates := list(ended)):
        return []
    others = destination.key_copies.exclude(pk__in=[copy.pk for copy in candidates])
    needed = {ca for copy in others for ca in _client_cas(copy)}
    return [copy for copy in candidates if needed.isdisjoint(_client_cas(copy))]


def _client_cas(copy: KeyCopy) -> list[str]:
    return [keys.client_certificate for keys in copy.backup.authorities]

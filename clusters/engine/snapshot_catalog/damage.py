"""Confirm and record that a snapshot's file on the panel's disk is damaged."""

import hashlib

from clusters.core.backups.manifest import FILE_DAMAGED, Manifest
from clusters.core.errors import BackendError
from clusters.core.text import say
from clusters.engine.snapshot_catalog.catalog import SnapshotCatalog
from clusters.models import Place

DAMAGE_CODES = ("restore_failed", "snapshot_damaged")


def confirm_damage(
    catalog: SnapshotCatalog, manifest: Manifest, error: BackendError
) -> BackendError:
    """Record a wrong checksum and return its error; otherwise return `error`."""
    path = catalog.folder.data(manifest.key)
    try:
        with path.open("rb") as file:
            checksum = hashlib.file_digest(file, "sha256").hexdigest()
    except OSError:
        return error
    if manifest.sha256 in {"", checksum}:
        return error
    catalog.record_damage(manifest.key)
    advice = say("No destination has a copy. Use another snapshot.")
    if place := Place.objects.filter(copies__snapshot__key=manifest.key).first():
        advice = say(
            "The destination {name} has a copy. Move {path} out of the snapshot folder "
            "and retry: the panel then downloads the copy.",
            name=place.name,
            path=str(path),
        )
    return BackendError(FILE_DAMAGED, code=error.code, advice=advice)

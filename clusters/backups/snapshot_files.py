"""Open a stored snapshot whose content is about to be copied or compared."""

import hashlib
import mmap
from collections.abc import Iterator
from contextlib import contextmanager

from clusters.backups.bbolt import DamagedDatabaseError, map_file
from clusters.backups.folder import SnapshotFolder
from clusters.backups.snapshot_keys import translate_read_errors
from clusters.core.backups.manifest import Manifest
from clusters.disk import translate_os_errors


@contextmanager
def open_intact(folder: SnapshotFolder, manifest: Manifest) -> Iterator[mmap.mmap]:
    """Map the file; raise BackendError if it is damaged, also within the block."""
    path = folder.data(manifest.key)
    with translate_read_errors(), path.open("rb") as file:
        # Damaged values would otherwise get a valid checksum.
        if hashlib.file_digest(file, "sha256").hexdigest() != manifest.sha256:
            raise DamagedDatabaseError
        with map_file(file) as data, translate_os_errors(path.parent):
            yield data

"""Download a file from a destination, and continue where an earlier attempt stopped.

The stored bytes are collected first, because decryption cannot begin in the middle.
"""

import hashlib
import os
from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import IO, NamedTuple

from clusters.backups.checksum import verify_checksum
from clusters.backups.destination import SnapshotDestination
from clusters.backups.destination_errors import is_damage
from clusters.backups.folder import (
    DOWNLOAD_SUFFIX,
    PART_SUFFIX,
    SnapshotFolder,
    find_downloads,
)
from clusters.core.backups.manifest import Manifest
from clusters.core.errors import BackendError, Unavailable
from clusters.disk import translate_os_errors

_CHUNK_BYTES = 1 << 20


class Observer(NamedTuple):
    """The callbacks of a download. If one raises, the next attempt continues."""

    # Called for each chunk, also in other threads.
    check: Callable[[], None]
    # Gets the bytes that are still to come.
    require_space: Callable[[int], None] = lambda _size: None
    # Gets the size of a chunk, the bytes that have arrived, and the total.
    advance: Callable[[int, int, int], None] = lambda _size, _current, _total: None


def download_snapshot(
    files: SnapshotDestination,
    manifest: Manifest,
    folder: SnapshotFolder,
    observer: Observer,
) -> None:
    """Store a snapshot in the folder, if its checksum is correct."""

    def save(stored: Iterable[bytes]) -> None:
        folder.discard_partial(manifest.key)
        chunks = verify_checksum(files.decrypt(stored), manifest.sha256)
        folder.save(manifest, _checking(chunks, observer), observer.check)

    path = files.data_path(manifest.key)
    download_file(files, path, folder.data(manifest.key), observer, save)


def download_file(
    files: SnapshotDestination,
    path: str,
    beside: Path,
    observer: Observer,
    use: Callable[[Iterable[bytes]], None],
) -> None:
    """Collect a file next to `beside`, pass it to `use`, and delete it.

    `use` raises BackendError if the content is damaged.
    """
    size, version = files.stat(path)
    observer.check()  # that call may have hung until the caller gave up
    tag = hashlib.sha256(version.encode()).hexdigest()[:16]
    part = beside.with_suffix(f"{DOWNLOAD_SUFFIX}{tag}{PART_SUFFIX}")
    with translate_os_errors(part.parent):
        part.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        for other in find_downloads(beside) - {part}:
            other.unlink()  # the file was replaced since
        is_continued = part.exists()
        with part.open("a+b") as file:
            _complete(file, partial(files.read_file, path), size, observer)
    try:
        use(_read(part))
    except BackendError as error:
        if not is_damage(error):
            raise
        part.unlink(missing_ok=True)
        if not is_continued:
            raise
        # A power loss may have damaged the earlier part, so the copy is not to blame.
        download_file(files, path, beside, observer, use)
    part.unlink(missing_ok=True)


def _read(part: Path) -> Iterator[bytes]:
    with translate_os_errors(part), part.open("rb") as file:
        yield from iter(partial(file.read, _CHUNK_BYTES), b"")


def _complete(
    file: IO[bytes],
    read: Callable[[int], Generator[bytes]],
    size: int,
    observer: Observer,
) -> None:
    """Reconnect for as long as each connection delivers something."""
    if not size:  # a proxy may answer HEAD so, and the file may be complete already
        file.truncate(0)
    while (start := file.seek(0, os.SEEK_END)) < size or not size:
        observer.require_space(size - start)
        try:
            with closing(read(start)) as chunks:
                _append(file, chunks, size, observer)
        except Unavailable:
            if file.tell() == start:
                raise
        else:
            return


def _append(
    file: IO[bytes], chunks: Iterable[bytes], size: int, observer: Observer
) -> None:
    for chunk in _checking(chunks, observer):
        observer.advance(file.write(chunk), file.tell(), size)


def _checking(chunks: Iterable[bytes], observer: Observer) -> Iterator[bytes]:
    for chunk in chunks:
        observer.check()
        yield chunk

"""Snapshots in a folder of this machine: CLUSTER-UUID/TIME-rREVISION.db and .json.

The folder is the truth. A snapshot counts as soon as both of its files have their
names, which they get last: a `.part` is not finished.
"""

import json
import os
import shutil
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from clusters.core.errors import Unavailable
from clusters.core.snapshots import KEY, Manifest
from clusters.core.text import say
from clusters.disk import read_json, start_writeback, sync_folder, translate_os_errors
from clusters.snapshots.arriving import UploadStaging
from clusters.snapshots.checksum import Checksum

PART_SUFFIX = ".part"
_DATA_SUFFIX, _MANIFEST_SUFFIX = ".db", ".json"
# The disk works on so much while the next piece comes.
_WRITEBACK_BYTES = 8 * 1024**2


class SnapshotFolder:
    """All snapshots below one folder."""

    def __init__(self, root: Path) -> None:
        self._root = root
        self.uploads = UploadStaging(root)

    @property
    def root(self) -> Path:
        return self._root

    def keys(self) -> frozenset[str]:
        """FOLDER/NAME of each that is whole, whoever has put it there."""
        return frozenset(
            key for folder in self._folders() for key in _iter_complete_keys(folder)
        )

    def manifest(self, key: str) -> Manifest | None:
        """What is known of one; None when that is not readable, or not of its file."""
        try:
            found = Manifest.from_json(read_json(self._path(key, _MANIFEST_SUFFIX)))
            size = self.data(key).stat().st_size
        except (OSError, ValueError):
            return None
        return found if found.size == size else None

    def data(self, key: str) -> Path:
        """The file that etcdutl restores."""
        return self._path(key, _DATA_SUFFIX)

    def free(self) -> int:
        """How many bytes are left on its disk."""
        self._root.mkdir(mode=0o700, parents=True, exist_ok=True)
        return shutil.disk_usage(self._root).free

    def save(
        self,
        manifest: Manifest,
        chunks: Iterable[bytes],
        guard: Callable[[], None],
        complete: Callable[[Manifest], Manifest] = lambda manifest: manifest,
    ) -> Manifest:
        """Write what comes, check it, and only then give it its name.

        `guard` raises when somebody else has taken over meanwhile. `complete` adds to
        the manifest what was not known before the copy; it raises if that is missing.
        """
        data, manifest_path = (
            self.data(manifest.key),
            self._path(manifest.key, _MANIFEST_SUFFIX),
        )
        data_part, manifest_part = _part_path(data), _part_path(manifest_path)
        with translate_os_errors(data.parent):
            data.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            try:
                size, digest = _write_data(data_part, chunks)
                manifest = complete(replace(manifest, size=size, sha256=digest))
                _write_manifest(manifest_part, manifest)
                guard()
                data_part.rename(data)
                manifest_part.rename(manifest_path)
            finally:
                data_part.unlink(missing_ok=True)
                manifest_part.unlink(missing_ok=True)
            sync_folder(data.parent)
        return manifest

    def store_upload(self, manifest: Manifest, upload: Path) -> None:
        """Keep the only snapshot of a new cluster: a file that was checked, alone in a
        folder on the same disk, which gets its name once all is in it."""
        staging, folder = upload.parent, self.data(manifest.key).parent
        with translate_os_errors(folder):
            upload.rename(staging / self.data(manifest.key).name)
            _write_manifest(
                staging / self._path(manifest.key, _MANIFEST_SUFFIX).name, manifest
            )
            sync_folder(staging)
            staging.rename(folder)
            sync_folder(self._root)

    def protections(self, key: str) -> set[str]:
        """The manifest fields that are set and protect a snapshot from retention."""
        stored = read_json(self._path(key, _MANIFEST_SUFFIX))
        return {name for name in ("pinned", "keys_dropped_at") if stored.get(name)}

    def change(self, key: str, **changes: Any) -> None:
        """Update fields of a manifest. The caller excludes other writers."""
        found = self.manifest(key)
        if found is None or replace(found, **changes) == found:
            return
        manifest_path = self._path(key, _MANIFEST_SUFFIX)
        # Not a `.part`: cleanup would rename that while it is half written.
        part = manifest_path.with_name(f".{manifest_path.name}.new")
        with translate_os_errors(self._root):
            _write_manifest(part, replace(found, **changes))
            part.rename(manifest_path)

    def remove(self, key: str) -> None:
        """Done already is done. Without its manifest it counts no more."""
        with translate_os_errors(self._root):
            self._path(key, _MANIFEST_SUFFIX).unlink(missing_ok=True)
            self.data(key).unlink(missing_ok=True)
            with suppress(OSError):  # others are in it
                self.data(key).parent.rmdir()

    def discard_partial(self, key: str) -> None:
        """Drop what a killed worker has begun of one."""
        for final_path in (self.data(key), self._path(key, _MANIFEST_SUFFIX)):
            _part_path(final_path).unlink(missing_ok=True)

    def clean_up(self, key: str) -> None:
        """Finish or drop what a killed worker left of a snapshot that nobody writes.

        The data file is renamed only after the manifest is complete.
        """
        data, manifest_path = (
            self._root / f"{key}{suffix}" for suffix in (_DATA_SUFFIX, _MANIFEST_SUFFIX)
        )
        with translate_os_errors(self._root), suppress(FileNotFoundError):
            _part_path(data).unlink(missing_ok=True)
            if data.exists() and not manifest_path.exists():
                _part_path(manifest_path).rename(manifest_path)
            _part_path(manifest_path).unlink()

    def unfinished(self) -> frozenset[str]:
        """The keys of snapshots that have a partial file."""
        return frozenset(
            f"{folder.name}/{Path(part.stem).stem}"
            for folder in self._folders()
            for part in folder.glob(f"*{PART_SUFFIX}")
        )

    def _folders(self) -> Iterator[Path]:
        with suppress(FileNotFoundError):
            folders = (
                path
                for path in self._root.iterdir()
                if path.is_dir() and path.name != "lost+found"
            )
            # Files that are being uploaded have a folder of their own (arriving.py).
            yield from (path for path in folders if not path.name.startswith("."))

    def _path(self, key: str, suffix: str) -> Path:
        if KEY.fullmatch(key) is None:
            raise ValueError(f"not the key of a snapshot: {key!r}")
        return self._root / f"{key}{suffix}"


def _part_path(path: Path) -> Path:
    return path.with_name(path.name + PART_SUFFIX)


def _iter_complete_keys(folder: Path) -> Iterator[str]:
    try:
        names = set(os.listdir(folder))  # noqa: PTH208 (names are all it takes)
    except FileNotFoundError:  # its last snapshot was just deleted
        return
    for name in names:
        stem = name.removesuffix(_DATA_SUFFIX)
        key = f"{folder.name}/{stem}"
        if stem != name and f"{stem}{_MANIFEST_SUFFIX}" in names and KEY.fullmatch(key):
            yield key


def _write_data(path: Path, chunks: Iterable[bytes]) -> tuple[int, str]:
    """The size and the SHA-256 of the whole file; Unavailable when it is not whole."""
    checksum, size, flushed = Checksum(), 0, 0
    with path.open("xb") as file:
        for chunk in chunks:
            file.write(chunk)
            size += len(chunk)
            checksum.update(chunk)
            if size - flushed >= _WRITEBACK_BYTES:
                start_writeback(file.fileno(), flushed, size)
                flushed = size
        file.flush()
        os.fsync(file.fileno())
    if not checksum.is_valid:
        text = say("The received snapshot is corrupt: its checksum does not match.")
        raise Unavailable(text, code="snapshot_damaged")
    return size, checksum.file_sha256


def _write_manifest(path: Path, manifest: Manifest) -> None:
    with path.open("w") as file:
        json.dump(manifest.as_json(), file, indent=2)
        file.flush()
        os.fsync(file.fileno())

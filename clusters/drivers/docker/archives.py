"""Tar archives for copying files to and from containers."""

import io
import tarfile
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path, PurePosixPath
from typing import IO

from clusters.core.errors import BackendError
from clusters.core.hosts.container import FILES_FOLDER
from clusters.core.text import quote, say
from clusters.drivers.base import Files, ProgressCallback, StopCheck, encode_files
from clusters.drivers.restore_support import restore_stopped_error

_CHUNK_SIZE = 1024**2
_STAGING_FILE = f"{FILES_FOLDER}/.new"


def get_top_folders(paths: Iterable[str]) -> tuple[str, ...]:
    """Return the top-level folders that contain the files; none is nested."""
    parents = sorted({_parse_path(path).parent for path in paths})
    tops = [
        p for p in parents if not any(p.is_relative_to(q) and p != q for q in parents)
    ]
    return tuple(map(str, tops))


def pack_by_folder(files: Mapping[str, str]) -> dict[str, bytes]:
    """Return one archive of world-readable files per top-level folder."""
    return {
        top: _pack_public(
            {
                str(_parse_path(path).relative_to(top)): content
                for path, content in files.items()
                if _parse_path(path).is_relative_to(top)
            }
        )
        for top in get_top_folders(files)
    }


def pack_private(files: Files, uid: int) -> bytes:
    """Return an archive of one folder that only the user `uid` can access.

    Docker cannot rename; it unlinks a file and then writes the new one. Each file is
    therefore written under a temporary name and then hard-linked, so it is missing only
    between two system calls and is never incomplete.
    """
    for name in files:
        if not name or "/" in name or name.startswith("."):
            raise _invalid_name_error(name)
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        archive.addfile(_entry(FILES_FOLDER, tarfile.DIRTYPE, 0o700, uid))
        for name, content in encode_files(files).items():
            _add_file(archive, _STAGING_FILE, content, 0o600, uid)
            link = _entry(f"{FILES_FOLDER}/{name}", tarfile.LNKTYPE, 0o600, uid)
            link.linkname = _STAGING_FILE
            archive.addfile(link)
        # An archive cannot delete the temporary name, only replace it.
        _add_file(archive, _STAGING_FILE, b"", 0o600, uid)
    return packed.getvalue()


def pack_stream(
    name: str, file: Path, uid: int, progress: ProgressCallback, stop: StopCheck
) -> Iterator[bytes]:
    """Stream an archive of one local file without loading it into memory."""
    entry = _entry(name, tarfile.REGTYPE, 0o600, uid)
    total = entry.size = file.stat().st_size
    yield entry.tobuf()
    current = 0
    with file.open("rb") as opened:
        while chunk := opened.read(_CHUNK_SIZE):
            if stop():
                raise restore_stopped_error()
            yield chunk
            current += len(chunk)
            progress({"current": current, "total": total, "unit": "bytes"})
    # Pad to a full block, then add the two empty blocks that end an archive.
    yield bytes(-current % tarfile.BLOCKSIZE + 2 * tarfile.BLOCKSIZE)


def unpack_single_file(packed: Iterable[bytes]) -> Iterator[bytes]:
    """Stream the content of an archive's only file."""
    for _, file in iter_entries(packed):
        while file is not None and (chunk := file.read(_CHUNK_SIZE)):
            yield chunk


def iter_entries(
    packed: Iterable[bytes],
) -> Iterator[tuple[tarfile.TarInfo, IO[bytes] | None]]:
    """Yield each entry; its file is readable until the next entry is requested."""
    with tarfile.open(
        fileobj=_ChunkReader(packed), mode="r|", bufsize=_CHUNK_SIZE
    ) as archive:
        for entry in archive:
            yield entry, archive.extractfile(entry) if entry.isfile() else None


class _ChunkReader(io.RawIOBase):
    """A readable file object over an iterable of byte chunks."""

    def __init__(self, chunks: Iterable[bytes]) -> None:
        self._chunks = iter(chunks)
        self._buffer = bytearray()

    def read(self, size: int = -1) -> bytes:
        while size < 0 or len(self._buffer) < size:
            chunk = next(self._chunks, b"")
            if not chunk:
                size = len(self._buffer)
            self._buffer += chunk
        read = bytes(self._buffer[:size])
        del self._buffer[:size]
        return read


def _pack_public(files: Mapping[str, str]) -> bytes:
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        parents = {p for name in files for p in PurePosixPath(name).parents}
        for folder in sorted(parents - {PurePosixPath()}):
            archive.addfile(_entry(str(folder), tarfile.DIRTYPE, 0o755))
        for name, text in files.items():
            _add_file(archive, name, text.encode(), 0o644)
    return packed.getvalue()


def _entry(name: str, kind: bytes, mode: int, uid: int = 0) -> tarfile.TarInfo:
    entry = tarfile.TarInfo(name)
    entry.type, entry.mode, entry.uid = kind, mode, uid
    return entry


def _add_file(
    archive: tarfile.TarFile, name: str, content: bytes, mode: int, uid: int = 0
) -> None:
    entry = _entry(name, tarfile.REGTYPE, mode, uid)
    entry.size = len(content)
    archive.addfile(entry, io.BytesIO(content))


def _parse_path(path: str) -> PurePosixPath:
    """Parse a path, which must be absolute and in a folder that can be a volume."""
    parsed = PurePosixPath(path)
    if (
        not parsed.is_absolute()
        or ".." in parsed.parts
        or len(parsed.parts) <= _ROOT_FILE_PARTS
    ):
        raise _invalid_name_error(path)
    return parsed


# A file directly under the root is rejected: the root cannot be a volume.
_ROOT_FILE_PARTS = 2


def _invalid_name_error(path: str) -> BackendError:
    return BackendError(
        say("“{path}” is not a valid file name.", path=quote(path, 80)),
        code="name_invalid",
    )

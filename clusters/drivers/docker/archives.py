"""Files for containers, as the archives in which an engine takes them."""

import io
import tarfile
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path, PurePosixPath
from typing import IO

from clusters.core.errors import BackendError
from clusters.core.text import quote, say
from clusters.drivers.base import ProgressCallback, StopCheck
from clusters.drivers.restoring import restore_stopped_error

# Below the data of a member, which is all that it has of its own.
FILES_FOLDER = "discovery"

_CHUNK_SIZE = 1024**2
_PUBLIC_MODES = (0o755, 0o644)
_PRIVATE_MODES = (0o700, 0o600)


def get_top_folders(paths: Iterable[str]) -> tuple[str, ...]:
    """The folders that must take files; none is below another."""
    parents = sorted({_parse_path(path).parent for path in paths})
    tops = [
        p for p in parents if not any(p.is_relative_to(q) and p != q for q in parents)
    ]
    return tuple(map(str, tops))


def pack_by_folder(files: Mapping[str, str]) -> dict[str, bytes]:
    """An archive for each of the folders, whose files everyone may read."""
    return {
        top: _pack(
            {
                str(_parse_path(path).relative_to(top)): content
                for path, content in files.items()
                if _parse_path(path).is_relative_to(top)
            },
            _PUBLIC_MODES,
        )
        for top in get_top_folders(files)
    }


def pack_private(files: Mapping[str, str]) -> bytes:
    """An archive of one folder, which nobody but its owner may enter."""
    for name in files:
        if len(PurePosixPath(name).parts) != 1 or name in {"..", "/"}:
            raise _invalid_name_error(name)
    named = {f"{FILES_FOLDER}/{name}": content for name, content in files.items()}
    return _pack(named, _PRIVATE_MODES)


def pack_stream(
    name: str, file: Path, progress: ProgressCallback, stop: StopCheck
) -> Iterator[bytes]:
    """An archive of one file of this machine, which is never whole in memory."""
    entry = tarfile.TarInfo(name)
    total = entry.size = file.stat().st_size
    entry.mode = 0o600
    yield entry.tobuf()
    current = 0
    with file.open("rb") as opened:
        while chunk := opened.read(_CHUNK_SIZE):
            if stop():
                raise restore_stopped_error()
            yield chunk
            current += len(chunk)
            progress({"current": current, "total": total, "unit": "bytes"})
    # To a whole block, and two empty ones for the end.
    yield bytes(-current % tarfile.BLOCKSIZE + 2 * tarfile.BLOCKSIZE)


def unpack_single_file(packed: Iterable[bytes]) -> Iterator[bytes]:
    """That of the one file in an archive, which is never whole in memory."""
    for _, file in iter_entries(packed):
        while file is not None and (chunk := file.read(_CHUNK_SIZE)):
            yield chunk


def iter_entries(
    packed: Iterable[bytes],
) -> Iterator[tuple[tarfile.TarInfo, IO[bytes] | None]]:
    """Each entry of an archive; a file can be read until the next one is requested."""
    with tarfile.open(
        fileobj=_ChunkReader(packed), mode="r|", bufsize=_CHUNK_SIZE
    ) as archive:
        for entry in archive:
            yield entry, archive.extractfile(entry) if entry.isfile() else None


class _ChunkReader(io.RawIOBase):
    """Pieces as something that is read."""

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


def _pack(files: Mapping[str, str], modes: tuple[int, int]) -> bytes:
    folder_mode, file_mode = modes
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        parents = {p for name in files for p in PurePosixPath(name).parents}
        for folder in sorted(parents - {PurePosixPath()}):
            entry = tarfile.TarInfo(str(folder))
            entry.type, entry.mode = tarfile.DIRTYPE, folder_mode
            archive.addfile(entry)
        for name, text in files.items():
            content = text.encode()
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode = len(content), file_mode
            archive.addfile(entry, io.BytesIO(content))
    return packed.getvalue()


def _parse_path(path: str) -> PurePosixPath:
    """An absolute one, in a folder that can be a volume."""
    parsed = PurePosixPath(path)
    if (
        not parsed.is_absolute()
        or ".." in parsed.parts
        or len(parsed.parts) <= _ROOT_FILE_PARTS
    ):
        raise _invalid_name_error(path)
    return parsed


# The root, a folder, a file: the root itself cannot be a volume.
_ROOT_FILE_PARTS = 2


def _invalid_name_error(path: str) -> BackendError:
    return BackendError(
        say("“{path}” is not a valid file name.", path=quote(path, 80)),
        code="name_invalid",
    )

"""Read and write files named on the command line."""

import os
import shutil
import sys
import tempfile
from collections.abc import Iterator, Mapping
from functools import partial
from pathlib import Path

from clusters.core.errors import Problem, SpecError
from clusters.core.text import say

STANDARD_INPUT = "-"
_CHUNK_BYTES = 1 << 20


def read_text_file(path: str, *, field: str) -> str:
    """Return a file's UTF-8 text; raise SpecError for `field` if unreadable."""
    if path == STANDARD_INPUT:
        return sys.stdin.read()
    try:
        return Path(path).read_text(encoding="utf-8")
    except (OSError, UnicodeDecodeError) as error:
        raise _unreadable(path, field, error) from error


def read_file_head(path: str, *, field: str, max_bytes: int) -> bytes:
    """Return the first `max_bytes` bytes of a file without decoding them."""
    try:
        if path == STANDARD_INPUT:
            # A replaced stdin, such as a StringIO in tests, has no binary buffer.
            raw = getattr(sys.stdin, "buffer", None)
            return raw.read(max_bytes) if raw else sys.stdin.read(max_bytes).encode()
        with Path(path).open("rb") as file:
            return file.read(max_bytes)
    except OSError as error:
        raise _unreadable(path, field, error) from error


def read_chunks(path: str, *, field: str) -> Iterator[bytes]:
    """Yield a file of any size in chunks."""
    try:
        if path == STANDARD_INPUT:
            yield from iter(partial(sys.stdin.buffer.read, _CHUNK_BYTES), b"")
            return
        with Path(path).open("rb") as file:
            yield from iter(partial(file.read, _CHUNK_BYTES), b"")
    except OSError as error:
        raise _unreadable(path, field, error) from error


def find_sibling(path: str, name: str) -> str:
    """Return the readable file `name` in the same folder as `path`, or ""."""
    found = Path(path).parent / name
    is_readable = (
        path != STANDARD_INPUT and os.access(found, os.R_OK) and found.is_file()
    )
    return str(found) if is_readable else ""


def _unreadable(path: str, field: str, error: Exception) -> SpecError:
    text = say("Cannot read {path}: {why}", path=path[:200], why=str(error))
    return SpecError([Problem(field=field, code="file_unreadable", text=text)])


def copy_file(source: Path, target: Path) -> None:
    """Copy a file, deleting a partial copy on failure."""
    try:
        shutil.copyfile(source, target)
    except OSError as error:
        if target.is_file() and not target.samefile(source):
            target.unlink()
        text = say("Cannot write {path}: {why}", path=str(target), why=str(error))
        problem = Problem(field="file", code="file_unwritable", text=text)
        raise SpecError([problem]) from error


def write_files(
    folder: Path, files: Mapping[str, str], *, is_private: bool = False
) -> list[Path]:
    """Write files, creating the folder if needed; replace none until all exist."""
    try:
        folder.mkdir(mode=0o700 if is_private else 0o777, parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=folder) as staging:
            for name, content in files.items():
                Path(staging, name).touch(mode=0o600 if is_private else 0o666)
                Path(staging, name).write_text(content, encoding="utf-8")
            return [Path(staging, name).replace(folder / name) for name in files]
    except OSError as error:
        text = say("Cannot write {path}: {why}", path=str(folder), why=str(error))
        problem = Problem(field="to", code="file_unwritable", text=text)
        raise SpecError([problem]) from error

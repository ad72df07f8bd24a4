"""Read and write files named on the command line."""

import os
import shutil
import sys
from collections.abc import Iterator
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
    folder: str, files: tuple[tuple[str, str], ...], *, is_private: bool = False
) -> list[Path]:
    """Write the files into a folder, creating it if needed; return their paths."""
    written = []
    try:
        Path(folder).mkdir(parents=True, exist_ok=True)
        for name, content in files:
            path = Path(folder) / name
            if is_private:
                path.unlink(missing_ok=True)
                path.touch(mode=0o600, exist_ok=False)
            path.write_text(content, encoding="utf-8")
            written.append(path)
    except OSError as error:
        text = say("Cannot write {path}: {why}", path=folder, why=str(error))
        problem = Problem(field="to", code="file_unwritable", text=text)
        raise SpecError([problem]) from error
    return written

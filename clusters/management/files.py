"""Files that are named on a command line."""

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
    """The text of a file in UTF-8; SpecError at the field that named it."""
    if path == STANDARD_INPUT:
        return sys.stdin.read()
    try:
        return Path(path).read_text(encoding="utf-8")
    except (OSError, UnicodeDecodeError) as error:
        raise _unreadable(path, field, error) from error


def read_file_head(path: str, *, field: str, max_bytes: int) -> bytes:
    """The beginning of a file as it lies there, whatever letters it is written in."""
    try:
        if path == STANDARD_INPUT:
            # What replaces the standard input, such as a text in a test, has no bytes.
            raw = getattr(sys.stdin, "buffer", None)
            return raw.read(max_bytes) if raw else sys.stdin.read(max_bytes).encode()
        with Path(path).open("rb") as file:
            return file.read(max_bytes)
    except OSError as error:
        raise _unreadable(path, field, error) from error


def read_chunks(path: str, *, field: str) -> Iterator[bytes]:
    """A file of any size, piece by piece."""
    try:
        if path == STANDARD_INPUT:
            yield from iter(partial(sys.stdin.buffer.read, _CHUNK_BYTES), b"")
            return
        with Path(path).open("rb") as file:
            yield from iter(partial(file.read, _CHUNK_BYTES), b"")
    except OSError as error:
        raise _unreadable(path, field, error) from error


def find_sibling(path: str, name: str) -> str:
    """The file of that name in the same folder; empty when none can be read there."""
    found = Path(path).parent / name
    is_readable = (
        path != STANDARD_INPUT and os.access(found, os.R_OK) and found.is_file()
    )
    return str(found) if is_readable else ""


def _unreadable(path: str, field: str, error: Exception) -> SpecError:
    text = say("Cannot read {path}: {why}", path=path[:200], why=str(error))
    return SpecError([Problem(field=field, code="file_unreadable", text=text)])


def copy_file(source: Path, target: Path) -> None:
    """Copy a file as it is; what could not be written whole does not stay."""
    try:
        shutil.copyfile(source, target)
    except OSError as error:
        if target.is_file() and not target.samefile(source):
            target.unlink()
        text = say("Cannot write {path}: {why}", path=str(target), why=str(error))
        problem = Problem(field="file", code="file_unwritable", text=text)
        raise SpecError([problem]) from error


def write_files(folder: str, files: tuple[tuple[str, str], ...]) -> list[Path]:
    """Write each file into a folder, which is made; where each was written."""
    written = []
    try:
        Path(folder).mkdir(parents=True, exist_ok=True)
        for name, content in files:
            path = Path(folder) / name
            path.write_text(content, encoding="utf-8")
            written.append(path)
    except OSError as error:
        text = say("Cannot write {path}: {why}", path=folder, why=str(error))
        problem = Problem(field="to", code="file_unwritable", text=text)
        raise SpecError([problem]) from error
    return written

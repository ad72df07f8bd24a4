"""Read and write files named on the command line, on the user's machine."""

import io
from collections.abc import Iterable, Iterator, Mapping
from functools import partial
from pathlib import Path

from clusters.core.audit.redaction import hide_azure_secrets
from clusters.core.byte_order import get_marked_encoding, without_mark
from clusters.core.errors import Problem, SpecError
from clusters.core.text import Text, say
from clusters.disk import describe_os_error
from clusters.management.terminal.current import current_terminal
from clusters.management.terminal.interface import CHUNK_BYTES, STANDARD_INPUT

__all__ = [
    "STANDARD_INPUT",
    "copy_file",
    "find_sibling",
    "get_size",
    "is_typed",
    "read_chunks",
    "read_file_head",
    "read_text_file",
    "write_chunks",
    "write_files",
]

MAX_TEXT_BYTES = 4 << 20


def is_typed(path: str | None) -> bool:
    """Return whether the file is standard input, and that is a terminal."""
    return path == STANDARD_INPUT and current_terminal().is_interactive()


def read_text_file(path: str, *, field: str, keeps_mark: bool = False) -> str:
    """Return a file's text; raise SpecError for `field` if it is unreadable.

    It is UTF-8 unless its byte order mark says otherwise.
    """
    content = read_file_head(path, field=field, max_bytes=MAX_TEXT_BYTES + 1)
    if len(content) > MAX_TEXT_BYTES:
        reason = say(
            "{path} is empty or has more than {most} bytes.",
            path=path[:200],
            most=MAX_TEXT_BYTES,
        )
        raise SpecError([Problem(field=field, code="file_unreadable", text=reason)])
    newline = "" if path == STANDARD_INPUT else None
    encoding = get_marked_encoding(content)
    try:
        text = io.TextIOWrapper(io.BytesIO(content), encoding, newline=newline).read()
    except UnicodeDecodeError as error:
        raise _unreadable(path, field, error) from error
    return text if keeps_mark else without_mark(text)


def read_file_head(path: str, *, field: str, max_bytes: int) -> bytes:
    """Return the first `max_bytes` bytes of a file without decoding them."""
    try:
        return b"".join(current_terminal().read_file(path, max_bytes))
    except (OSError, UnicodeDecodeError) as error:
        raise _unreadable(path, field, error) from error


def read_chunks(path: str, *, field: str) -> Iterator[bytes]:
    """Yield a file of any size in chunks."""
    try:
        yield from current_terminal().read_file(path)
    except (OSError, UnicodeDecodeError) as error:
        raise _unreadable(path, field, error) from error


def get_size(path: str) -> int:
    """Return a file's size before it is read, or 0 if that is unknown."""
    return 0 if path == STANDARD_INPUT else current_terminal().inspect(path).size or 0


def find_sibling(path: str, name: str) -> str:
    """Return the readable file `name` in the same folder as `path`, or ""."""
    if path == STANDARD_INPUT:
        return ""
    sibling = str(Path(path).parent / name)
    found = current_terminal().inspect(sibling)
    return sibling if found.is_file and found.is_readable else ""


def copy_file(source: Path, target: Path) -> None:
    """Copy a file of the panel to the user's machine, for its owner only."""
    size, is_private = source.stat().st_size, current_terminal().writes_private_files
    with source.open("rb") as file:
        chunks = iter(partial(file.read, CHUNK_BYTES), b"")
        write_chunks(target, chunks, size=size, field="file", is_private=is_private)


def write_chunks(
    target: Path,
    chunks: Iterable[bytes],
    *,
    field: str,
    size: int = 0,
    is_private: bool = False,
) -> None:
    """Write a file of any size, leaving no partial file on failure."""
    try:
        current_terminal().write_file(str(target), chunks, size, is_private=is_private)
    except OSError as error:
        raise _unwritable(target, field, error) from error


def write_files(
    folder: Path, files: Mapping[str, str], *, is_private: bool = False
) -> list[Path]:
    """Write files, creating the folder if needed; replace none until all exist."""
    try:
        current_terminal().write_files(str(folder), files, is_private=is_private)
    except OSError as error:
        raise _unwritable(folder, "to", error) from error
    return [folder / name for name in files]


def _unreadable(path: str, field: str, error: Exception) -> SpecError:
    path = hide_azure_secrets(path)  # a secret may be given instead of its file
    text = say("Cannot read {path}: {why}", path=path[:200], why=_reason(error))
    return SpecError([Problem(field=field, code="file_unreadable", text=text)])


def _unwritable(path: Path, field: str, error: OSError) -> SpecError:
    text = say("Cannot write {path}: {why}", path=str(path), why=_reason(error))
    return SpecError([Problem(field=field, code="file_unwritable", text=text)])


def _reason(error: Exception) -> Text | str:
    terminal = current_terminal()
    if isinstance(error, PermissionError) and not terminal.has_token:
        return describe_os_error(error, terminal.uid)
    return hide_azure_secrets(str(error))

"""Durable file writes, and translation of OS errors into BackendError."""

import errno
import json
import os
import pwd
import secrets
import shutil
import stat
import sys
import tempfile
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from itertools import takewhile
from pathlib import Path
from typing import IO, Any

from clusters.core.errors import BackendError
from clusters.core.text import NOTHING, Text, quote, say

# Start writeback after this many bytes, so the disk works while more data arrives.
_WRITEBACK_BYTES = 8 * 1024**2


@contextmanager
def translate_os_errors(root: Path) -> Iterator[None]:
    """Convert OSError into a BackendError with a code and advice."""
    try:
        yield
    except OSError as error:
        path = str(error.filename or root)
        reason = error.strerror or str(error)
        code, advice = _ERRNO_ADVICE.get(error.errno or 0, ("host_refused", NOTHING))
        raise BackendError(
            say("{path}: {why}.", path=path, why=quote(reason)),
            code=code,
            advice=advice,
        ) from error


_FREE_SPACE_ADVICE = say("Free up space on the disk with the panel's data folder.")
_PERMISSION_ADVICE = say("Give the panel's user write permission for this folder.")
_ERRNO_ADVICE = {
    errno.ENOSPC: ("disk_full", _FREE_SPACE_ADVICE),
    errno.EDQUOT: ("disk_full", _FREE_SPACE_ADVICE),
    errno.EACCES: ("root_not_writable", _PERMISSION_ADVICE),
    errno.EPERM: ("root_not_writable", _PERMISSION_ADVICE),
    errno.EROFS: ("root_not_writable", _PERMISSION_ADVICE),
    errno.ENOTDIR: ("root_not_writable", _PERMISSION_ADVICE),
}


def exists(path: Path) -> bool:
    """Raise an OSError if that cannot be told, as `is_dir` and `is_file` do.

    The methods of Path return False, which could lead to a deletion.
    """
    return bool(_read_mode(path))


def is_dir(path: Path) -> bool:
    return stat.S_ISDIR(_read_mode(path))


def is_file(path: Path) -> bool:
    return stat.S_ISREG(_read_mode(path))


def list_subfolders(root: Path, name: str) -> list[Path]:
    """Return the folders `root/*/name`. Unlike `glob`, report a failing disk."""
    found = []
    with suppress(FileNotFoundError, PermissionError):
        for parent in root.iterdir():
            with suppress(PermissionError):  # such as lost+found
                found += [parent / name] if is_dir(parent / name) else []
    return found


def _read_mode(path: Path) -> int:
    try:
        return path.stat().st_mode
    except ValueError:  # a null character
        return 0
    except OSError as error:
        if error.errno in {errno.ENOENT, errno.ENOTDIR, errno.ELOOP}:
            return 0
        raise


def current_user() -> str:
    return get_user_name(os.geteuid())


def get_user_name(uid: int) -> str:
    """Return the user's name, or the ID if it has no name."""
    try:
        return pwd.getpwuid(uid).pw_name
    except KeyError:  # as in containers
        return str(uid)


def describe_os_error(error: OSError, uid: int | None = None) -> Text:
    """Name the user who lacks a permission: a wrapper script may have changed it.

    Pass `uid` for an error of another process.
    """
    reason = quote(error.strerror or str(error))
    if isinstance(error, PermissionError):
        user = current_user() if uid is None else get_user_name(uid)
        return say("{why} for the user {user}", why=reason, user=user)
    return reason


def free_disk_space(path: str) -> int | None:
    """Return the free bytes on a path's disk, or None if it is inaccessible."""
    try:
        return shutil.disk_usage(path).free
    except OSError:
        return None


def read_json(path: Path) -> dict[str, Any]:
    """Read a JSON object from a file; empty if it is missing or invalid."""
    try:
        with path.open("rb", buffering=0) as file:  # a buffer costs three system calls
            content = json.loads(file.read())
    except OSError, ValueError:
        return {}
    return content if isinstance(content, dict) else {}


def write_json(path: Path, content: Mapping[str, Any], *, durable: bool) -> None:
    """Replace a file atomically. With `durable`, it survives a power loss."""
    temp_path = path.with_name(f".{path.name}-{secrets.token_hex(4)}")
    try:
        with temp_path.open("x") as file:
            json.dump(content, file)
            if durable:
                file.flush()
                os.fsync(file.fileno())
        temp_path.replace(path)
    except OSError:
        with suppress(OSError):
            temp_path.unlink()
        raise
    if durable:
        sync_folder(path.parent)


def write_secret(path: Path, text: str) -> None:
    """Replace a file atomically and durably with one that only its owner can read."""
    with tempfile.NamedTemporaryFile("w", dir=path.parent, delete=False) as file:
        try:
            file.write(text)
            file.flush()
            os.fsync(file.fileno())
            Path(file.name).replace(path)
        finally:
            Path(file.name).unlink(missing_ok=True)
    sync_folder(path.parent)


def write_durably(file: IO[bytes], chunks: Iterable[bytes]) -> int:
    """Fill and fsync a new file, and return its size."""
    size = flushed = 0
    for chunk in chunks:
        size += file.write(chunk)
        if size - flushed >= _WRITEBACK_BYTES:
            _start_writeback(file.fileno(), flushed, size)
            flushed = size
    file.flush()
    os.fsync(file.fileno())
    return size


def _start_writeback(file: int, start: int, end: int) -> None:
    """Start flushing part of a large file, to shorten the final fsync.

    The data is durable only after that fsync.
    """
    if sys.platform == "linux":
        # Despite its name, DONTNEED starts writeback and keeps dirty pages.
        os.posix_fadvise(file, start, end - start, os.POSIX_FADV_DONTNEED)


def make_folder(folder: Path, *, parents: bool = True) -> None:
    """Create a private folder if it is missing, so that it survives a power failure."""
    missing = list(takewhile(lambda p: not p.is_dir(), (folder, *folder.parents)))
    if missing:
        folder.mkdir(mode=0o700, parents=parents, exist_ok=True)
    for created in missing:
        sync_folder(created.parent)


def sync_tree(folder: Path) -> None:
    """Fsync a folder with all files and folders in it."""
    for path in folder.iterdir():
        if path.is_dir():
            sync_tree(path)
        else:
            with path.open("rb") as file:
                os.fsync(file.fileno())
    sync_folder(folder)


def sync_folder(folder: Path) -> None:
    """Fsync a folder so that its entries survive a power failure."""
    try:
        handle = os.open(folder, os.O_RDONLY)
    except PermissionError:  # a folder may be writable but not readable
        return
    try:
        os.fsync(handle)
    except OSError as error:
        if error.errno != errno.EINVAL:  # some file systems cannot sync a folder
            raise
    finally:
        os.close(handle)

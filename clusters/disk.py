"""Files that outlive a power cut, and what the system refuses in a sentence."""

import errno
import json
import os
import secrets
import shutil
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

from clusters.core.errors import BackendError
from clusters.core.text import NOTHING, quote, say


@contextmanager
def translate_os_errors(root: Path) -> Iterator[None]:
    """Turn what the operating system refuses into a sentence with a code."""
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


def free_disk_space(path: str) -> int | None:
    """Free bytes on the disk that holds a path; None if it is not accessible."""
    try:
        return shutil.disk_usage(path).free
    except OSError:
        return None


def read_json(path: Path) -> dict[str, Any]:
    """A JSON object from a file; empty when there is none that can be read."""
    try:
        content = json.loads(path.read_bytes())
    except (OSError, ValueError):
        return {}
    return content if isinstance(content, dict) else {}


def write_json(path: Path, content: Mapping[str, Any], *, durable: bool) -> None:
    """Replace a file whole. `durable` means that it must outlive a power cut."""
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


def start_writeback(file: int, start: int, end: int) -> None:
    """Let the disk begin with a part of a large file, so that its end has less to wait
    for. That it is safe is known after fsync, as ever."""
    if sys.platform == "linux":
        # Pages that wait for the disk are not dropped, whatever the name says.
        os.posix_fadvise(file, start, end - start, os.POSIX_FADV_DONTNEED)


def sync_folder(folder: Path) -> None:
    """Names, too, outlive a power cut only then."""
    handle = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(handle)
    finally:
        os.close(handle)

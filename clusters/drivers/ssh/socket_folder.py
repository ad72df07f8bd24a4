"""Private folders for the local ends of forwards.

A Unix socket in a 0700 folder is closed to other users; a loopback port would not be.
"""

import fcntl
import os
import shutil
import tempfile
from contextlib import suppress
from pathlib import Path

_PREFIX = "etcdpanel-ssh-"
# The path of a socket is limited to about 100 bytes.
_MAX_PARENT_LENGTH = 50


class SocketFolder:
    """A folder that its process keeps locked, so that stale ones can be recognized."""

    def __init__(self) -> None:
        parent = Path(tempfile.gettempdir())
        if len(bytes(parent)) > _MAX_PARENT_LENGTH:
            parent = Path("/tmp")  # noqa: S108 (mkdtemp creates a private folder in it)
        _remove_stale_folders(parent)
        # It gets its final name only once it is locked.
        created = Path(tempfile.mkdtemp(prefix=f".{_PREFIX}", dir=parent))
        self._lock = os.open(created, os.O_RDONLY | os.O_DIRECTORY)
        fcntl.flock(self._lock, fcntl.LOCK_EX)
        self.path = created.rename(parent / created.name.removeprefix("."))

    def remove(self) -> None:
        shutil.rmtree(self.path, ignore_errors=True)
        os.close(self._lock)


def _remove_stale_folders(parent: Path) -> None:
    """Remove this user's folders whose process ended without cleaning up."""
    for path in parent.glob(f"{_PREFIX}{'?' * 8}"):
        with suppress(OSError):
            _remove_if_unlocked(path)


def _remove_if_unlocked(path: Path) -> None:
    folder = os.open(path, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW)
    try:
        if os.fstat(folder).st_uid == os.geteuid():
            fcntl.flock(folder, fcntl.LOCK_EX | fcntl.LOCK_NB)
            _remove_sockets(path)
    finally:
        os.close(folder)


def _remove_sockets(folder: Path) -> None:
    for entry in folder.iterdir():
        if entry.is_socket():
            entry.unlink()
    folder.rmdir()

"""Find the database in a member's data directory named on the command line."""

import fcntl
import os
from pathlib import Path

from clusters.core.errors import Problem, SpecError
from clusters.core.text import say
from clusters.management.files import STANDARD_INPUT

# Relative to the data directory or a subfolder; Bitnami's volume adds `data`.
_LOCATIONS = ("member/snap/db", "data/member/snap/db", "snap/db", "db")


def database_path(named: str) -> str:
    """Return the file to upload; raise SpecError if missing or in use by etcd."""
    if named == STANDARD_INPUT:
        return named
    path = Path(named)
    if os.access(path, os.F_OK) and path.is_dir():
        path = _database_in(path)
    if _is_locked(path):
        text = say(
            "A running member uses {path}, so a copy could be inconsistent. Stop the "
            "member, or use: etcdctl snapshot save FILE",
            path=str(path),
        )
        raise SpecError([Problem(field="file", code="database_in_use", text=text)])
    return str(path)


def _database_in(folder: Path) -> Path:
    for location in _LOCATIONS:
        if os.access(folder / location, os.R_OK):
            return folder / location
    text = say(
        "The folder {path} has no readable member/snap/db. Name a snapshot file or a "
        "member's data directory, and check the permissions.",
        path=str(folder),
    )
    raise SpecError([Problem(field="file", code="file_unreadable", text=text)])


def _is_locked(path: Path) -> bool:
    """Return whether etcd holds its exclusive lock on the database."""
    try:
        if path.is_file():  # opening and closing a pipe would end its writer
            with path.open("rb") as file:
                fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except OSError as error:  # other errors are reported when the file is read
        return isinstance(error, BlockingIOError)
    return False

"""Check whether a folder on this machine has a member's data, and whether it is
readable."""

import errno
import os
import pwd
import shlex
from collections.abc import Mapping
from pathlib import Path

from clusters.core.observed import VolumeSeen
from clusters.core.text import Text, quote, say
from clusters.drivers.base import WRITTEN
from clusters.drivers.process.moved import DATA


def volume_at(folder: Path, labels: Mapping[str, str]) -> VolumeSeen:
    """A volume with its labels, and what is seen of the data in it."""
    name = folder.name
    try:
        holds_data = _has_logs(folder / DATA / WRITTEN)
    except OSError as error:
        refusal = say(
            "Its data exists but cannot be read ({path}: {why}).",
            path=str(error.filename or folder),
            why=quote(error.strerror or str(error)),
        )
        cure = _cure(folder, error)
        return VolumeSeen(
            id=name, name=name, labels=labels, read_error=refusal, advice=cure
        )
    return VolumeSeen(id=name, name=name, labels=labels, holds_data=holds_data)


def _has_logs(folder: Path) -> bool:
    """As etcd decides whether it begins anew."""
    try:
        return any(name.endswith(".wal") for name in os.listdir(folder))  # noqa: PTH208
    except (FileNotFoundError, NotADirectoryError):
        return False


def _cure(folder: Path, error: OSError) -> Text:
    if error.errno not in {errno.EACCES, errno.EPERM}:
        return say("Its disk may be damaged or not mounted. Check the machine.")
    user, path = _user(), shlex.quote(str(folder))
    return say(
        "Change its owner back to the user that runs the panel ({command}).",
        command=f"chown -R {user} {path} && chmod -R u+rwX {path}",
    )


def _user() -> str:
    try:
        return pwd.getpwuid(os.geteuid()).pw_name
    except KeyError:
        return str(os.geteuid())

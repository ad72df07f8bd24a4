"""Find a member's process on this machine, whichever home it was started from."""

import re
from contextlib import suppress
from pathlib import Path

import psutil

from clusters.drivers.base import MemberProcess
from clusters.drivers.process.folders import FolderStore
from clusters.drivers.process.relocation import DATA_FOLDER, VOLUMES_FOLDER
from clusters.drivers.process.volumes import inspect_volume


def search_process(
    volumes: FolderStore, name: str, client_port: int
) -> MemberProcess | None:
    """Return the process that has a volume of this name and this port in its flags."""
    data = re.compile(
        rf"--data-dir=(.+)/{VOLUMES_FOLDER}/{re.escape(name)}/{DATA_FOLDER}"
    )
    port = re.compile(rf"--listen-client-urls=.+:{client_port}")
    for process in psutil.process_iter(["cmdline"]):
        flags = process.info["cmdline"] or ()
        found = next(filter(None, map(data.fullmatch, flags)), None)
        if found and any(map(port.fullmatch, flags)):
            root = _follow_rename(process, Path(found[1]))
            return _describe(process.pid, volumes, root, name)
    return None


def _follow_rename(process: psutil.Process, root: Path) -> Path:
    """Return the host's folder; a member's working directory is two levels below."""
    with suppress(psutil.Error, IndexError):
        return root if root.exists() else Path(process.cwd()).parents[1]
    return root


def _describe(pid: int, own: FolderStore, root: Path, name: str) -> MemberProcess:
    volumes, labels = own.with_root(root / VOLUMES_FOLDER), {}
    folder = volumes.path(name)
    with suppress(OSError):  # the home of another user
        labels = volumes.read_metadata(name).get("labels", {})
    return MemberProcess(
        pid=pid,
        folder=str(folder),
        volume=inspect_volume(folder, labels),
        is_in_other_home=folder.resolve() != own.path(name).resolve(),
    )

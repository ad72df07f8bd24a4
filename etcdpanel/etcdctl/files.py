"""Private files that exist until this process ends, also after `exec` or SIGKILL."""

import os
import shutil
import tempfile
from collections.abc import Mapping
from pathlib import Path

from clusters.memory_files import create_memory_file, has_memory_files
from etcdpanel.home import write_private


def create_process_files(contents: Mapping[str, str]) -> dict[str, Path]:
    """Return a path for each content, under the same key."""
    if not contents:
        return {}
    if has_memory_files():
        return {name: _create_in_memory(name, text) for name, text in contents.items()}
    # On macOS, /dev/fd/N can be read only once, and etcdctl rereads at each handshake.
    folder = Path(tempfile.mkdtemp(prefix="etcdpanel-"))
    _remove_after_exit(folder)
    for name, text in contents.items():
        write_private(folder / name, text)
    return {name: folder / name for name in contents}


def _create_in_memory(name: str, text: str) -> Path:
    descriptor, path = create_memory_file(name, text)
    os.set_inheritable(descriptor, True)  # noqa: FBT003 (positional only)
    return path


def _remove_after_exit(folder: Path) -> None:
    """Fork a process that removes the folder once this one has closed a pipe."""
    read_end, write_end = os.pipe()
    if child := os.fork():
        os.close(read_end)
        os.set_inheritable(write_end, True)  # noqa: FBT003 (positional only)
        os.waitpid(child, 0)
        return
    try:
        os.setsid()  # signals to the terminal's process group must not reach it
        if not os.fork():
            for descriptor in (0, 1, 2, write_end):
                os.closerange(descriptor, descriptor + 1)
            os.read(read_end, 1)
            shutil.rmtree(folder, ignore_errors=True)
    finally:
        os._exit(0)

"""The lock that allows one panel per home and records its PID and address."""

import fcntl
import json
import os
from dataclasses import asdict, dataclass
from pathlib import Path

from etcdpanel.home import Home
from etcdpanel.invocation import format_invocation, format_start
from etcdpanel.up.console import LaunchError

EXIT_ALREADY_RUNNING = 3


@dataclass(frozen=True)
class LockHolder:
    """The PID and address of the panel that is running on a home."""

    pid: int
    address: str


class HomeLock:
    """A file lock that the kernel releases however its process exits."""

    def __init__(self, home: Home, address: str) -> None:
        home.create()
        self.descriptor = os.open(lock_file(home), os.O_RDWR | os.O_CREAT, 0o600)
        try:
            fcntl.flock(self.descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            os.close(self.descriptor)
            raise LaunchError(
                already_running_message(home), code=EXIT_ALREADY_RUNNING
            ) from None
        content = json.dumps(asdict(LockHolder(os.getpid(), address)))
        os.ftruncate(self.descriptor, 0)
        os.pwrite(self.descriptor, content.encode(), 0)

    def release(self) -> None:
        os.ftruncate(self.descriptor, 0)
        os.close(self.descriptor)


def lock_file(home: Home) -> Path:
    return home.lock


def get_holder(home: Home) -> LockHolder | None:
    """Return the current lock holder, or None if the file is missing or unlocked."""
    try:
        descriptor = os.open(lock_file(home), os.O_RDWR)
    except FileNotFoundError:
        return None
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        return read_holder(descriptor)
    else:
        return None
    finally:
        os.close(descriptor)


def read_holder(descriptor: int) -> LockHolder:
    try:
        return LockHolder(**json.loads(os.pread(descriptor, 4096, 0)))
    except ValueError:
        # The lock was just taken and its content is not written yet.
        return LockHolder(0, "an address not yet known")


def already_running_message(home: Home) -> str:
    found = get_holder(home) or LockHolder(0, "an address not yet known")
    return (
        f"Another panel runs on {home.path}: pid {found.pid}, {found.address}.\n"
        f"Use that one, stop it with `{format_invocation('stop')}`, "
        "or give this one its own home: "
        f"ETCDPANEL_HOME=/another/folder ETCDPANEL_PORT=8001 {format_start('run')}"
    )

"""`python -m etcdpanel.demote COMMAND ...`: drop root but keep Docker access.

The Docker socket's group ID differs between machines, so a Compose file cannot name it.
This module joins that group, becomes the owner of the panel's home, and runs the
command.
"""

import os
import sys
from contextlib import suppress
from pathlib import Path

from etcdpanel import home as panel_home

SOCKET = Path("/var/run/docker.sock")


def demote_if_locked_out() -> None:
    """Become the home's owner if root has no rights, as in the worker's container."""
    if panel_home.from_environment().is_closed():
        with suppress(PermissionError):  # the command explains it, if it needs the home
            demote()


def demote() -> None:
    owner = panel_home.from_environment().path.stat()
    if os.getuid() == 0 and owner.st_uid != 0:
        groups = {owner.st_gid}
        if SOCKET.exists():
            groups.add(SOCKET.stat().st_gid)
        os.setgroups(sorted(groups))
        os.setgid(owner.st_gid)
        os.setuid(owner.st_uid)
        os.environ["HOME"] = str(panel_home.from_environment().path)


def main(command: list[str]) -> None:
    demote()
    os.execvp(command[0], command)  # noqa: S606  # its own arguments, no shell


if __name__ == "__main__":
    main(sys.argv[1:])

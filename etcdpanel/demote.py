"""`python -m etcdpanel.demote COMMAND ...`: drop root but keep Docker access.

The Docker socket's group ID differs between machines, so a Compose file cannot name it.
This module joins that group, becomes the owner of the panel's home, and runs the
command.
"""

import os
import sys
from pathlib import Path

from etcdpanel import home as panel_home

SOCKET = Path("/var/run/docker.sock")


def main(command: list[str]) -> None:
    owner = panel_home.from_environment().path.stat()
    if os.getuid() == 0 and owner.st_uid != 0:
        groups = {owner.st_gid}
        if SOCKET.exists():
            groups.add(SOCKET.stat().st_gid)
        os.setgroups(sorted(groups))
        os.setgid(owner.st_gid)
        os.setuid(owner.st_uid)
        os.environ["HOME"] = str(panel_home.from_environment().path)
    os.execvp(command[0], command)  # noqa: S606  # its own arguments, no shell


if __name__ == "__main__":
    main(sys.argv[1:])

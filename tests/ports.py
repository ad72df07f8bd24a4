"""Ports of this machine that no other test gets meanwhile.

All test processes draw from one row, in turn: a port comes again only after all others,
so nobody takes it between the moment that it is named and the moment that a server
listens there.
"""

import fcntl
import os
import socket
import tempfile
from contextlib import suppress
from pathlib import Path

# Above the blocks that a panel lends to members by itself, below the range from which
# Linux lends to outgoing connections.
FIRST, END = 25000, 32768
COUNTER_FILE = Path(tempfile.gettempdir()) / f"etcdpanel-test-ports-{os.getuid()}"


def free_port() -> int:
    return free_ports(1)[0]


def free_ports(count: int) -> list[int]:
    """In rising order but for the end of the row, none twice."""
    found: list[int] = []
    with COUNTER_FILE.open("a+b") as counter_file:
        fcntl.flock(counter_file, fcntl.LOCK_EX)
        counter_file.seek(0)
        counter = int(counter_file.read() or 0)
        while len(found) < count:
            port = FIRST + counter % (END - FIRST)
            counter += 1
            if _is_free(port):
                found.append(port)
        counter_file.truncate(0)
        counter_file.write(b"%d" % counter)
    return found


def _is_free(port: int) -> bool:
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        with suppress(OSError):
            probe.bind(("", port))
            return True
    return False

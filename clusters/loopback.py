"""Identifiers that tell whether two processes have the same loopback interface.

An ID is BOOT/NAMESPACE@HOSTNAME. Cloned machines differ in their boot IDs, and a
container differs from its machine in its network namespace.
"""

import os
import socket
import uuid
from pathlib import Path

# Prints the ID on Linux.
LOOPBACK_ID_SCRIPT = (
    "read -r boot </proc/sys/kernel/random/boot_id && "
    'echo "$boot/$(readlink /proc/self/ns/net)@$(uname -n)"'
)


def get_loopback_id() -> str:
    """Return the ID of this process's loopback interface."""
    try:
        boot = Path("/proc/sys/kernel/random/boot_id").read_text().strip()
        interface = f"{boot}/{os.readlink('/proc/self/ns/net')}"  # noqa: PTH115
    except OSError:  # not on Linux
        interface = f"{uuid.getnode():x}/"
    return f"{interface}@{socket.gethostname()}"


def is_same_loopback(one: str, other: str) -> bool:
    """Return whether both IDs are known, and name the same interface."""
    return bool(one) and one.partition("@")[0] == other.partition("@")[0]


def is_earlier_boot(recorded: str, current: str) -> bool:
    """Return whether the IDs have the same host name, but not the same boot."""
    is_same_name = recorded.partition("@")[2] == current.partition("@")[2]
    return is_same_name and recorded.partition("/")[0] != current.partition("/")[0]

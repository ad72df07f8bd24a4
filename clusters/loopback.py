"""Identifiers that tell whether two processes have the same loopback interface.

An ID is BOOT/NAMESPACE@HOSTNAME. Cloned machines differ in their boot IDs, and a
container differs from its machine in its network namespace. A worker in a container
cannot see the engine's namespace, and names a bridge that only that one has.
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


def build_bridge_id(bridge: str) -> str:
    """Return the ID of the namespace on this machine that has the bridge."""
    return f"{get_loopback_id().partition('/')[0]}/{bridge}@"


def is_own_loopback(recorded: str) -> bool:
    """Return whether the ID is known, and is that of this process's interface."""
    boot, _, namespace = recorded.partition("@")[0].partition("/")
    own_boot, _, own_namespace = get_loopback_id().partition("@")[0].partition("/")
    return boot == own_boot and (
        namespace == own_namespace
        or any(namespace == name for _index, name in socket.if_nameindex())
    )


def is_earlier_boot(recorded: str, current: str) -> bool:
    """Return whether the IDs have the same host name, but not the same boot."""
    is_same_name = recorded.partition("@")[2] == current.partition("@")[2]
    return is_same_name and recorded.partition("/")[0] != current.partition("/")[0]

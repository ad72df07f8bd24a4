"""The capabilities of each kind of host.

Code that treats hosts differently tests the capability it depends on, never the kind.
"""

from dataclasses import dataclass


@dataclass(frozen=True, kw_only=True, slots=True)
class HostCapabilities:
    """One row of the table. No field has a default, so a new kind must decide each."""

    # Members are containers: they have container settings and labels, and exports and
    # advice use Docker commands.
    containers: bool
    # etcd comes from an image that the host pulls, not from an installed binary.
    images: bool
    # Each member has its own name and address on a virtual network, listens on etcd's
    # default ports there, and cannot reach the host's loopback interface.
    networks: bool
    # Members on different hosts of this kind need an existing network that spans them.
    needs_overlay: bool
    # The host has a restart policy; without one, the panel restarts stopped members.
    restarts_members: bool
    # Memory and CPU can be limited per member.
    resource_limits: bool
    # Members always run on the panel's own machine.
    local: bool
    # A host of this kind is on the panel's machine if its address is empty or a socket.
    socket_is_local: bool
    # Inspecting a volume shows whether it holds data, without its instance.
    readable_volumes: bool


PROCESS_HOST = HostCapabilities(
    containers=False,
    images=False,
    networks=False,
    needs_overlay=False,
    restarts_members=False,
    resource_limits=False,
    local=True,
    socket_is_local=False,
    readable_volumes=True,
)
DOCKER_HOST = HostCapabilities(
    containers=True,
    images=True,
    networks=True,
    needs_overlay=True,
    restarts_members=True,
    resource_limits=True,
    local=False,
    socket_is_local=True,
    readable_volumes=False,
)
MEMORY_HOST = HostCapabilities(
    containers=True,
    images=True,
    networks=True,
    needs_overlay=False,
    restarts_members=True,
    resource_limits=True,
    local=False,
    socket_is_local=False,
    readable_volumes=False,
)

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
    # Members are systemd units on the host's machine: advice uses systemctl and the
    # paths of core.hosts.systemd_layout.
    units: bool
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
    # Inspecting a volume always shows whether it holds data, and is cheap.
    readable_volumes: bool
    # The panel runs the members. Otherwise it only reaches their client ports.
    managed: bool


PROCESS_HOST = HostCapabilities(
    containers=False,
    units=False,
    images=False,
    networks=False,
    needs_overlay=False,
    restarts_members=False,
    resource_limits=False,
    local=True,
    socket_is_local=False,
    readable_volumes=True,
    managed=True,
)
DOCKER_HOST = HostCapabilities(
    containers=True,
    units=False,
    images=True,
    networks=True,
    needs_overlay=True,
    restarts_members=True,
    resource_limits=True,
    local=False,
    socket_is_local=True,
    readable_volumes=False,
    managed=True,
)
SYSTEMD_HOST = HostCapabilities(
    containers=False,
    units=True,
    images=False,
    networks=False,
    needs_overlay=False,
    restarts_members=True,
    resource_limits=False,
    local=False,
    socket_is_local=False,
    readable_volumes=False,
    managed=True,
)
MEMORY_HOST = HostCapabilities(
    containers=True,
    units=False,
    images=True,
    networks=True,
    needs_overlay=False,
    restarts_members=True,
    resource_limits=True,
    local=False,
    socket_is_local=False,
    readable_volumes=False,
    managed=True,
)
EXTERNAL_HOST = HostCapabilities(
    containers=False,
    units=False,
    images=False,
    networks=False,
    needs_overlay=False,
    restarts_members=False,
    resource_limits=False,
    local=False,
    socket_is_local=False,
    readable_volumes=False,
    managed=False,
)

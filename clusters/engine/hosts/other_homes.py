"""Detect the members of process hosts that run without an instance in this home.

A panel that was restored into a new home has such members.
"""

from contextlib import suppress

from clusters.core.errors import BackendError
from clusters.core.health.lost_data import find_data_volume
from clusters.core.observed import ObservedCluster, RunState
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.drivers.base import Driver, ProcessSearchDriver


def runs_in_other_home(
    spec: ClusterSpec, member: MemberSpec, observed: ObservedCluster, driver: Driver
) -> bool:
    """Return whether a member that answers the panel has its data in another home."""
    host = observed.hosts[member.host]
    instance = host.instances.get(spec.instance(member))
    is_own = instance is not None and instance.state == RunState.RUNNING
    if is_own or member.waits_to_join or not isinstance(driver, ProcessSearchDriver):
        return False
    with suppress(BackendError):  # the host is unusable
        if found := driver.find_process(spec.volume(member), member.client_port):
            return found.is_in_other_home and found.volume.holds_data is not False
        # It runs on the previous panel's machine, or its process is hidden.
        return find_data_volume(spec, member, observed) is None
    return False

"""Remove stale members from a host that was down while their cluster moved on.

Such a host restarts them when it comes back. They have old data and belong to another
cluster by then, but enough of them together would still serve it.
"""

import logging
from collections.abc import Iterator

from clusters.core.errors import BackendError
from clusters.core.names import instance_name
from clusters.core.operations.kinds import select_kinds
from clusters.core.spec import ClusterSpec
from clusters.drivers.base import Driver
from clusters.engine import wiring
from clusters.engine.hosts import provenance
from clusters.models import Cluster, Host, Installation, Operation
from clusters.models.operation import ACTIVE_STATES

log = logging.getLogger(__name__)


def remove_stale_members(host: Host, driver: Driver) -> None:
    """Remove instances of members that now run elsewhere, keeping their data.

    Skips clusters whose automatic repair is paused.
    """
    for cluster in Cluster.objects.filter(hands_off=False).exclude(old_data=[]):
        spec = cluster.to_spec()
        try:
            for name in _find_stale_names(spec, host.name):
                _remove_instance(cluster, spec, name, driver)
        except BackendError as error:
            log.warning("Old members of %s on %s stay: %s", cluster, host, error)


def _find_stale_names(spec: ClusterSpec, host: str) -> Iterator[str]:
    current = {member.name for member in spec.on(host)}
    old = dict.fromkeys(old.member for old in spec.old_data if old.host == host)
    return (name for name in old if name not in current)


def _remove_instance(
    cluster: Cluster, spec: ClusterSpec, name: str, driver: Driver
) -> None:
    """Remove a stale instance by ID, which spares one created concurrently."""
    instance = driver.find_instance(instance_name(spec.name, name))
    if instance is None or not instance.belongs_to(Installation.mark(), spec.name):
        return
    if instance.id == _get_current_instance_id(spec, name) or _may_be_relocating(
        cluster
    ):
        return
    if provenance.find_unrecorded(cluster, [instance]):
        return  # a newer member that this database does not know
    driver.remove_instance(instance.id)
    log.warning("The old member %s was ended: its cluster went on.", instance.name)


def _get_current_instance_id(spec: ClusterSpec, name: str) -> str:
    """Return the current member's instance ID; two hosts may share an engine."""
    member = next((m for m in spec.members if m.name == name), None)
    if member is None:
        return ""
    host = Host.objects.get(name=member.host)
    instance = wiring.driver_for(host).find_instance(spec.instance(member))
    return instance.id if instance else ""


def _may_be_relocating(cluster: Cluster) -> bool:
    """Return whether an operation may be creating members not yet recorded."""
    paused = select_kinds(lambda rules: rules.pauses_health_checks)
    running = Operation.objects.filter(
        cluster_name=cluster.name, state__in=ACTIVE_STATES
    )
    return running.filter(kind__in=paused).exists()

"""Remove what ended drills have left, also after a preemption or a killed worker."""

from contextlib import suppress

from clusters.core.errors import BackendError
from clusters.disk import read_json
from clusters.engine import wiring
from clusters.models import Host, Operation
from clusters.models.operation import ACTIVE_STATES


def clean_up_drills() -> None:
    """List the files before the operations, so that a new drill's are safe."""
    folders = wiring.get_snapshot_catalog().folder.drills
    if not (operations := folders.list_operations()):
        return
    for operation in operations - {str(one.pk) for one in Operation.active_drills()}:
        folders.remove(operation)
        record = folders.member_record(operation)
        with suppress(BackendError, OSError):  # the next call tries again
            if not (member := read_json(record)) or _remove_member(**member):
                record.unlink(missing_ok=True)


def _remove_member(host: str, cluster: str, volume: str) -> bool:
    """Wait for the host, and for an operation whose own member has the same name."""
    hosts = Host.objects.filter(name=host)
    if (usable := hosts.filter(observation__status="usable").first()) is None:
        return not hosts.exists()
    if Operation.objects.filter(cluster_name=cluster, state__in=ACTIVE_STATES).exists():
        return False
    wiring.driver_for(usable).remove_temporary_member(cluster, volume)
    return True

"""Preview the resources that deleting a cluster removes."""

from dataclasses import dataclass

from clusters.core.errors import NotFoundError
from clusters.core.hosts.systemd_layout import unit_name, volume_dir
from clusters.core.provisioning.final_snapshot import FINAL_SNAPSHOT_DAYS
from clusters.core.spec import ClusterSpec, MemberSpec, OldData
from clusters.core.text import say
from clusters.models import Cluster, Host
from clusters.queries.hosts.usage import get_data_folders
from clusters.queries.operations.progress import OperationRow, operation_list


@dataclass(frozen=True, kw_only=True, slots=True)
class RemovedMember:
    """One member with its data location and the ports that it releases."""

    name: str
    host: str
    instance: str
    data: str
    ports: tuple[int, int]


@dataclass(frozen=True, kw_only=True, slots=True)
class RemovalView:
    """Everything that a deletion removes; `kept_network` is one it does not own.

    `old_data` is the retained data of former members, or from before a restore.
    """

    name: str
    generation: int
    in_containers: bool
    members: tuple[RemovedMember, ...]
    network: str
    kept_network: str
    running: OperationRow | None
    unreachable: tuple[str, ...] = ()
    in_units: bool = False
    old_data: tuple[OldData, ...] = ()
    # Another panel manages it, so that it is only disconnected.
    is_taken_over: bool = False
    is_managed: bool = True

    @property
    def awaited_hosts(self) -> list[str]:
        """Return the unreachable hosts that have members."""
        used = {member.host for member in self.members}
        return [host for host in self.unreachable if host in used]

    @property
    def skipped_hosts(self) -> list[str]:
        """Return the unreachable hosts that have only old data."""
        return [host for host in self.unreachable if host not in self.awaited_hosts]

    @property
    def suggests_snapshot(self) -> bool:
        """Return whether the data is removed, so that forms preselect a snapshot."""
        return self.is_managed and not self.is_taken_over

    @property
    def snapshot_days(self) -> int:
        return FINAL_SNAPSHOT_DAYS

    def to_snapshot_choice(self, *, is_ticked: bool) -> bool | None:
        """Return the choice that a form's checkbox means; None is the default."""
        return None if is_ticked and self.suggests_snapshot else is_ticked


def preview_removal(name: str) -> RemovalView:
    cluster = Cluster.objects.filter(name=name).first()
    if cluster is None:
        raise NotFoundError(
            say("There is no cluster named {name}.", name=name[:60]),
            code="no_such_cluster",
        )
    spec = cluster.to_spec()
    newest = operation_list(cluster_name=name, limit=1)[0]
    folders = get_data_folders(spec.hosts) if spec.capabilities.units else {}
    return RemovalView(
        name=cluster.name,
        generation=cluster.generation,
        in_containers=spec.in_containers,
        members=tuple(
            _removed_member(spec, m, folders.get(m.host, ""))
            for m in spec.members
            if m.host
        ),
        network=spec.network_name
        if spec.capabilities.networks and spec.owns_network
        else "",
        kept_network="" if spec.owns_network else spec.network,
        running=next((row for row in newest if not row.is_over), None),
        unreachable=_unreachable_hosts(spec),
        in_units=spec.capabilities.units,
        old_data=spec.old_data,
        is_taken_over=bool(cluster.taken_over_by),
        is_managed=cluster.is_managed,
    )


def _unreachable_hosts(spec: ClusterSpec) -> tuple[str, ...]:
    """Return the hosts with members or old data that failed their last check."""
    names = {*spec.hosts, *(old.host for old in spec.old_data)}
    rows = Host.objects.filter(name__in=names, observation__status="unusable")
    return tuple(rows.order_by("name").values_list("name", flat=True))


def _removed_member(
    spec: ClusterSpec, member: MemberSpec, folder: str
) -> RemovedMember:
    instance, data = spec.instance(member), spec.volume(member)
    if spec.capabilities.units:
        instance, data = unit_name(instance), volume_dir(data, folder)
    return RemovedMember(
        name=member.name,
        host=member.host,
        instance=instance,
        data=data,
        ports=(member.client_port, member.peer_port),
    )

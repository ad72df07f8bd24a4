"""Hosts with their status, etcd versions and free disk space."""

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime

from django.db.models import Func, IntegerField, OuterRef, QuerySet, Subquery

from clusters.core.advice.host_disks import DiskFacts, judge_disk
from clusters.core.capabilities import HostCapabilities
from clusters.core.errors import NotFoundError
from clusters.core.hosts.addresses import Transport
from clusters.core.hosts.systemd_layout import volumes_dir
from clusters.core.names import is_dns_label
from clusters.core.network.engine_address import is_local_url
from clusters.core.observed import HostFacts
from clusters.core.provisioning.default_release import default_version
from clusters.core.quantities import DISK_NEEDED
from clusters.core.request import HostCandidate
from clusters.core.spec import HostKind
from clusters.core.text import say
from clusters.models import Host, Installation, Member, Operation
from clusters.models.db.compiled import compiled_once
from clusters.queries.texts import translate

# In seconds; etcd logs a warning if members differ by more.
_MAX_CLOCK_OFFSET = 1.0


@dataclass(frozen=True, kw_only=True, slots=True)
class OrphanRow:
    """A resource that this panel created but has no record of."""

    kind: str
    name: str
    cluster: str
    state: str


@dataclass(frozen=True, kw_only=True, slots=True)
class HostView:
    """One host. `usable` is None until the first check; sizes are in bytes.

    `room` is the number of additional members that fit on its disk.
    `advertise_address` is the one in effect: the given one, or `detected_address`.
    `host_key` and `jump_host_key` are the pinned fingerprints; `new_host_key` and
    `new_jump_host_key` are set while a server presents a different one.
    """

    name: str
    kind: str
    address: str
    usable: bool | None
    code: str
    reason: str
    cure: str
    engine: str
    versions: tuple[str, ...]
    pullable: tuple[str, ...]
    default_version: str
    image_repository: str
    disk_free: int | None
    disk_size: int | None
    members: int
    orphans: tuple[OrphanRow, ...]
    seen_at: datetime | None
    advertise_address: str = ""
    detected_address: str = ""
    zone: str = ""
    data_folder: str = ""
    is_drained: bool = False
    authentication: str = ""
    host_key: str = ""
    new_host_key: str = ""
    jump_host: str = ""
    jump_host_key: str = ""
    new_jump_host_key: str = ""
    worker: str = ""
    architecture: str = ""
    clock_ahead: float | None = None

    @property
    def capabilities(self) -> HostCapabilities:
        return HostKind(self.kind).capabilities

    @property
    def orphan_kinds(self) -> set[str]:
        return {orphan.kind for orphan in self.orphans}

    @property
    def volumes_dir(self) -> str:
        """Return the folder with its members' data; "" unless they are units."""
        return volumes_dir(self.data_folder) if self.capabilities.units else ""

    @property
    def can_accept_engine(self) -> bool:
        """Return whether the host waits for the engine or machine that it knows."""
        is_absent = self.code == "worker_absent" and self.members > 0
        return is_absent or self.code == "engine_changed"

    @property
    def is_remote(self) -> bool:
        """Return whether the panel connects to another machine."""
        is_on_network = Transport.of(self.address) != Transport.LOCAL
        return is_on_network and (
            bool(self.jump_host) or not is_local_url(self.address)
        )

    @property
    def clock_offset(self) -> str:
        """Return the lead over the panel's clock in seconds, or "" if unknown."""
        return "" if self.clock_ahead is None else f"{self.clock_ahead:+z.2f}"

    @property
    def is_clock_off(self) -> bool:
        return abs(self.clock_ahead or 0) > _MAX_CLOCK_OFFSET

    @property
    def room(self) -> int | None:
        return None if self.disk_free is None else self.disk_free // DISK_NEEDED

    @property
    def is_disk_low(self) -> bool:
        """Return whether the disk is nearly full or too small for another cluster."""
        return (
            judge_disk(DiskFacts(self.name, self.disk_free, self.disk_size)) is not None
        )

    @property
    def disk_used(self) -> int:
        """Return the used percentage, or 0 if the size is unknown."""
        if self.disk_free is None or not self.disk_size:
            return 0
        return round(100 * (1 - self.disk_free / self.disk_size))


def host_list() -> tuple[HostView, ...]:
    return host_views(host_rows())


def host_view(name: str) -> HostView:
    """Return one host, or raise NotFoundError."""
    return _view(host_row(name))


def host_row(name: str) -> Host:
    """Return one host with its last observation and its member count."""
    return find_host(name, _with_counts())


def find_host(name: str, rows: QuerySet[Host] | None = None) -> Host:
    """Return the host's row, from `rows` if given, or raise NotFoundError."""
    rows = Host.objects.all() if rows is None else rows
    host = rows.filter(name=name).first() if is_dns_label(name) else None
    if host is None:
        raise NotFoundError(
            say("There is no host named {name}.", name=name[:60]), code="no_such_host"
        )
    return host


def panel_public_key() -> str:
    """Return the line for `authorized_keys` that lets the panel log in."""
    return Installation.ssh_public_key()


def host_rows() -> tuple[Host, ...]:
    """Return every host with its last observation and its member count."""
    return tuple(_all_with_counts())


@compiled_once
def _all_with_counts() -> QuerySet[Host]:
    return _with_counts().order_by("name")


def _with_counts() -> QuerySet[Host]:
    # A subquery counts in the index; a join would read and group every member.
    members = Member.objects.filter(host=OuterRef("pk")).order_by()
    count = Subquery(
        members.values(count=Func("host", function="COUNT")),
        output_field=IntegerField(),
    )
    return Host.objects.select_related("observation").annotate(count=count)


def host_views(rows: Iterable[Host]) -> tuple[HostView, ...]:
    return tuple(_view(host) for host in rows)


def operation_hosts(operation: Operation) -> tuple[str, ...]:
    """Return a create's requested or chosen hosts; () for other operations."""
    return tuple(dict.fromkeys(operation.request.get("hosts", ())))


def _view(host: Host) -> HostView:
    observation = getattr(host, "observation", None)
    facts = HostFacts.from_json(observation.facts) if observation else None
    candidate = HostCandidate(name=host.name, kind=HostKind(host.kind), facts=facts)
    known = facts or HostFacts(usable=False)
    return HostView(
        name=host.name,
        kind=host.kind,
        address=host.address,
        usable=facts.usable if facts else None,
        code=known.code,
        reason=translate(known.reason),
        cure=translate(known.cure),
        engine=known.engine,
        versions=known.versions,
        pullable=known.pullable,
        default_version=str(default_version([candidate])),
        image_repository=host.image_repository or known.repository,
        disk_free=known.disk_free,
        disk_size=known.disk_size,
        members=host.count,  # type: ignore[attr-defined]
        orphans=tuple(
            OrphanRow(
                kind=one.kind, name=one.name, cluster=one.cluster, state=one.state
            )
            for one in known.orphans
        ),
        seen_at=observation.seen_at if observation else None,
        advertise_address=host.advertise_address or known.address,
        detected_address=known.address,
        zone=host.zone,
        data_folder=host.data_folder,
        is_drained=host.is_drained,
        authentication=host.authentication or "environment",
        host_key=host.host_key,
        new_host_key=_if_changed(known.host_key, host.host_key),
        jump_host=host.jump_host,
        jump_host_key=host.jump_host_key,
        new_jump_host_key=_if_changed(known.jump_host_key, host.jump_host_key),
        worker=host.worker,
        architecture=known.architecture,
        clock_ahead=known.clock_ahead,
    )


def _if_changed(presented: str, pinned: str) -> str:
    return presented if pinned and presented != pinned else ""

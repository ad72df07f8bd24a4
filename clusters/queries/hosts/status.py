"""Hosts with their status, etcd versions and free disk space."""

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime

from django.db.models import Func, IntegerField, OuterRef, Subquery

from clusters.core.observed import HostFacts
from clusters.core.provisioning.builder import default_version
from clusters.core.quantities import DISK_NEEDED
from clusters.core.request import HostCandidate
from clusters.core.spec import HostKind
from clusters.models import Host, Member, Operation
from clusters.queries.texts import translate

# A disk is low below this free fraction, or without space for this many members.
_LOW_DISK_FRACTION, _MIN_MEMBER_CAPACITY = 0.1, 3


@dataclass(frozen=True, kw_only=True, slots=True)
class OrphanRow:
    """A resource created by this panel that belongs to no cluster."""

    kind: str
    name: str
    cluster: str
    state: str


@dataclass(frozen=True, kw_only=True, slots=True)
class HostView:
    """One host. `usable` is None until the first check; sizes are in bytes.

    `room` is the number of additional members that fit on its disk.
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

    @property
    def room(self) -> int | None:
        return None if self.disk_free is None else self.disk_free // DISK_NEEDED

    @property
    def is_disk_low(self) -> bool:
        """Return whether the disk is nearly full or too small for another cluster."""
        if self.disk_free is None or self.room is None:
            return False
        return (
            self.room < _MIN_MEMBER_CAPACITY
            or self.disk_free < (self.disk_size or 0) * _LOW_DISK_FRACTION
        )

    @property
    def disk_used(self) -> int:
        """Return the used percentage, or 0 if the size is unknown."""
        if self.disk_free is None or not self.disk_size:
            return 0
        return round(100 * (1 - self.disk_free / self.disk_size))


def host_list() -> tuple[HostView, ...]:
    return host_views(host_rows())


def host_rows() -> tuple[Host, ...]:
    """Return every host with its last observation and its member count."""
    # A subquery counts in the index; a join would read and group every member.
    members = Member.objects.filter(host=OuterRef("pk")).order_by()
    count = Subquery(
        members.values(count=Func("host", function="COUNT")),
        output_field=IntegerField(),
    )
    rows = Host.objects.select_related("observation").annotate(count=count)
    return tuple(rows.order_by("name"))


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
    )

"""Layout of the topology picture: one row per member, grouped by zone and host.

Links are arcs in an SVG beside the rows, so names can have any length.
"""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import groupby
from urllib.parse import urlsplit

from clusters.core.health.partitions import Link
from clusters.core.health.reachability import PANEL_CUT_OFF
from clusters.core.health.status import MemberStatus
from clusters.core.spec import Role
from clusters.queries.members.rows import Condition, MemberRow

# In SVG units; topology.css gives the rows and the SVG the same proportions.
_ROW_HEIGHT, _WIDTH = 44, 56
_MIN_REACH, _MAX_REACH = 16, 48
_ANSWERING = {MemberStatus.STARTED, Condition.NOT_SERVING}


@dataclass(frozen=True, slots=True)
class HostBox:
    """A host and its members. In an external cluster, it is the host of a peer URL."""

    name: str
    members: tuple[MemberRow, ...]


@dataclass(frozen=True, slots=True)
class ZoneBox:
    """A zone and its hosts; the name is empty for hosts without a zone."""

    name: str
    hosts: tuple[HostBox, ...]


@dataclass(frozen=True, kw_only=True, slots=True)
class Arc:
    """A link between two members as an SVG path, whose apex is at `x`, `y`."""

    first: str
    second: str
    path: str
    x: int
    y: int


@dataclass(frozen=True, kw_only=True, slots=True)
class Topology:
    """The boxes, the leader's links to its followers, and the broken links."""

    zones: tuple[ZoneBox, ...]
    links: tuple[Arc, ...]
    broken: tuple[Arc, ...]
    view_box: str

    @property
    def has_zones(self) -> bool:
        return any(zone.name for zone in self.zones)

    @property
    def is_informative(self) -> bool:
        """Return whether the picture shows more than the list of members does."""
        return bool(self.broken) or sum(len(zone.hosts) for zone in self.zones) > 1


def build_topology(members: Sequence[MemberRow], broken: Sequence[Link]) -> Topology:
    """Lay out the members; `broken` has pairs of member keys."""
    rows = sorted(members, key=lambda m: (not m.zone, m.zone, _host(m)))
    # Stored links may be outdated: a member may be gone, or unchecked since.
    answering = {m.key: n for n, m in enumerate(rows) if m.condition in _ANSWERING}
    cut = {
        frozenset(answering[key] for key in link)
        for link in broken
        if set(link) <= answering.keys()
    }
    return Topology(
        zones=tuple(
            ZoneBox(zone, _hosts(list(in_zone)))
            for zone, in_zone in groupby(rows, key=lambda m: m.zone)
        ),
        links=_arcs(rows, _leader_links(rows) - cut),
        broken=_arcs(rows, cut),
        view_box=f"0 0 {_WIDTH} {len(rows) * _ROW_HEIGHT}",
    )


def _host(member: MemberRow) -> str:
    if member.host or not member.peer_urls:
        return member.host
    with suppress(ValueError):
        return urlsplit(member.peer_urls[0]).hostname or ""
    return ""


def _hosts(members: Sequence[MemberRow]) -> tuple[HostBox, ...]:
    return tuple(HostBox(name, tuple(on)) for name, on in groupby(members, key=_host))


def _leader_links(rows: Sequence[MemberRow]) -> set[frozenset[int]]:
    """Return the row numbers of the leader with each member that is known to follow."""
    working = [
        number
        for number, member in enumerate(rows)
        if member.role != Role.PROXY
        and (member.condition == MemberStatus.STARTED or member.cause == PANEL_CUT_OFF)
    ]
    leaders = [number for number in working if rows[number].is_leader]
    if len(leaders) != 1:
        return set()
    return {frozenset((*leaders, other)) for other in working if other not in leaders}


def _arcs(rows: Sequence[MemberRow], pairs: set[frozenset[int]]) -> tuple[Arc, ...]:
    return tuple(_arc(rows, *pair) for pair in sorted(map(sorted, pairs)))


def _arc(rows: Sequence[MemberRow], upper: int, lower: int) -> Arc:
    """Draw half an ellipse, wider for more distant rows so that arcs stay apart."""
    top, bottom = (row * _ROW_HEIGHT + _ROW_HEIGHT // 2 for row in (upper, lower))
    share = (lower - upper - 1) / max(len(rows) - 2, 2)
    reach = round(_MIN_REACH + share * (_MAX_REACH - _MIN_REACH))
    return Arc(
        first=rows[upper].name,
        second=rows[lower].name,
        path=f"M0 {top} A{reach} {(bottom - top) // 2} 0 0 1 0 {bottom}",
        x=reach,
        y=(top + bottom) // 2,
    )

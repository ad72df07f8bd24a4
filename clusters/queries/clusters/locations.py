"""The access to a cluster from each client location."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass

from clusters.core.clients.locations import (
    ClientLocation,
    LocationAccess,
    access_by_location,
    describe_access,
    describe_old_engines,
    widest_location,
)
from clusters.core.etcd.access import Endpoint
from clusters.core.health.issue import IssueCode
from clusters.core.request import HostCandidate
from clusters.core.spec import ClusterSpec
from clusters.loopback import get_loopback_id, is_earlier_boot
from clusters.models import Cluster
from clusters.queries.hosts.candidates import build_host_candidates
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class LocationView:
    """A `LocationAccess` with its messages translated."""

    location: str
    urls: tuple[str, ...]
    note: str
    network: str
    allows_auto_sync: bool
    reason: str
    cure: str
    cure_address: str

    @property
    def endpoints(self) -> tuple[Endpoint, ...]:
        return tuple(map(Endpoint.from_url, self.urls))


@dataclass(frozen=True, kw_only=True, slots=True)
class ClientLocations:
    """The view of each `ClientLocation`.

    `widest` is the answer to "Who connects?", and `summary` says the same in full.
    """

    machine: LocationView
    container: LocationView
    remote: LocationView
    widest: str
    summary: str
    leaks_loopback_ports: bool

    def get(self, location: ClientLocation | str) -> LocationView:
        view: LocationView = getattr(self, ClientLocation(location).value)
        return view


def load_machines(cluster: Cluster) -> Mapping[str, HostCandidate]:
    """Return the hosts of a cluster from `find_cluster`, without another query."""
    hosts = {member.host_id: member.host for member in cluster.members.all()}
    return build_host_candidates(hosts.values())


def find_loopback_id(host: HostCandidate) -> str:
    """Return the ID from the host's last check.

    On the panel's machine, members can outlive the panel, and so that check.
    """
    recorded, own = host.facts.loopback_id if host.facts else None, get_loopback_id()
    if not host.machine and (recorded is None or is_earlier_boot(recorded, own)):
        return own
    return recorded or ""


def find_taken_ports(cluster: Cluster) -> set[str]:
    """Return the members whose client port another program had at the last check."""
    seen = {m.name: getattr(m, "observation", None) for m in cluster.members.all()}
    facts = {name: one.member_facts for name, one in seen.items() if one is not None}
    return {
        name
        for name, one in facts.items()
        # Earlier releases stored only the cause.
        if one.get("is_port_taken") or one.get("cause") == IssueCode.FOREIGN_PROCESS
    }


def client_locations(
    spec: ClusterSpec,
    machines: Mapping[str, HostCandidate],
    excluded: Collection[str] = (),
) -> ClientLocations:
    access = access_by_location(spec, machines, excluded)
    return ClientLocations(
        **{key.value: _view(one) for key, one in access.items()},
        widest=widest_location(spec).value,
        summary=translate(describe_access(spec, machines)),
        leaks_loopback_ports=bool(describe_old_engines(spec, machines)),
    )


def _view(access: LocationAccess) -> LocationView:
    return LocationView(
        location=access.location.value,
        urls=access.urls,
        note=translate(access.note),
        network=access.network,
        allows_auto_sync=access.allows_auto_sync,
        reason=translate(access.reason),
        cure=translate(access.cure),
        cure_address=access.cure_address,
    )

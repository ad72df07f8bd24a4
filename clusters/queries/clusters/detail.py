"""The full details of one cluster."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from clusters.core.discovery.dns import build_zone, zone_lines
from clusters.core.etcd.access import Endpoint
from clusters.core.etcd.ids import as_hex_or_empty
from clusters.core.etcd.releases import Version
from clusters.core.etcd.topology import failures_left, failures_survived, quorum
from clusters.core.external.member_health import NEVER_STARTED
from clusters.core.health.watermark import RevisionWatermark
from clusters.core.network.urls import is_loopback
from clusters.core.plan.discovery import get_discovery_target
from clusters.core.recommendations.action import OVERRIDING_ACTIONS
from clusters.core.spec import ANY_ADDRESS, ClusterSpec, HostKind, OldData, Role
from clusters.core.text import say
from clusters.core.tls.client_files import etcdctl_command
from clusters.models import Cluster
from clusters.models.clusters.cluster_scope import ALL_CLUSTERS, ClusterScope
from clusters.queries.cluster_rows import (
    ClusterRow,
    active_operations,
    find_cluster,
    observed_facts,
    row_fields,
    serving_count,
)
from clusters.queries.clusters.container_access import ContainerAccess, container_access
from clusters.queries.clusters.host_losses import HostLossView, host_losses
from clusters.queries.clusters.locations import (
    ClientLocations,
    client_locations,
    find_taken_ports,
    load_machines,
)
from clusters.queries.external.details import ExternalView, external_view
from clusters.queries.health.outdated import OutdatedView, outdated_view
from clusters.queries.hosts.placement import load_placement
from clusters.queries.members.menus import member_menu
from clusters.queries.members.rows import MemberRow, member_rows
from clusters.queries.operations.progress import OperationRow, operation_list
from clusters.queries.recommendations.next_steps import (
    recommended_actions,
    with_next_step,
)
from clusters.queries.texts import translate, translate_stored

_NO_ACCESS = ContainerAccess(network="", urls=(), aliases=(), compose="", etcdctl="")


@dataclass(frozen=True, kw_only=True, slots=True)
class DiscoveryView:
    """A cluster's discovery settings; fields of other modes are empty.

    `url` is the discovery URL (v2, public), `token` the v3 token, and `zone_lines` the
    DNS SRV records.
    """

    # The released name of `target`: the store, service or domain.
    place: str
    store: str
    url: str
    token: str
    endpoints: tuple[str, ...]
    domain: str
    service_name: str
    dns: str
    name_servers: tuple[str, ...]
    zone_lines: tuple[str, ...]

    @property
    def target(self) -> str:
        return self.place


@dataclass(frozen=True, kw_only=True, slots=True)
class ClusterPage(ClusterRow):
    """The definition, state, members and recent operations of one cluster.

    `found_id` is a different cluster ID that all members report, and `went_back` means
    that their data is older than previously observed; a user must accept either.
    `can_align` means that etcd's member list was changed by hand. `replace_after` is in
    minutes and `free_space_days` in days, None for never. `old_data` is the data of
    replaced members, kept for a day. `loopback_hosts` are the SSH hosts whose members
    accept clients only from their own machine. `client_urls` are the `endpoints` with
    their scheme. `external` is None for a managed cluster, and `client_locations` for
    an external one.
    """

    generation: int
    replace_after: int | None
    free_space_days: int | None
    old_data: tuple[OldData, ...]
    created_by: str
    token: str
    image: str
    memory: str
    cpus: str
    labels: Mapping[str, str]
    bind_address: str
    network: str
    options: Mapping[str, Any]
    accepted: tuple[str, ...]
    cluster_id: str
    found_id: str
    went_back: bool
    quorum: int
    failures_survived: int
    endpoints: tuple[str, ...]
    etcdctl: str
    from_containers: ContainerAccess
    # The released name of `store_protocol`.
    serves: str
    drift: tuple[str, ...]
    can_align: bool
    outdated: OutdatedView | None
    # The released name of `discovery`.
    meeting: DiscoveryView
    members: tuple[MemberRow, ...]
    operations: tuple[OperationRow, ...]
    host_losses: tuple[HostLossView, ...] = ()
    loopback_hosts: tuple[str, ...] = ()
    client_urls: tuple[str, ...] = ()
    external: ExternalView | None = None
    client_locations: ClientLocations | None = None

    @property
    def store_protocol(self) -> str:
        """Return the discovery protocol that it serves, if it is a store."""
        return self.serves

    @property
    def is_store(self) -> bool:
        return bool(self.serves)

    @property
    def started_voters(self) -> int:
        voters = (one for one in self.members if one.role == Role.VOTER)
        return sum(one.cause != NEVER_STARTED for one in voters)

    @property
    def discovery(self) -> DiscoveryView:
        return self.meeting

    @property
    def member_menus(self) -> list[tuple[MemberRow, list[str]]]:
        """Return each member with the actions that can work if it is managed."""
        return [
            (one, member_menu(one, self.members, self.version, is_store=self.is_store))
            for one in self.members
        ]

    @property
    def client_endpoints(self) -> tuple[Endpoint, ...]:
        """Return the endpoints with TLS, or all if none has it; clients cannot mix."""
        found = [Endpoint.from_url(url) for url in self.client_urls]
        return tuple([one for one in found if one.scheme == "https"] or found)

    def require_locations(self) -> ClientLocations:
        """Return the client locations of a cluster that is known to be managed."""
        if self.client_locations is None:
            raise ValueError(f"{self.name} is external")
        return self.client_locations

    @property
    def outside_changes(self) -> tuple[str, ...]:
        """Return the drift, unless the definition that it refers to is outdated."""
        return () if self.outdated else self.drift

    @property
    def reachability(self) -> str:
        """Say where clients can reach a managed cluster."""
        return self.client_locations.summary if self.client_locations else ""

    @property
    def etcdctl_note(self) -> str:
        """Say where the etcdctl commands of any advice must run, if on an SSH host."""
        if not self.loopback_hosts:
            return ""
        text = say(
            "Run etcdctl on {hosts}. On another machine, its endpoints may lead to "
            "another cluster.",
            hosts=", ".join(self.loopback_hosts),
        )
        return translate(text)

    @property
    def addresses(self) -> tuple[str, ...]:
        """Return the addresses of the machines on which members are published."""
        return tuple(dict.fromkeys(m.address for m in self.members if m.address))

    @property
    def can_maintain(self) -> bool:
        """Return whether the panel may compact, defragment and clear alarms."""
        return self.external is None or self.external.allows_maintenance

    @property
    def has_older_members(self) -> bool:
        """Return whether an upgrade to the cluster's own version is unfinished."""
        own = Version.parse(self.version) if self.is_managed else None
        running = (Version.parse(member.version) for member in self.members)
        return own is not None and any(one and one < own for one in running)

    @property
    def can_spread(self) -> bool:
        """Return whether there are several members that can run on other machines."""
        is_local = HostKind(self.host_kind).capabilities.local
        return self.is_managed and self.size > 1 and not (self.is_store or is_local)

    @property
    def should_spread(self) -> bool:
        """Return whether the cluster has the finding `shared_host`."""
        if not self.can_spread:
            return False
        cluster = find_cluster(self.name)
        found = load_placement(cluster, cluster.to_spec(cluster.members.all()))
        return bool(found and found.finding)


def cluster_members(name: str) -> tuple[MemberRow, ...]:
    cluster = find_cluster(name)
    return member_rows(cluster, cluster.to_spec(cluster.members.all()))


def cluster_page(name: str, *, scope: ClusterScope = ALL_CLUSTERS) -> ClusterPage:
    cluster = find_cluster(name)
    spec = cluster.to_spec(cluster.members.all())
    members = member_rows(cluster, spec)
    external = external_view(cluster)
    taken = find_taken_ports(cluster)
    if external:
        locations, endpoints = None, tuple(map(Endpoint.from_url, external.endpoints))
    else:
        locations = client_locations(spec, load_machines(cluster), taken)
        endpoints = _endpoints(spec, taken, locations)
    urls = tuple(endpoint.url for endpoint in endpoints)
    active = active_operations({name})
    (row,) = row_fields([cluster], active)
    step = recommended_actions([ClusterRow(**row)], active).get(name)
    row["verdict"] = summary = with_next_step(row["verdict"], step)
    if step is not None and step.offer in OVERRIDING_ACTIONS:
        members = tuple(m.advised(summary.do) if m.is_lost else m for m in members)
    return ClusterPage(
        **row,
        next_act=step,
        generation=cluster.generation,
        replace_after=cluster.replace_after,
        free_space_days=cluster.free_space_days,
        old_data=spec.old_data,
        created_by=cluster.created_by.get_username() if cluster.created_by else "",
        token=cluster.token,
        image=cluster.image,
        memory=cluster.memory,
        cpus=cluster.cpus,
        labels=cluster.labels,
        bind_address=cluster.bind_address,
        network=spec.network_name if spec.capabilities.networks else "",
        options=cluster.options,
        accepted=tuple(cluster.accepted),
        cluster_id=cluster.etcd_id or _predicted_id(spec),
        found_id=_found_id(cluster),
        went_back=RevisionWatermark.from_facts(observed_facts(cluster)).went_back,
        quorum=quorum(cluster.size),
        failures_survived=_failures_tolerated(cluster),
        endpoints=tuple(endpoint.address for endpoint in endpoints),
        client_urls=urls,
        etcdctl=_etcdctl(endpoints, external),
        from_containers=container_access(spec, locations.container)
        if locations
        else _NO_ACCESS,
        client_locations=locations,
        external=external,
        serves=spec.store_protocol,
        drift=tuple(
            translate_stored(line) for line in observed_facts(cluster).get("drift", ())
        ),
        can_align=any((observed_facts(cluster).get("by_hand") or {}).values()),
        outdated=outdated_view(observed_facts(cluster), cluster.generation),
        meeting=build_discovery_view(spec),
        members=members,
        host_losses=host_losses(spec, members, row["verdict"].state),
        loopback_hosts=_loopback_hosts(cluster, spec),
        operations=operation_list(cluster_name=name, limit=20, scope=scope)[0],
    )


def _predicted_id(spec: ClusterSpec) -> str:
    return as_hex_or_empty(spec.predicted_cluster_id()) if spec.is_managed else ""


def _found_id(cluster: Cluster) -> str:
    """Return the differing cluster ID, or "" as soon as it has been accepted."""
    found = str(observed_facts(cluster).get("found_id", ""))
    return found if found != cluster.etcd_id else ""


def _endpoints(
    spec: ClusterSpec, taken: set[str], locations: ClientLocations
) -> tuple[Endpoint, ...]:
    """Return the voters' endpoints, except ports held by a foreign process.

    On all interfaces, they have the machine's address if the members advertise it.
    """
    if spec.bind_address == ANY_ADDRESS and not spec.is_published:
        advertised = {spec.client_url(member) for member in spec.voters}
        if advertised == set(locations.remote.urls):
            return locations.remote.endpoints
    return tuple(spec.published_client(m) for m in spec.voters if m.name not in taken)


def _loopback_hosts(cluster: Cluster, spec: ClusterSpec) -> tuple[str, ...]:
    remote = {m.host.name for m in cluster.members.all() if m.host.uses_ssh}
    closed = {m.host for m in spec.voters if is_loopback(spec.bind_address_of(m))}
    return tuple(sorted(remote & closed))


def _etcdctl(endpoints: tuple[Endpoint, ...], external: ExternalView | None) -> str:
    if not endpoints:
        return ""
    command = external.etcdctl if external else etcdctl_command(endpoints)
    return f"{command} member list -w table"


def build_discovery_view(spec: ClusterSpec) -> DiscoveryView:
    config = spec.discovery
    return DiscoveryView(
        place=get_discovery_target(spec),
        store=config.store,
        url=config.url,
        token=config.token,
        endpoints=config.endpoints,
        domain=config.domain,
        service_name=config.service_name,
        dns=config.dns,
        name_servers=config.name_servers,
        zone_lines=zone_lines(build_zone(spec)) if config.domain else (),
    )


def _failures_tolerated(cluster: Cluster) -> int:
    """Return how many more members may fail.

    It follows from the size before the first check, and is 0 while health is unknown.
    Members of an external cluster count only if the panel has seen them serve.
    """
    if cluster.is_managed and "serving" not in observed_facts(cluster):
        return failures_survived(cluster.size)
    return failures_left(cluster.size, serving_count(cluster) or 0)

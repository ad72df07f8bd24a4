"""Construction of a cluster definition: version, names, hosts and ports."""

from collections.abc import Mapping, Sequence

from clusters.core.clients.advertising import (
    with_advertised_hosts,
    with_requested_hosts,
)
from clusters.core.discovery.builder import (
    build_discovery_config,
    default_port_pair,
    with_fixed_addresses,
)
from clusters.core.discovery.validation import (
    version_compatibility_problems,
)
from clusters.core.errors import Problem, SpecError
from clusters.core.etcd.fixed_flags import without_fixed
from clusters.core.etcd.option_values import without_default_zeros
from clusters.core.etcd.options import option_problems
from clusters.core.etcd.releases import (
    Version,
)
from clusters.core.etcd.topology import free_block, member_ports
from clusters.core.hosts.container_settings import normalize_cpus, normalize_memory
from clusters.core.hosts.default_host import with_default_host
from clusters.core.hosts.publishing import is_published_request
from clusters.core.names import default_member_names
from clusters.core.provisioning.default_release import choose_release, release_warnings
from clusters.core.provisioning.placement import member_hosts, unique_hosts
from clusters.core.provisioning.validation import (
    request_problems,
    unaccepted_problems,
)
from clusters.core.provisioning.versions import with_full_version
from clusters.core.request import (
    NO_DISCOVERY_RESOURCES,
    ClusterRequest,
    DiscoveryResources,
    HostCandidate,
)
from clusters.core.spec import (
    BootstrapMode,
    ClusterSpec,
    MemberSpec,
    Role,
)
from clusters.core.text import say
from clusters.core.tls.extra_names import normalize_server_names
from clusters.core.tls_state import INITIAL_TLS, NO_TLS


def build_spec(
    request: ClusterRequest,
    candidates: Mapping[str, HostCandidate],
    resources: DiscoveryResources = NO_DISCOVERY_RESOURCES,
) -> ClusterSpec:
    """Validate a request and build its definition; SpecError lists all problems."""
    request = with_default_host(request, candidates)
    found = tuple(request_problems(request, candidates, resources))
    problems = unaccepted_problems(found, request.accept)
    if problems:
        raise SpecError(problems)
    return build_validated_spec(request, candidates, resources)


def build_validated_spec(
    request: ClusterRequest,
    candidates: Mapping[str, HostCandidate],
    resources: DiscoveryResources,
) -> ClusterSpec:
    """Build the definition for a request that passed `request_problems`.

    Raise SpecError if the version chosen for it is unsuitable.
    """
    chosen = [candidates[name] for name in unique_hosts(request)]
    version = _version(request, chosen)
    request = with_full_version(request, candidates)
    discovery_config = build_discovery_config(request, chosen, resources)
    spec = ClusterSpec(
        name=request.name,
        size=request.size,
        version=str(version),
        host_kind=chosen[0].kind,
        members=with_fixed_addresses(
            _members(request, chosen), request, discovery_config
        ),
        token=request.cluster_token or request.name,
        bootstrap=BootstrapMode(request.bootstrap),
        image=request.image,
        memory=normalize_memory(request.memory),
        cpus=normalize_cpus(request.cpus),
        labels=dict(request.labels),
        bind_address=request.bind_address,
        network=request.network,
        options=without_default_zeros(
            without_fixed(request.options, has_tls=request.tls)
        ),
        ticket=discovery_config,
        serves=request.store_protocol,
        store_volume=request.volume,
        snapshot=request.snapshot,
        tls=INITIAL_TLS if request.tls else NO_TLS,
        server_names=normalize_server_names(request.server_names),
    )
    if request.advertised_hosts:
        return with_requested_hosts(spec, request.advertised_hosts)
    return with_advertised_hosts(spec, candidates)


def _version(request: ClusterRequest, chosen: Sequence[HostCandidate]) -> Version:
    version = choose_release(request, chosen)
    dangers = unaccepted_problems(
        tuple(release_warnings(request, chosen)), request.accept
    )
    incompatible = tuple(version_compatibility_problems(request, version))
    missing = tuple(
        p for candidate in chosen if (p := _missing_release_problem(version, candidate))
    )
    options = without_fixed(request.options, has_tls=request.tls)
    too_new = tuple(option_problems(options, version))
    problems = (*incompatible, *dangers, *missing, *too_new)
    if problems:
        raise SpecError(problems)
    return version


def _missing_release_problem(
    version: Version, candidate: HostCandidate
) -> Problem | None:
    """Return a problem if a process host lacks the release and cannot download it."""
    if candidate.capabilities.images or candidate.facts is None:
        return None
    if candidate.facts.pullable or str(version) in candidate.facts.versions:
        return None
    return Problem(
        field="version",
        code="version_not_on_host",
        text=say(
            "etcd {version} is not available on {host}. Available: {versions}.",
            host=candidate.name,
            version=str(version),
            versions=", ".join(candidate.facts.versions) or "-",
        ),
    )


def _members(
    request: ClusterRequest, chosen: Sequence[HostCandidate]
) -> tuple[MemberSpec, ...]:
    """Spread the members over zones and hosts, with one port block per host."""
    count = request.size + request.extra_members
    names = request.member_names or default_member_names(count)
    blocks = {offer.name: _port_block(request, offer) for offer in chosen}
    named = {*request.client_ports, *request.peer_ports}
    taken = {offer.name: {*offer.leased, *named} for offer in chosen}
    by_name = {candidate.name: candidate for candidate in chosen}
    hosts = member_hosts(request, by_name, len(names))
    is_published = is_published_request(request, chosen)
    client_ports = member_ports(request.client_ports, count)
    peer_ports = member_ports(request.peer_ports, count)
    members = []
    for index, name in enumerate(names):
        candidate = by_name[hosts[index]]
        client, peer = blocks[candidate.name][index]
        if index < len(request.preferred_ports):
            old_client, old_peer = request.preferred_ports[index]
            client = _reserve(old_client, taken[candidate.name]) or client
            peer = _reserve(old_peer, taken[candidate.name]) or peer
        members.append(
            MemberSpec(
                name=name,
                host=candidate.name,
                client_port=client_ports[index] if client_ports else client,
                peer_port=peer_ports[index] if peer_ports else peer,
                role=Role.VOTER if index < request.size else Role.PROXY,
                aliases=tuple(request.member_aliases.get(name, ())),
                published_address=candidate.address if is_published else "",
            )
        )
    return tuple(members)


def _reserve(port: int, taken: set[int]) -> int | None:
    """Add the port to `taken` and return it; None if it was taken already."""
    if port in taken:
        return None
    taken.add(port)
    return port


def _port_block(
    request: ClusterRequest, candidate: HostCandidate
) -> tuple[tuple[int, int], ...]:
    named = {*request.client_ports, *request.peer_ports}
    usual = default_port_pair(candidate.leased) if request.is_store else None
    if usual is not None and not _swaps_ports(usual, request):
        return (usual,)
    count = request.size + request.extra_members
    preferred = {port for pair in request.preferred_ports for port in pair}
    taken = {*candidate.leased, *named, *preferred}
    dialed = {port for port, name in candidate.freed.items() if name != request.name}
    block = free_block(count, taken | dialed) or free_block(count, taken)
    if block is None:
        text = say("{host} has no free range of ports left.", host=candidate.name)
        raise SpecError([Problem(field="hosts", code="ports_used_up", text=text)])
    return block


def _swaps_ports(pair: tuple[int, int], request: ClusterRequest) -> bool:
    """Return whether the request uses one of the pair's ports in the other role."""
    client, peer = pair
    return client in request.peer_ports or peer in request.client_ports

"""Construction of the discovery config for a cluster request.

Tokens are not generated here: each attempt gets its own when its plan is frozen.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from clusters.core.discovery.dns import normalize_domain
from clusters.core.discovery_config import (
    NO_DISCOVERY_CONFIG,
    REGISTRY,
    V2_KEYS,
    DiscoveryConfig,
    DnsKind,
    StoreProtocol,
)
from clusters.core.errors import Problem, SpecError
from clusters.core.hosts.publishing import is_published_request, spans_machines
from clusters.core.network.subnets import allocate_addresses, free_subnet
from clusters.core.network.urls import is_loopback, origin_of, parse_url
from clusters.core.request import (
    ClusterRequest,
    DiscoveryResources,
    HostCandidate,
    StoreCandidate,
)
from clusters.core.spec import (
    ANY_ADDRESS,
    CLIENT_PORT,
    LOOPBACK,
    BootstrapMode,
    MemberSpec,
)
from clusters.core.text import say


def build_discovery_config(
    request: ClusterRequest,
    chosen: Sequence[HostCandidate],
    resources: DiscoveryResources,
) -> DiscoveryConfig:
    """Return the discovery config for a validated request."""
    match BootstrapMode(request.bootstrap):
        case BootstrapMode.STATIC:
            return NO_DISCOVERY_CONFIG
        case BootstrapMode.DISCOVERY_V2:
            return _v2_config(request, chosen, resources)
        case BootstrapMode.DISCOVERY_PUBLIC:
            url = request.discovery.url
            requested = request.discovery.service or origin_of(url)
            service = requested or resources.public_service
            return DiscoveryConfig(
                service=service.rstrip("/"), url=url, is_own=bool(url)
            )
        case BootstrapMode.DISCOVERY_V3:
            return _v3_config(request, chosen, resources)
        case BootstrapMode.DNS_SRV:
            return _srv_config(request, chosen, resources)


def with_token(
    config: DiscoveryConfig, mode: BootstrapMode, token: str
) -> DiscoveryConfig:
    """Return the config with this attempt's token."""
    if mode == BootstrapMode.DISCOVERY_V3:
        return replace(config, token=token)
    return replace(config, url=v2_url(config.endpoints[0], token))


def v2_url(endpoint: str, token: str) -> str:
    """Return the v2 discovery URL of a panel-generated token in a store."""
    return f"{endpoint.rstrip('/')}{V2_KEYS}{REGISTRY}/{token}"


def discovery_url_path(url: str) -> str:
    """Return the path of a discovery URL, which identifies the token."""
    address = parse_url(url)
    return address.path if address else ""


def select_store(
    request: ClusterRequest,
    protocol: StoreProtocol,
    resources: DiscoveryResources,
    chosen: Sequence[HostCandidate] = (),
) -> StoreCandidate | None:
    """Return the store that the request names, or else the best matching one.

    Stores that members on the `chosen` hosts can reach come first, and among them one
    on the same host.
    """
    named = request.discovery.store
    if named:
        return resources.stores.get(named)
    fitting = [s for s in resources.stores.values() if s.protocol == protocol]
    fitting.sort(key=lambda s: (s.host not in request.hosts, not s.is_ready, s.name))
    if chosen:
        fitting.sort(key=lambda s: not store_url_for_members(s, request, chosen))
    return next(iter(fitting), None)


def find_store_by_url(url: str, resources: DiscoveryResources) -> StoreCandidate | None:
    """Return the known store that has this URL's origin as any of its addresses."""
    origin = origin_of(url)
    return next((s for s in resources.stores.values() if origin in _origins(s)), None)


def store_url_for_members(
    store: StoreCandidate, request: ClusterRequest, chosen: Sequence[HostCandidate]
) -> str:
    """Return the URL at which the members reach a store, or "" if they cannot."""
    if not store.is_managed:
        return _external_url(store, chosen)
    if not (store.is_on_network and chosen[0].capabilities.networks):
        return _published_url(store, chosen)
    if shares_network(store, request) or attach_host(store, request, chosen):
        return f"http://{store.name}:{CLIENT_PORT}"
    return _published_url(store, chosen)


def _external_url(store: StoreCandidate, chosen: Sequence[HostCandidate]) -> str:
    """Return an external store's URL, or "" if containers would need loopback."""
    read = [parse_url(url) for url in store.member_url.split(",")]
    is_local = any(address and is_loopback(address.host) for address in read)
    return "" if is_local and not chosen[0].capabilities.local else store.member_url


def shares_network(store: StoreCandidate, request: ClusterRequest) -> bool:
    return bool(request.network) and request.network == store.network


def attach_host(
    store: StoreCandidate | None,
    request: ClusterRequest,
    chosen: Sequence[HostCandidate],
) -> str:
    """Return the host on which the store must join the members' network, or ""."""
    if store is None or not store.is_on_network:
        return ""
    if not request.network and spans_machines(chosen):
        return ""  # its name would resolve on one engine only
    is_same_host = any(candidate.name == store.host for candidate in chosen)
    return "" if not is_same_host or shares_network(store, request) else store.host


def _published_url(store: StoreCandidate, chosen: Sequence[HostCandidate]) -> str:
    """Return the URL of the store's published port, or "" if it is unreachable.

    Only members outside containers, all on the store's machine, reach its loopback.
    """
    address = store.bind_address
    if address == ANY_ADDRESS:
        address = LOOPBACK if _shares_loopback(store, chosen) else store.host_address
    if not address or (is_loopback(address) and not _shares_loopback(store, chosen)):
        return ""
    return f"http://{address}:{store.client_port}"


def _shares_loopback(store: StoreCandidate, chosen: Sequence[HostCandidate]) -> bool:
    if not chosen[0].capabilities.local:
        is_same_host = all(host.name == store.host for host in chosen)
        return is_same_host and not chosen[0].capabilities.networks
    return not store.is_remote and store.worker == chosen[0].worker


def _origins(store: StoreCandidate) -> set[str]:
    found = {store.panel_url, store.member_url}
    if store.is_managed:
        found.add(f"http://{store.name}:{CLIENT_PORT}")
        for address in filter(None, (store.bind_address, store.host_address)):
            found.add(f"http://{address}:{store.client_port}")
    return {origin_of(url) for url in found if url}


def _v2_config(
    request: ClusterRequest,
    chosen: Sequence[HostCandidate],
    resources: DiscoveryResources,
) -> DiscoveryConfig:
    custom_url = request.discovery.url
    store = (
        find_store_by_url(custom_url, resources)
        if custom_url
        else select_store(request, StoreProtocol.V2, resources, chosen)
    )
    attach_on = attach_host(store, request, chosen)
    name = store.name if store else ""
    if custom_url:
        return DiscoveryConfig(
            store=name, url=custom_url, is_own=True, attach_on=attach_on
        )
    endpoint = store_url_for_members(store, request, chosen) if store else ""
    token = request.discovery.token
    return DiscoveryConfig(
        store=name,
        url=v2_url(endpoint, token) if token else "",
        endpoints=(endpoint,),
        is_own=bool(token),
        attach_on=attach_on if store and store.is_managed else "",
    )


def _v3_config(
    request: ClusterRequest,
    chosen: Sequence[HostCandidate],
    resources: DiscoveryResources,
) -> DiscoveryConfig:
    store = select_store(request, StoreProtocol.V3, resources, chosen)
    endpoint = store_url_for_members(store, request, chosen) if store else ""
    return DiscoveryConfig(
        store=store.name if store else "",
        token=request.discovery.token,
        endpoints=tuple(filter(None, endpoint.split(","))),
        is_own=bool(request.discovery.token),
        attach_on=attach_host(store, request, chosen),
    )


def dns_kind(request: ClusterRequest, chosen: Sequence[HostCandidate]) -> DnsKind:
    """Return the requested zone manager, defaulting to the panel where possible."""
    requested = request.discovery
    if requested.dns:
        return DnsKind(requested.dns)
    by_panel = chosen[0].capabilities.networks and not (
        requested.name_servers
        or request.network
        or len(chosen) > 1
        or is_published_request(request, chosen)
    )
    return DnsKind.MANAGED if by_panel else DnsKind.EXTERNAL


def _srv_config(
    request: ClusterRequest,
    chosen: Sequence[HostCandidate],
    resources: DiscoveryResources,
) -> DiscoveryConfig:
    requested = request.discovery
    kind = dns_kind(request, chosen)
    subnet = _subnet(request, chosen, resources)
    is_managed = kind == DnsKind.MANAGED
    dns_address = allocate_addresses(subnet, 1)[0] if is_managed else ""
    return DiscoveryConfig(
        domain=normalize_domain(requested.domain),
        service_name=requested.service_name,
        dns=kind.value,
        name_servers=(dns_address,) if is_managed else requested.name_servers,
        subnet=subnet,
        dns_address=dns_address,
    )


def _subnet(
    request: ClusterRequest,
    chosen: Sequence[HostCandidate],
    resources: DiscoveryResources,
) -> str:
    """Return the subnet for the cluster's own network.

    The zone refers to the containers' addresses, so these must be fixed, unless it
    refers to their machines.
    """
    if not chosen[0].capabilities.networks or request.network:
        return ""
    if is_published_request(request, chosen):
        return ""
    if request.discovery.subnet:
        return request.discovery.subnet
    found = free_subnet(resources.subnets, request.name)
    if found is None:
        text = say("No free subnet is left for the cluster's network.")
        problem = Problem(field="discovery.subnet", code="subnets_used_up", text=text)
        raise SpecError([problem])
    return found


def with_fixed_addresses(
    members: Sequence[MemberSpec], request: ClusterRequest, config: DiscoveryConfig
) -> tuple[MemberSpec, ...]:
    """Assign to container members the fixed addresses that the zone refers to."""
    requested = request.discovery.addresses
    if not requested and not config.subnet:
        return tuple(members)
    found = requested or allocate_addresses(config.subnet, len(members))[1]
    return tuple(
        replace(member, address=address)
        for member, address in zip(members, found, strict=True)
    )


def default_port_pair(leased: Mapping[int, str]) -> tuple[int, int] | None:
    """Return the usual ports of a discovery store, if they are free."""
    pair = (23790, 23800)
    return None if any(port in leased for port in pair) else pair

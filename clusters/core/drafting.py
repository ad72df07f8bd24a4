"""Turn a request into a whole definition: choose version, names, hosts and ports."""

from collections.abc import Mapping, Sequence

from clusters.core.container_settings import tidy_cpus, tidy_memory
from clusters.core.default_host import with_host
from clusters.core.errors import Problem, SpecError
from clusters.core.images import image_version
from clusters.core.meeting_rules import fits, version_misfits
from clusters.core.names import default_member_names
from clusters.core.option_values import set_values
from clusters.core.options import option_problems
from clusters.core.placement import hosts_in_turn
from clusters.core.releases import LINES, NEWEST, Version, known_version
from clusters.core.request import NOWHERE, ClusterRequest, HostOffer, Places
from clusters.core.rules import request_problems, unaccepted, version_problems
from clusters.core.spec import (
    BootstrapMode,
    ClusterSpec,
    MemberSpec,
    Role,
)
from clusters.core.text import say
from clusters.core.ticketing import addressed, default_port_pair, draft_ticket
from clusters.core.topology import free_block
from clusters.core.version_choice import with_full_version

ANYTHING = ClusterRequest(name="")


def draft(
    request: ClusterRequest, offers: Mapping[str, HostOffer], places: Places = NOWHERE
) -> ClusterSpec:
    """The definition for a request; SpecError with every problem when it has any."""
    request = with_host(request, offers)
    found = tuple(request_problems(request, offers, places))
    problems = unaccepted(found, request.accept)
    if problems:
        raise SpecError(problems)
    return define(request, offers, places)


def define(
    request: ClusterRequest, offers: Mapping[str, HostOffer], places: Places
) -> ClusterSpec:
    """The definition for a request that has passed `request_problems`; SpecError when
    the version chosen for it does not fit."""
    request = with_full_version(request, offers)
    chosen = [offers[name] for name in hosts_in_turn(request)]
    version = _version(request, chosen)
    ticket = draft_ticket(request, chosen, places)
    return ClusterSpec(
        name=request.name,
        size=request.size,
        version=str(version),
        host_kind=chosen[0].kind,
        members=addressed(_members(request, chosen), request, ticket),
        token=request.cluster_token or request.name,
        bootstrap=BootstrapMode(request.bootstrap),
        image=request.image,
        memory=tidy_memory(request.memory),
        cpus=tidy_cpus(request.cpus),
        labels=dict(request.labels),
        bind_address=request.bind_address,
        network=request.network,
        options=set_values(request.options),
        ticket=ticket,
        serves=request.serves,
        store_volume=request.volume,
        snapshot=request.snapshot,
    )


def default_version(
    offers: Sequence[HostOffer], request: ClusterRequest = ANYTHING
) -> Version:
    """The newest release that every chosen host has or can get, and that can do what
    is asked; if none is at hand, the newest that there is.

    Processes take what is installed, so that no first create waits for a download.
    """
    offered = [releases_of(offer) for offer in offers if offer.facts is not None]
    common = set.intersection(*offered) if offered else set()
    able = [version for version in common if fits(request, version)]
    newest = [line.newest for line in LINES.values() if fits(request, line.newest)]
    return max(able, default=max(newest, default=NEWEST))


def releases_of(offer: HostOffer) -> set[Version]:
    """The releases that a host has or can get; of processes, those installed."""
    facts = offer.facts
    written = (*facts.versions, *facts.pullable) if facts else ()
    if facts and facts.versions and not offer.capabilities.images:
        written = facts.versions
    return {version for text in written if (version := known_version(text))}


def _version(request: ClusterRequest, chosen: Sequence[HostOffer]) -> Version:
    asked = known_version(request.version) or image_version(request.image)
    version = asked or default_version(chosen, request)
    dangers = unaccepted(tuple(version_problems(str(version))), request.accept)
    misfits = tuple(version_misfits(request, version))
    missing = tuple(p for offer in chosen if (p := _not_there(version, offer)))
    too_new = tuple(option_problems(request.options, version))
    problems = (*misfits, *dangers, *missing, *too_new)
    if problems:
        raise SpecError(problems)
    return version


def _not_there(version: Version, offer: HostOffer) -> Problem | None:
    """A process host that fetches no releases runs what is installed."""
    if offer.capabilities.images or offer.facts is None:
        return None
    if offer.facts.pullable or str(version) in offer.facts.versions:
        return None
    return Problem(
        field="version",
        code="version_not_on_host",
        text=say(
            "etcd {version} is not available on {host}. Available: {versions}.",
            host=offer.name,
            version=str(version),
            versions=", ".join(offer.facts.versions) or "-",
        ),
    )


def _members(
    request: ClusterRequest, chosen: Sequence[HostOffer]
) -> tuple[MemberSpec, ...]:
    """Members go to the hosts in turn; each host lends one block of ports."""
    count = request.size + request.extra_members
    names = request.member_names or default_member_names(count)
    blocks = {offer.name: _block(request, offer) for offer in chosen}
    named = {*request.client_ports, *request.peer_ports}
    taken = {offer.name: {*offer.leased, *named} for offer in chosen}
    members = []
    for index, name in enumerate(names):
        offer = chosen[index % len(chosen)]
        client, peer = blocks[offer.name][index]
        if index < len(request.preferred_ports):
            old_client, old_peer = request.preferred_ports[index]
            client = _reserve(old_client, taken[offer.name]) or client
            peer = _reserve(old_peer, taken[offer.name]) or peer
        members.append(
            MemberSpec(
                name=name,
                host=offer.name,
                client_port=_given(request.client_ports, index, client),
                peer_port=_given(request.peer_ports, index, peer),
                role=Role.VOTER if index < request.size else Role.PROXY,
                aliases=tuple(request.member_aliases.get(name, ())),
            )
        )
    return tuple(members)


def _reserve(port: int, taken: set[int]) -> int | None:
    """Add the port to `taken` and return it; None if it was taken already."""
    if port in taken:
        return None
    taken.add(port)
    return port


def _given(ports: Sequence[int], index: int, otherwise: int) -> int:
    return ports[index] if ports else otherwise


def _block(request: ClusterRequest, offer: HostOffer) -> tuple[tuple[int, int], ...]:
    named = {*request.client_ports, *request.peer_ports}
    usual = default_port_pair(offer.leased) if request.serves else None
    if usual is not None and not _crosses(usual, request):
        return (usual,)
    count = request.size + request.extra_members
    preferred = {port for pair in request.preferred_ports for port in pair}
    block = free_block(count, {*offer.leased, *named, *preferred})
    if block is None:
        text = say("{host} has no free range of ports left.", host=offer.name)
        raise SpecError([Problem(field="hosts", code="ports_used_up", text=text)])
    return block


def _crosses(pair: tuple[int, int], request: ClusterRequest) -> bool:
    """Whether a port was named for clients that the pair has for peers, or so."""
    client, peer = pair
    return client in request.peer_ports or peer in request.client_ports

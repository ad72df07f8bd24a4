"""The choice of the host on which a member is replaced."""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from clusters.core.errors import Problem
from clusters.core.hosts.spread import choose_host
from clusters.core.hosts.validation import unusable_host_problems
from clusters.core.members.eligibility import (
    get_default_hosts,
    get_eligible_hosts,
    new_host_problems,
)
from clusters.core.members.relocation import place_member
from clusters.core.request import HostCandidate
from clusters.core.spec import BootstrapMode, ClusterSpec, MemberSpec
from clusters.core.text import say


def choose_replacement_host(
    spec: ClusterSpec, member: MemberSpec, candidates: Mapping[str, HostCandidate]
) -> str:
    """Return another host if the member's own is unusable or drained, or else ""."""
    own = candidates[member.host]
    if spec.bootstrap == BootstrapMode.DNS_SRV or (
        own.is_usable and not own.is_drained
    ):
        return ""
    find = get_eligible_hosts if spec.is_published else get_default_hosts
    occupied = [other.host for other in spec.peers if other != member]
    return choose_host(find(spec, candidates), occupied, candidates)


def replacement_host_problems(
    spec: ClusterSpec,
    member: MemberSpec,
    host: str,
    candidates: Mapping[str, HostCandidate],
) -> Iterator[Problem]:
    """Yield the problems with replacing the member on `host`, by default its own."""
    if not host:
        yield from unusable_host_problems(candidates[member.host])
    elif problems := tuple(new_host_problems(spec, host, candidates)):
        yield from problems
    elif spec.bootstrap == BootstrapMode.DNS_SRV and member != locate_replacement(
        spec, member, host, candidates
    ):
        text = say(
            "The members find {name} through DNS records that point to {host}. Remove "
            "the member, then add one on the other host.",
            name=member.name,
            host=member.host,
        )
        yield Problem(field="hosts", code="places_in_dns", text=text)


def locate_replacement(
    spec: ClusterSpec,
    member: MemberSpec,
    host: str,
    candidates: Mapping[str, HostCandidate],
) -> MemberSpec:
    """Return the member at its new location.

    Naming its own host gives it the address which that host has now.
    """
    if host and host != member.host:
        return place_member(spec, member, host, candidates)
    if host and member.published_address:
        return replace(member, published_address=candidates[host].address)
    return member

"""The hosts on which a new member of an existing cluster may run."""

from collections.abc import Collection, Iterator, Mapping

from clusters.core.errors import Problem
from clusters.core.hosts.publishing import host_address_problems, spans_machines
from clusters.core.hosts.validation import (
    drained_host_problems,
    other_kind_problem,
    unknown_host_problem,
    unusable_host_problems,
)
from clusters.core.request import HostCandidate
from clusters.core.spec import ClusterSpec
from clusters.core.text import say


def get_eligible_hosts(
    spec: ClusterSpec, candidates: Mapping[str, HostCandidate]
) -> tuple[str, ...]:
    """Return the hosts on which a new member of the cluster can run."""
    return tuple(
        host
        for host in sorted(candidates)
        if not any(new_host_problems(spec, host, candidates))
    )


def get_default_hosts(
    spec: ClusterSpec, candidates: Mapping[str, HostCandidate]
) -> tuple[str, ...]:
    """Return the hosts for new members if the user names none.

    These are the cluster's own eligible hosts. Only a published cluster that has none
    left moves on to other machines.
    """
    eligible = get_eligible_hosts(spec, candidates)
    own = tuple(dict.fromkeys(m.host for m in spec.peers if m.host in eligible))
    return own or (eligible if spec.is_published else ())


def new_host_problems(
    spec: ClusterSpec, host: str, candidates: Mapping[str, HostCandidate]
) -> Iterator[Problem]:
    """Yield the reasons why a new member of the cluster cannot run on the host."""
    candidate = candidates.get(host)
    if candidate is None:
        yield unknown_host_problem(host, candidates)
    elif candidate.kind != spec.host_kind:
        yield other_kind_problem(spec, candidate)
    elif host not in spec.hosts and (found := _reach_problem(spec, host, candidates)):
        yield found
    else:
        problems = [*unusable_host_problems(candidate)]
        problems += drained_host_problems(candidate)
        if spec.is_published and not problems:
            problems += address_problems(candidate, spec.hosts, candidates)
        yield from problems


def address_problems(
    candidate: HostCandidate,
    others: Collection[str],
    candidates: Mapping[str, HostCandidate],
) -> Iterator[Problem]:
    """Check that members on the `others` hosts can dial the candidate's address."""
    same = [
        candidates[name]
        for name in others
        if name in candidates and candidates[name].address == candidate.address
    ]
    own = tuple(host_address_problems([candidate]))
    yield from own or host_address_problems([*same, candidate])


def _reach_problem(
    spec: ClusterSpec, host: str, candidates: Mapping[str, HostCandidate]
) -> Problem | None:
    """Return a problem if a member on another host would not reach the others."""
    if all(member.published_address for member in spec.peers):
        return None
    names = ", ".join(spec.hosts)
    if spec.capabilities.networks:
        if not spec.owns_network:
            return None
        text = say(
            "The members share the network {network} on {hosts}. A member on another "
            "engine would not reach them. Spread the cluster over several machines "
            "first.",
            network=spec.network_name,
            hosts=names,
        )
        return Problem(field="hosts", code="network_missing", text=text)
    if not spans_machines(
        candidates[n] for n in (*spec.hosts, host) if n in candidates
    ):
        return None
    text = say(
        "The members on {hosts} accept peers only from their own machine, and {host} "
        "is another one. Spread the cluster over several machines first.",
        hosts=names,
        host=host,
    )
    return Problem(field="hosts", code="cluster_not_spread", text=text)

"""Validation problems for the hosts and bind address chosen for members."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace

from clusters.core.errors import Problem
from clusters.core.request import HostCandidate
from clusters.core.spec import ClusterSpec, HostKind
from clusters.core.text import join_sentences, say

PUBLISHED_BEYOND_LOOPBACK = "published_beyond_loopback"


def unknown_host_problem(name: str, candidates: Mapping[str, HostCandidate]) -> Problem:
    text = say(
        "There is no host named {name}. Choose from: {names}.",
        name=name[:60],
        names=", ".join(sorted(candidates)) or "-",
    )
    return Problem(field="hosts", code="host_unknown", text=text)


def mixed_hosts_problem(kinds: Collection[HostKind]) -> Problem:
    text = say(
        "A cluster cannot combine processes and containers. Choose hosts of one kind."
    )
    if any(HostKind(kind).capabilities.units for kind in kinds):
        text = say(
            "A cluster cannot combine hosts of the kinds {kinds}. Choose hosts of one "
            "kind.",
            kinds=", ".join(sorted(kinds)),
        )
    return Problem(field="hosts", code="hosts_mixed", text=text)


def other_kind_problem(spec: ClusterSpec, candidate: HostCandidate) -> Problem:
    """Return the problem with a host of another kind than the cluster's."""
    text = say(
        "{host} is a {found} host, but {name} runs on {expected} hosts. Choose a host "
        "of that kind.",
        host=candidate.name,
        found=str(candidate.kind),
        name=spec.name,
        expected=str(spec.host_kind),
    )
    return Problem(field="hosts", code="hosts_mixed", text=text)


def unusable_host_problems(candidate: HostCandidate) -> Iterator[Problem]:
    """Yield a problem if the host was checked and found unusable."""
    if candidate.facts is None or candidate.facts.usable:
        return
    text = say(
        "{host} cannot be used: {reason} {cure}",
        host=candidate.name,
        reason=candidate.facts.reason,
        cure=candidate.facts.cure,
    )
    yield Problem(
        field="hosts", code=candidate.facts.code or "host_unusable", text=text
    )


def drained_host_problems(
    candidate: HostCandidate, field: str = "hosts"
) -> Iterator[Problem]:
    """Yield a problem if the host takes no new members."""
    if candidate.is_drained:
        text = say(
            "{host} is drained and takes no new members. Choose another host, or "
            "return it to service on its page.",
            host=candidate.name,
        )
        yield Problem(field=field, code="host_drained", text=text)


def worker_problems(hosts: Iterable[HostCandidate]) -> Iterator[Problem]:
    """Yield a problem if process hosts belong to different workers."""
    workers = {host.name: host.worker for host in hosts if host.capabilities.local}
    if len(set(workers.values())) > 1:
        text = say(
            "The process hosts {hosts} belong to different workers ({workers}), and a "
            "cluster is run by one worker. Use one of them, or add the machines as SSH "
            "hosts.",
            hosts=", ".join(workers),
            workers=", ".join(worker or "-" for worker in workers.values()),
        )
        yield Problem(field="hosts", code="hosts_of_different_workers", text=text)


def with_loopback_caveat(problem: Problem, hosts: Iterable[HostCandidate]) -> Problem:
    """Qualify a warning's advice to use 127.0.0.1, where that is not private either."""
    old = [one.name for one in hosts if one.facts and one.facts.leaks_loopback_ports]
    if not old:
        return problem
    caveat = say(
        "Other machines on the same network segment may reach even 127.0.0.1, because "
        "Docker Engine is older than 28 on {hosts}.",
        hosts=", ".join(old),
    )
    return replace(problem, text=join_sentences(problem.text, caveat))


def exposed_address_problem(
    address: str, field: str, *, offers_tls: bool = False
) -> Problem:
    """Return the warning for ports that other machines can reach."""
    text = say(
        "Anyone who can reach {address} can read and write every key: there is no TLS "
        "and no authentication. Use 127.0.0.1, or accept this warning.",
        address=address,
    )
    if offers_tls:
        text = say(
            "Anyone who can reach {address} can read and write every key: there is no "
            "TLS and no authentication. Turn on TLS, use 127.0.0.1, or accept this "
            "warning.",
            address=address,
        )
    return Problem(
        field=field, code=PUBLISHED_BEYOND_LOOPBACK, text=text, can_accept=True
    )

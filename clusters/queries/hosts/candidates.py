"""Hosts as candidates for placing members."""

from collections.abc import Iterable, Mapping

from clusters.core.hosts.default_host import choose_default_host
from clusters.core.observed import HostFacts
from clusters.core.request import HostCandidate
from clusters.core.spec import HostKind
from clusters.models import Host, PortLease


def host_candidates() -> dict[str, HostCandidate]:
    """Return every host with its last facts and its machine's allocated ports."""
    return build_host_candidates(Host.objects.select_related("observation"))


def build_host_candidates(hosts: Iterable[Host]) -> dict[str, HostCandidate]:
    """Build the candidates from host rows that are already loaded."""
    machines = {host.pk: machine_key(host) for host in hosts}
    leased: dict[str, dict[int, str]] = {}
    rows = PortLease.objects.filter(host__in=machines).values_list(
        "host_id", "port", "member__cluster__name"
    )
    for host_id, port, cluster in rows:
        leased.setdefault(machines[host_id], {})[port] = cluster
    return {
        host.name: _candidate(host, leased.get(machines[host.pk], {})) for host in hosts
    }


def default_host() -> str:
    """Return the host for a request that names none, or "" if none is usable."""
    return choose_default_host(host_candidates().values())


def machine_key(host: Host) -> str:
    """Return a key for the host's machine, whose ports its hosts share.

    It is "" for this machine: local processes and Docker on a local socket.
    """
    capabilities = HostKind(host.kind).capabilities
    local = capabilities.local or (
        capabilities.local_by_socket
        and (not host.address or host.address.startswith(("unix://", "npipe://")))
    )
    return "" if local else host.address or host.name


def _candidate(host: Host, leased: Mapping[int, str]) -> HostCandidate:
    facts = _facts(host)
    observed_repository = facts.repository if facts else ""
    return HostCandidate(
        name=host.name,
        kind=HostKind(host.kind),
        image_repository=host.image_repository or observed_repository,
        facts=facts,
        leased=leased,
    )


def _facts(host: Host) -> HostFacts | None:
    observation = getattr(host, "observation", None)
    return HostFacts.from_json(observation.facts) if observation else None

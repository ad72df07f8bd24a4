"""Hosts as a draft needs them."""

from collections.abc import Iterable, Mapping

from clusters.core.default_host import choose_default_host
from clusters.core.observed import HostFacts
from clusters.core.request import HostCandidate
from clusters.core.spec import HostKind
from clusters.models import Host, PortLease


def host_candidates() -> dict[str, HostCandidate]:
    """Every host with what was last seen of it and the ports lent on its machine."""
    return build_host_candidates(Host.objects.select_related("observation"))


def build_host_candidates(hosts: Iterable[Host]) -> dict[str, HostCandidate]:
    """The same for rows that were read already."""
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
    """The host of a request that names none; empty while none is usable."""
    return choose_default_host(host_candidates().values())


def machine_key(host: Host) -> str:
    """Hosts of one machine share its ports: processes, and an engine on a socket."""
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

"""Steps that prepare a host for a running cluster, or clean up one that it leaves."""

from collections.abc import Collection, Iterable, Iterator

from clusters.core.observed import ObservedCluster
from clusters.core.plan import Step, StepKind
from clusters.core.plan.join import image_steps
from clusters.core.plan.paths import path_check_steps
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.text import Text, say


def host_setup_steps(
    spec: ClusterSpec, joining: Collection[MemberSpec], observed: ObservedCluster
) -> Iterator[Step]:
    """Yield the steps that prepare the hosts of new members and check their paths."""
    for host in _hosts(joining):
        yield from image_steps(spec, host, observed)
    yield from path_check_steps(spec, joining)
    yield from network_setup_steps(spec, joining, observed)


def network_setup_steps(
    spec: ClusterSpec, joining: Collection[MemberSpec], observed: ObservedCluster
) -> Iterator[Step]:
    """Yield the steps that create the network on new members' hosts that lack it."""
    for host in _hosts(joining) if _has_network_per_host(spec) else ():
        found = observed.hosts.get(host)
        if found is not None and found.network is not None:
            continue
        cause = say("the cluster is new on {host}", host=host)
        yield _network_step(spec, host, StepKind.CREATE_NETWORK, cause)
        if found is not None and found.panel_inside:
            yield _network_step(spec, host, StepKind.JOIN_NETWORK, cause)


def host_release_steps(
    spec: ClusterSpec, leaving: Collection[MemberSpec], observed: ObservedCluster
) -> Iterator[Step]:
    """Yield the steps that remove the network from hosts with only `leaving` members.

    An unreachable host loses it later, with the members' old data.
    """
    for host in _hosts(leaving):
        found = observed.hosts.get(host)
        is_left = all(member in leaving for member in spec.on(host))
        is_reachable = found is None or found.facts.usable
        if not (_has_network_per_host(spec) and is_left and is_reachable):
            continue
        cause = say("no member is left on {host}", host=host)
        yield _network_step(spec, host, StepKind.REMOVE_NETWORK, cause)


def _hosts(members: Iterable[MemberSpec]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(member.host for member in members))


def _has_network_per_host(spec: ClusterSpec) -> bool:
    return spec.is_published and spec.capabilities.networks and spec.owns_network


def _network_step(spec: ClusterSpec, host: str, kind: StepKind, cause: Text) -> Step:
    return Step(kind=kind, target=spec.network_name, host=host, cause=cause)

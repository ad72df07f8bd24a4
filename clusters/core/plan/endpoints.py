"""The endpoints that clients lose and gain, and the steps that wait for clients."""

from collections.abc import Iterator
from dataclasses import dataclass, replace

from clusters.core.plan import Step, StepKind
from clusters.core.spec import ANY_ADDRESS, CLIENT_PORT, ClusterSpec
from clusters.core.text import say


@dataclass(frozen=True, kw_only=True, slots=True)
class EndpointChange:
    """The client URLs that a change closes and opens, and all those afterwards."""

    lost: tuple[str, ...] = ()
    gained: tuple[str, ...] = ()
    after: tuple[str, ...] = ()


def compare_endpoints(before: ClusterSpec, after: ClusterSpec) -> EndpointChange:
    """Compare the endpoints of two definitions.

    Clients on the cluster's network also lose the name of a container that leaves.
    """
    old, new = _endpoints(before), _endpoints(after)
    staying = {member.name for member in after.members}
    # A member that listens on all addresses keeps its former one too.
    kept = staying if before.bind_address == ANY_ADDRESS else ()
    closed = (url for url, name in old.items() if url not in new and name not in kept)
    names = (
        replace(before.published_client(member), host=member.name, port=CLIENT_PORT).url
        for member in before.peers
        if member.counts and before.peers_by_name(member) and member.name not in staying
    )
    return EndpointChange(
        lost=(*closed, *names),
        gained=tuple(url for url in new if url not in old),
        after=tuple(new),
    )


def client_wait_steps(before: ClusterSpec, after: ClusterSpec) -> Iterator[Step]:
    """Yield a pause if the user asked for it and the change closes an endpoint."""
    change = compare_endpoints(before, after)
    if before.waits_for_clients and change.lost:
        cause = say(
            "{lost} closes next; the endpoints are then {after}",
            lost=", ".join(change.lost),
            after=", ".join(change.after),
        )
        yield Step(kind=StepKind.AWAIT_CLIENTS, target=before.name, cause=cause)


def _endpoints(spec: ClusterSpec) -> dict[str, str]:
    """Return the name of the member behind each client URL."""
    return {spec.published_client(m).url: m.name for m in spec.peers if m.counts}

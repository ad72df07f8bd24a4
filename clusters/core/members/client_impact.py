"""What a change requires of clients, derived from its plan and the two definitions.

Every preview and request takes its lines from here, so a new kind of operation needs
none of its own.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace

from clusters.core.clients.locations import ClientLocation, access_by_location
from clusters.core.etcd.access import Endpoint
from clusters.core.members.tls_notes import stage_notes
from clusters.core.network.urls import is_loopback
from clusters.core.plan import Plan, StepKind
from clusters.core.plan.endpoints import (
    EndpointChange,
    Machines,
    compare_by_location,
    compare_endpoints,
)
from clusters.core.spec import ClusterSpec, Role
from clusters.core.text import Text, say
from clusters.core.tls.stages import Stage, with_cluster_state

_CLIENTS = {
    ClientLocation.MACHINE: say("Clients"),
    ClientLocation.CONTAINER: say("Clients in containers"),
    ClientLocation.REMOTE: say("Clients on other machines"),
}
_ONLY_CLIENTS = _CLIENTS | {
    ClientLocation.MACHINE: say("Clients on the members' machine")
}


@dataclass(frozen=True, kw_only=True, slots=True)
class ClientImpact:
    """The `instructions` for clients, and the lines that list their `endpoints`."""

    instructions: tuple[Text, ...] = ()
    endpoint_lines: tuple[Text, ...] = ()
    endpoints: EndpointChange = field(default_factory=EndpointChange)

    @property
    def notes(self) -> tuple[Text, ...]:
        return *self.instructions, *self.endpoint_lines


@dataclass(frozen=True, kw_only=True, slots=True)
class ClientFacts:
    """The cluster's hosts, and how its clients log in."""

    machines: Machines
    has_authentication: bool = False
    may_use_passwords: bool = False


def find_client_impact(
    kind: str, before: ClusterSpec, target: ClusterSpec, plan: Plan, facts: ClientFacts
) -> ClientImpact:
    """Describe an operation of this kind, whose `plan` is made for `target`."""
    after = predict_definition(target, plan)
    changes = compare_by_location(before, after, facts.machines)
    if kind in set(Stage):
        instructions = stage_notes(
            before, Stage(kind), has_authentication=facts.has_authentication
        )
    else:
        instructions = _switching_notes(before, after, changes, facts.machines)
    return ClientImpact(
        instructions=(
            *instructions,
            *_stop_notes(before, after),
            *_restart_notes(before, after, plan, facts),
            *removed_name_notes(before, after),
        ),
        endpoint_lines=tuple(_endpoint_lines(changes)),
        endpoints=compare_endpoints(before, after, facts.machines),
    )


def predict_definition(target: ClusterSpec, plan: Plan) -> ClusterSpec:
    """Return the definition once the plan has run, as far as clients notice it."""
    gone = _targets(plan, StepKind.FORGET_MEMBER)
    promoted = _targets(plan, StepKind.PROMOTE_MEMBER)
    after = target.as_published()
    if target.tls_rounds:
        after = with_cluster_state(after, target.tls_rounds[-1])
    members = (
        replace(m, role=Role.VOTER, counts=True) if m.name in promoted else m
        for m in after.members
        if m.name not in gone
    )
    return replace(after, members=tuple(members))


def removed_name_notes(before: ClusterSpec, after: ClusterSpec) -> Iterator[Text]:
    if names := [one for one in before.server_names if one not in after.server_names]:
        yield say(
            "Clients can no longer connect by these names: {names}.",
            names=", ".join(names),
        )


def _targets(plan: Plan, kind: StepKind) -> set[str]:
    return {step.target for step in plan if step.kind == kind}


def _switching_notes(
    before: ClusterSpec,
    after: ClusterSpec,
    changes: Mapping[ClientLocation, EndpointChange],
    machines: Machines,
) -> Iterator[Text]:
    loses = any(change.lost for change in changes.values())
    gains = any(change.gained for change in changes.values())
    if loses and gains:
        yield say("Switch clients from the endpoints that they lose to the new ones.")
    elif loses:
        yield say("Remove the endpoints that close from each client beforehand.")
    elif gains:
        yield say("Give clients the new endpoints. The current ones keep working.")
    was, will_be = (access_by_location(spec, machines) for spec in (before, after))
    for location, clients in _ONLY_CLIENTS.items():
        old, new = was[location], will_be[location]
        if old.endpoints and not new.endpoints:
            yield say("{clients} can no longer connect.", clients=clients)
        elif loses and new.network not in {"", old.network}:
            yield say(
                "Containers must then use the network {network}.", network=new.network
            )
        if old.allows_auto_sync and new.endpoints and not new.allows_auto_sync:
            yield say("{clients} must turn auto-sync off first.", clients=clients)


def _stop_notes(before: ClusterSpec, after: ClusterSpec) -> Iterator[Text]:
    running = {member.name for member in before.peers if not member.is_stopped}
    for member in () if after.is_stopped else after.peers:
        if member.is_stopped and member.name in running:
            yield say(
                "Clients that have only the endpoint of {name} cannot connect until it "
                "is started again.",
                name=member.name,
            )


def _restart_notes(
    before: ClusterSpec, after: ClusterSpec, plan: Plan, facts: ClientFacts
) -> Iterator[Text]:
    """After a restore, the restored data decides about passwords, and has a warning."""
    started = _targets(plan, StepKind.START_MEMBER)
    if _targets(plan, StepKind.RESTORE_DATA):
        yield (
            say("Clients must read their keys again.")
            if after.raises_revision
            else say("Restart every client afterwards, or its watches miss events.")
        )
    elif facts.may_use_passwords and any(m.name in started for m in before.peers):
        yield say(
            "Clients with a password must log in again, because a member forgets its "
            "tokens when it restarts. Restart those that do not, such as Python and "
            "Node.js clients."
        )


def _endpoint_lines(changes: Mapping[ClientLocation, EndpointChange]) -> Iterator[Text]:
    for location, change in changes.items():
        clients = _CLIENTS[location]
        if lost := ", ".join(change.lost):
            yield say("{clients} lose: {urls}", clients=clients, urls=lost)
        # Elsewhere, a loopback address may lead to another cluster.
        if any(is_loopback(Endpoint.from_url(url).host) for url in change.gained):
            clients = _ONLY_CLIENTS[location]
        if gained := ", ".join(change.gained):
            yield say("{clients} gain: {urls}", clients=clients, urls=gained)

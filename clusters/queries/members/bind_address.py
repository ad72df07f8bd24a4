"""Validate a change of the bind address, and build its request and its preview."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from django.utils.translation import gettext as _

from clusters.core.clients.locations import describe_access
from clusters.core.errors import Problem
from clusters.core.members.bind_address import (
    ListeningPort,
    find_added_ports,
    find_changing_members,
    normalize_bind_address,
    with_bind_address,
)
from clusters.core.members.bind_notes import (
    bind_notes,
    describe_result,
    list_client_urls,
)
from clusters.core.members.bind_validation import (
    bind_address_errors,
    bind_address_warnings,
    other_machine_warnings,
)
from clusters.core.members.client_impact import ClientImpact
from clusters.core.members.validation import (
    down_member_problems,
    get_rollout_order,
    member_host_problems,
)
from clusters.core.plan.bind_address import get_address_fields
from clusters.core.spec import ClusterSpec, MemberSpec, Role
from clusters.core.text import Text, say
from clusters.models import Cluster
from clusters.models.clusters.load_facts import read_load_facts
from clusters.queries.members.change_requests import ChangeContext
from clusters.queries.members.client_notes import impact_fields
from clusters.queries.members.moves import credential_problems
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class BindChange:
    """The effects of a new bind address. Nothing restarts unless `is_changing`.

    The endpoints are those of all client locations. `reachability` says who can connect
    afterwards.
    """

    before: str
    after: str
    is_changing: bool
    opened_ports: tuple[ListeningPort, ...]
    closed_ports: tuple[ListeningPort, ...]
    endpoints_before: tuple[str, ...]
    endpoints_after: tuple[str, ...]
    reachability: str

    @property
    def port_rows(self) -> list[tuple[str, list[str]]]:
        """Return each label that has ports, with their addresses."""
        rows = (
            (_("Client ports that open"), _select(self.opened_ports, "client")),
            (_("Peer ports that open"), _select(self.opened_ports, "peer")),
            (_("Client ports that close"), _select(self.closed_ports, "client")),
            (_("Peer ports that close"), _select(self.closed_ports, "peer")),
        )
        return [(label, ports) for label, ports in rows if ports]

    @property
    def lines(self) -> list[str]:
        """Return the ports and who can connect, as text."""
        ports = (f"{label}: {', '.join(found)}" for label, found in self.port_rows)
        return [*ports, self.reachability]


def _select(ports: Sequence[ListeningPort], purpose: str) -> list[str]:
    has_several = len({one.host for one in ports}) > 1
    return [
        f"{one.address}:{one.port}" + (f" ({one.host})" if has_several else "")
        for one in ports
        if one.purpose == purpose
    ]


def validate_bind_address(context: ChangeContext) -> Iterator[Problem]:
    spec = context.spec
    address = normalize_bind_address(context.change_request.bind_address)
    if errors := bind_address_errors(spec, address, context.candidates):
        yield from errors
        return
    target = _get_target(context)
    if not find_changing_members(spec, target):
        return
    yield from member_host_problems(spec.members, context.candidates)
    yield from down_member_problems(
        spec,
        context.observed,
        lambda names: say(
            "{names} must serve first, because every member restarts with the new "
            "address.",
            names=names,
        ),
    )
    yield from credential_problems(context)
    yield from other_machine_warnings(spec, address, context.candidates)
    yield from bind_address_warnings(
        spec, target, context.candidates, has_authentication=context.has_authentication
    )


def build_bind_request(
    context: ChangeContext,
) -> tuple[tuple[MemberSpec, ...], Mapping[str, Any]]:
    """Return no new members, and a request with each member's new addresses.

    Proxies come last: they read the members' URLs when they start.
    """
    spec, target = context.spec, _get_target(context)
    changing = find_changing_members(spec, target)
    names = [n for n in get_rollout_order(spec, context.observed) if n in changing]
    names.sort(key=lambda name: spec.member(name).role == Role.PROXY)
    result = describe_result(target, context.candidates)
    if not names:
        result = say("{first} {then}", first=say("No member restarted."), then=result)
    return (), {
        "members": names,
        "bind_address_then": target.bind_address,
        "rebinds": {n: get_address_fields(target, target.member(n)) for n in names},
        "result": result.as_json(),
    }


def bind_fields(context: ChangeContext, impact: ClientImpact) -> dict[str, Any]:
    """Return the preview's fields that tell which ports and clients are affected."""
    spec, target = context.spec, _get_target(context)
    notes = [*impact.instructions, *bind_notes(spec, target, context.candidates)]
    if impact.endpoints.lost:
        notes += _describe_connected(spec.name)
    bind = BindChange(
        before=spec.bind_address,
        after=target.bind_address,
        is_changing=bool(find_changing_members(spec, target)),
        opened_ports=tuple(find_added_ports(spec, target)),
        closed_ports=tuple(find_added_ports(target, spec)),
        endpoints_before=list_client_urls(spec, context.candidates),
        endpoints_after=list_client_urls(target, context.candidates),
        reachability=translate(describe_access(target, context.candidates)),
    )
    return {
        "bind_change": bind,
        **impact_fields(replace(impact, instructions=tuple(notes))),
    }


def _describe_connected(name: str) -> Iterator[Text]:
    ids = list(Cluster.objects.filter(name=name).values_list("pk", flat=True))
    for load in read_load_facts(ids).values():
        if load.watchers or load.leases:
            yield say(
                "The cluster is in use (watchers: {watchers}, leases: {leases}). etcd "
                "does not report at which addresses those clients connect.",
                watchers=load.watchers or 0,
                leases=load.leases or 0,
            )


def _get_target(context: ChangeContext) -> ClusterSpec:
    address = normalize_bind_address(context.change_request.bind_address)
    return with_bind_address(context.spec, address, context.candidates)

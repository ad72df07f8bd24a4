"""Validate a move, drain or spread, and build the request of its operation."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from clusters.core.errors import Problem
from clusters.core.members.move_validation import move_problems
from clusters.core.members.moves import (
    MoveRequest,
    Pairs,
    build_move,
    get_target_hosts,
)
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.text import say
from clusters.models import Operation
from clusters.models.operation import OperationKind, OperationState
from clusters.queries.cluster_rows import active_operations
from clusters.queries.members.change_requests import ChangeContext

OPERATION_RUNNING = "operation_running"
# A later operation of these kinds settles what an interrupted move left.
_CHANGE_MEMBERSHIP = (
    OperationKind.MOVE,
    OperationKind.RESIZE,
    OperationKind.ALIGN,
    OperationKind.RESTORE,
    OperationKind.RECOVER,
)
# An operation that ends in these states was not rolled back.
_INTERRUPTED = (OperationState.ERRORED, OperationState.NEEDS_OPERATOR)


@dataclass(frozen=True, kw_only=True, slots=True)
class MemberMove:
    """A member on `source`, and the `successor` that takes its place on `host`."""

    member: str
    source: str
    successor: str
    host: str


def validate_move(context: ChangeContext) -> Iterator[Problem]:
    problems = move_problems(_move_request(context))
    if any(problem.code == "change_unfinished" for problem in problems):
        # A change that is still running needs no retry.
        running = active_operations({context.spec.name}).get(context.spec.name)
        problems = (busy_problem(running),) if running else problems
    yield from problems
    yield from credential_problems(context)


def credential_problems(context: ChangeContext) -> Iterator[Problem]:
    """Refuse a change whose calls to etcd need a login that the panel lacks."""
    if context.needs_credentials:
        text = say(
            "{name} requires authentication, and the panel has no etcd credentials "
            "that work. Set them first.",
            name=context.spec.name,
        )
        yield Problem(field="members", code="login_needed", text=text)


def busy_problem(operation: Operation) -> Problem:
    text = say(
        "Another operation is running ({title}). Wait for it to finish, or cancel it.",
        title=operation.rules.title(operation.cluster_name),
    )
    return Problem(field="members", code=OPERATION_RUNNING, text=text)


def build_move_request(
    context: ChangeContext,
) -> tuple[tuple[MemberSpec, ...], Mapping[str, Any]]:
    """Return the successors to add, and the request fields for the operation."""
    move = build_move(_move_request(context))
    return move.new_members, {
        "members": tuple(old for old, _new in move.moves),
        "moves": move.moves,
        "publishes": move.publishes,
        "wait_for_clients": context.change_request.wait_for_clients,
    }


def move_fields(context: ChangeContext, *, is_planned: bool) -> dict[str, Any]:
    """Return the fields of the preview that only a move has."""
    request = _move_request(context)
    fields: dict[str, Any] = {"places": tuple(sorted(get_target_hosts(request)))}
    if not is_planned:
        return fields
    move = build_move(request)
    result = move.result(context.spec)
    moves = tuple(
        MemberMove(
            member=old,
            source=context.spec.member(old).host,
            successor=new,
            host=result.member(new).host,
        )
        for old, new in move.moves
    )
    return {**fields, "moves": moves}


def _move_request(context: ChangeContext) -> MoveRequest:
    moves, publishes = _find_begun(context.spec)
    return MoveRequest(
        spec=context.spec,
        candidates=context.candidates,
        observed=context.observed,
        member=context.change_request.member,
        source=context.change_request.source,
        hosts=context.change_request.hosts,
        begun_moves=moves,
        begun_publishes=publishes,
    )


def _find_begun(spec: ClusterSpec) -> tuple[Pairs, Pairs]:
    """Return the moves and new addresses that an interrupted operation began."""
    changes = Operation.objects.filter(
        cluster__name=spec.name, kind__in=_CHANGE_MEMBERSHIP, touched=True
    )
    last = changes.only("state", "request").first()
    if last is None or last.state not in _INTERRUPTED:
        return (), ()
    members = {member.name: member for member in spec.members}
    moves = tuple(
        (old, new)
        for old, new in last.request.get("moves", ())
        if old in members and new in members
    )
    # All addresses were in etcd before the first successor joined.
    is_joined = len(moves) < len(last.request.get("moves", ())) or any(
        members[new].etcd_id for _old, new in moves
    )
    publishes = tuple(
        (name, address)
        for name, address in last.request.get("publishes", ())
        if name in members and members[name].published_address == address
    )
    return moves, () if is_joined else publishes

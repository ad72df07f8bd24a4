"""Request changes to the members of a running cluster."""

from collections.abc import Collection
from dataclasses import replace
from functools import partial
from typing import Any

from django.db import IntegrityError, transaction

from clusters.actions.acceptance import require_accepted
from clusters.actions.audit.context import add_details
from clusters.actions.audit.decorators import Arguments
from clusters.actions.audit.operations import get_action_name
from clusters.actions.lookup import (
    find_cluster,
    require_current_definition,
    require_generation,
)
from clusters.actions.operations.preemption import start_preempting
from clusters.actions.policy import Policy, action
from clusters.actions.refresh import refresh_observation
from clusters.actions.submission import (
    Actor,
    concurrent_change_error,
    get_active_operation,
    run_idempotent,
)
from clusters.actions.tls.stages import create_new_authority, require_supplied_ca_stored
from clusters.core.errors import ConflictError, Problem, SpecError
from clusters.core.spec import MemberSpec
from clusters.core.text import join_sentences, say
from clusters.core.tls.revocation import RESTART_FOR
from clusters.models import Cluster, Host, Member, Operation
from clusters.models.event import LogLine
from clusters.models.guards.external_rules import require_permitted
from clusters.models.operation import OperationKind
from clusters.models.tls.revocations import still_connected
from clusters.queries.members.change_requests import ChangeRequest
from clusters.queries.members.changes import MemberChange, member_change
from clusters.queries.members.client_notes import build_note_lines
from clusters.queries.members.moves import MemberMove
from clusters.queries.members.replace import preview_replacement
from clusters.queries.recommendations.next_steps import with_advice

_MAX_ATTEMPTS = 3


@action("member.replace", Policy.CHANGE_CLUSTER, cluster="name", target="member")
def replace_member(
    actor: Actor,
    name: str,
    member: str,
    *,
    host: str = "",
    accept: Collection[str] = (),
    generation: int | None = None,
    previewed: str = "",
) -> Operation:
    """Replace a member with a new one that copies its data from the others.

    Without `host`, it stays on its host unless that is unusable or drained.
    Raises SpecError with any problems. List a warning's code in `accept` to allow it.
    """
    require_permitted(name, OperationKind.REPLACE)
    request = {"name": name, "member": member, "accept": sorted(accept)}
    if host:  # omitted if empty, so old hashes still match
        request["host"] = host
    submit = partial(_replace, actor, request, generation, previewed)
    return run_idempotent(actor, OperationKind.REPLACE, request, submit)


def _replace(
    actor: Actor, request: dict[str, Any], generation: int | None, previewed: str
) -> Operation:
    refresh_observation(request["name"])
    cluster = find_cluster(request["name"])
    require_generation(cluster, generation)
    require_current_definition(cluster, OperationKind.REPLACE)
    found = preview_replacement(
        cluster.name, request["member"], request.get("host", "")
    )
    require_previewed_plan(found.fingerprint, previewed)
    require_accepted(with_advice(cluster.name, found.problems), request["accept"])
    running = get_active_operation(cluster.name)
    details = build_note_lines(found.impact)
    with transaction.atomic():
        operation = start_preempting(
            actor, OperationKind.REPLACE, cluster, request, running, details=details
        )
        operation.request = {**request, **found.request}
        operation.save(update_fields=["request"])
    return operation


def _get_action_name(arguments: Arguments) -> str:
    return get_action_name(getattr(arguments["change_request"], "kind", "change"))


@action(
    _get_action_name,
    Policy.CHANGE_CLUSTER,
    cluster="name",
    target="change_request.member",
)
def change_members(
    actor: Actor,
    name: str,
    change_request: ChangeRequest,
    *,
    accept: Collection[str] = (),
    confirm: str = "",
    generation: int | None = None,
    previewed: str = "",
) -> Operation:
    """Add, remove, stop, start or restart members, or move the leadership.

    `confirm` is the name of the member to remove, or of the cluster if a temporary loss
    of quorum was accepted. `previewed` is the fingerprint of the plan that the user
    saw; any other plan raises ConflictError.
    """
    require_permitted(name, change_request.kind)
    request = serialize_change_request(name, change_request, accept)
    submit = partial(
        _change,
        actor,
        change_request,
        request,
        confirm=confirm,
        generation=generation,
        previewed=previewed,
    )
    return run_idempotent(actor, change_request.kind, request, submit)


def serialize_change_request(
    name: str, change_request: ChangeRequest, accept: Collection[str]
) -> dict[str, Any]:
    """Return the request as an operation stores it."""
    request: dict[str, Any] = {
        "name": name,
        "member": change_request.member,
        "new_name": change_request.name,
        "size": change_request.size,
        "hosts": list(change_request.hosts),
        "options": dict(change_request.options),
        **(
            {"container": dict(change_request.container)}
            if change_request.container
            else {}
        ),
        "keeps": change_request.keeps,
        "version": change_request.version,
        "image": change_request.image,
        "accept": sorted(accept),
    }
    if change_request.pause_on_failure:  # omitted if false, so old hashes still match
        request["pause_on_failure"] = True
    if change_request.no_snapshot:
        request["no_snapshot"] = True
    if change_request.keep_options:
        request["keep_options"] = True
    if change_request.source:
        request["source"] = change_request.source
    if change_request.wait_for_clients:
        request["wait_for_clients"] = True
    if change_request.bind_address:
        request["bind_address"] = change_request.bind_address
    if change_request.ca_digest:
        request["supplied_ca"] = change_request.ca_digest
    return request


def get_change_request(operation: Operation) -> ChangeRequest:
    """Rebuild the change request of an operation; ConflictError if its CA is gone."""
    require_supplied_ca_stored(operation)
    request = operation.request
    return ChangeRequest(
        kind=OperationKind(operation.kind),
        member=request.get("member", ""),
        name=request.get("new_name", ""),
        size=request.get("size", 0),
        hosts=tuple(request.get("hosts", ())),
        options=request.get("options", {}),
        container=request.get("container", {}),
        keeps=request.get("keeps", False),
        version=request.get("version", ""),
        image=request.get("image", ""),
        pause_on_failure=request.get("pause_on_failure", False),
        no_snapshot=request.get("no_snapshot", False),
        keep_options=request.get("keep_options", False),
        source=request.get("source", ""),
        bind_address=request.get("bind_address", ""),
        wait_for_clients=request.get("wait_for_clients", False),
    )


def _change(
    actor: Actor,
    change_request: ChangeRequest,
    request: dict[str, Any],
    *,
    confirm: str,
    generation: int | None,
    previewed: str,
) -> Operation:
    if running := _find_same_restart(request["name"], change_request):
        return running
    refresh_observation(request["name"])
    for _ in range(_MAX_ATTEMPTS):
        cluster = find_cluster(request["name"])
        require_generation(cluster, generation)
        require_current_definition(cluster, change_request.kind)
        found = member_change(cluster.name, change_request)
        # A member that was given by its ID may be confirmed by that ID.
        is_same = found.word == found.member and confirm == change_request.member
        unconfirmed = _confirmation_problems(found, found.word if is_same else confirm)
        try:
            problems = with_advice(cluster.name, found.problems)
            require_accepted(problems, request["accept"])
        except SpecError as error:  # one refusal names all that the request lacks
            if unconfirmed and all(problem.can_accept for problem in error.problems):
                raise _with_confirmation(error, found.word) from None
            raise
        require_previewed_plan(found.fingerprint, previewed)
        if unconfirmed:
            raise SpecError(unconfirmed)
        try:
            with transaction.atomic():
                operation = start_change(actor, cluster, found, request)
                create_new_authority(cluster, change_request, found.request)
                return operation
        except IntegrityError:  # a port was taken concurrently
            continue
    raise concurrent_change_error(request["name"])


def _find_same_restart(name: str, change_request: ChangeRequest) -> Operation | None:
    """Return the panel's restart for revoked certificates, if it serves the request.

    A script that revokes a certificate and then restarts the cluster would meet it.
    """
    if change_request.kind != OperationKind.RESTART or change_request.member:
        return None
    running = get_active_operation(name)
    if running is None or RESTART_FOR not in running.request:
        return None
    rows = still_connected(running.cluster_id)
    is_behind = rows.exclude(serial__in=running.request[RESTART_FOR]).exists()
    return None if is_behind else running


def start_change(
    actor: Actor, cluster: Cluster, found: MemberChange, request: dict[str, Any]
) -> Operation:
    """Start a validated change and save its new members. Call it in a transaction."""
    running = get_active_operation(cluster.name)
    add_details(member=found.member, joining=[each.name for each in found.newcomers])
    if version := found.request.get("version"):  # the request may name none
        add_details(version=version)
    details = [*map(_describe_move, found.moves), *build_note_lines(found.impact)]
    operation = start_preempting(
        actor, OperationKind(found.kind), cluster, request, running, details=details
    )
    _save_new_members(cluster, found.newcomers)
    if found.kind in {OperationKind.START, OperationKind.START_CLUSTER} or (
        found.kind == OperationKind.REPLACE_CA and cluster.to_spec().is_stopped
    ):
        request = request | {"was_stopped": _resume_repair(cluster, found.member)}
    operation.request = {
        **request,
        **found.request,
        "member": found.member,
        "joining": [member.name for member in found.newcomers],
    }
    operation.save(update_fields=["request"])
    return operation


def _resume_repair(cluster: Cluster, member: str) -> dict[str, list[str]]:
    """Mark one member, or else all, as meant to run; return the former marks."""
    if cluster.to_spec().is_stopped:
        cluster.note_start()
    rows = Member.objects.filter(cluster=cluster)
    rows = rows.filter(name=member) if member else rows
    marks = {
        row.name: [row.stopped_by, row.stopped_at.isoformat()]
        for row in rows
        if row.stopped_at
    }
    rows.update(stopped_by="", stopped_at=None)
    return marks


def _describe_move(move: MemberMove) -> LogLine:
    text = say(
        "{member} on {source} will be succeeded by {successor} on {host}",
        member=move.member,
        source=move.source,
        successor=move.successor,
        host=move.host,
    )
    return LogLine(code="move_planned", text=text)


def require_previewed_plan(fingerprint: str, previewed: str) -> None:
    """Raise ConflictError if the user confirmed another plan."""
    if previewed and previewed != fingerprint:
        raise ConflictError(
            say("Nothing was changed: the plan differs from the one you were shown."),
            code="plan_changed",
            advice=say("Review the updated plan, then confirm again."),
        )


def _with_confirmation(error: SpecError, word: str) -> SpecError:
    """Extend the last warning's text; programs depend on the list of codes."""
    *others, last = error.problems
    also = say("It must also be confirmed: --confirm {name}", name=word)
    return SpecError([*others, replace(last, text=join_sentences(last.text, also))])


def _confirmation_problems(found: MemberChange, confirm: str) -> list[Problem]:
    if not found.word or confirm == found.word:
        return []
    text = say("Type {name} to confirm.", name=found.word)
    return [Problem(field="confirm", code="not_confirmed", text=text)]


def _save_new_members(cluster: Cluster, new_members: Collection[MemberSpec]) -> None:
    """Save the members that will join, and lease their ports."""
    names = {member.host for member in new_members}
    rows = Host.objects.filter(name__in=names).order_by("pk").select_for_update()
    hosts = {host.name: host for host in rows}
    last = cluster.members.order_by("-ordinal").values_list("ordinal", flat=True)[:1]
    for ordinal, planned in enumerate(new_members, max(last, default=0) + 1):
        Member.create_with_leases(
            planned,
            cluster=cluster,
            ordinal=ordinal,
            host=hosts[planned.host],
            volume=planned.volume,
            counts=False,
        )

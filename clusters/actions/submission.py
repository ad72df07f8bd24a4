"""Authorize a request and submit it as an operation, idempotently."""

import hashlib
import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from functools import partial
from typing import Any

from django.contrib.auth.models import User
from django.db import IntegrityError, transaction

from clusters.actions.enqueue import enqueue_operation
from clusters.actions.lookup import require_current_definition
from clusters.core.errors import ConflictError, IdempotencyError, PanelError
from clusters.core.text import say
from clusters.models import ApiToken, Cluster, Event, Operation, StepRecord
from clusters.models.event import LogLine
from clusters.models.operation import ACTIVE_STATES, OperationKind, Via
from clusters.models.roles import is_viewer
from clusters.models.step import StepState


@dataclass(frozen=True, kw_only=True, slots=True)
class Actor:
    """The requesting user, the interface they used, and their idempotency key.

    `address` is the client's IP address, and `token` the API token of the request.
    """

    user: User | None
    via: Via
    key: str = ""
    address: str = ""
    token: ApiToken | None = None

    @property
    def name(self) -> str:
        return self.user.get_username() if self.user else f"({self.via})"


class AccessLevel(StrEnum):
    """The access that an action requires. Each level includes the previous ones."""

    VIEW = "look"
    READ_LOGS = "read_logs"
    READ_VALUES = "read_values"
    CHANGE = "change"
    MANAGE_HOSTS = "manage_hosts"
    MANAGE_USERS = "manage_users"


def authorize(actor: Actor, level: AccessLevel = AccessLevel.CHANGE) -> None:
    """Raise PanelError unless the actor has the required access level.

    All authorization is decided here. The CLI and the panel itself always pass. `VIEW`
    covers anything read-only, however expensive: checks, previews, dry runs.
    """
    if actor.user is None:
        return
    if not actor.user.is_active:
        raise PanelError(say("Log in to do this."), code="not_allowed")
    if level == AccessLevel.READ_LOGS and is_viewer(actor.user):
        raise PanelError(
            say("Your account has the Viewer role and cannot read members' logs."),
            code="only_looks",
            advice=say("Ask an admin for the Operator role."),
        )
    if level == AccessLevel.READ_VALUES and is_viewer(actor.user):
        raise PanelError(
            say("Your account has the Viewer role and cannot read values."),
            code="only_looks",
            advice=say("Ask an admin for the Operator role."),
        )
    if level == AccessLevel.CHANGE and is_viewer(actor.user):
        raise PanelError(
            say("Your account has the Viewer role and cannot make changes."),
            code="only_looks",
            advice=say("Ask an admin for the Operator role."),
        )
    if level == AccessLevel.MANAGE_HOSTS and not actor.user.is_superuser:
        raise PanelError(
            say("Only an admin can manage hosts."), code="superuser_needed"
        )
    if level == AccessLevel.MANAGE_USERS and not actor.user.is_superuser:
        raise PanelError(
            say("Only an admin can manage users."), code="superuser_needed"
        )


def hash_request(kind: OperationKind, request: Mapping[str, Any]) -> str:
    canonical = json.dumps([kind, request], sort_keys=True, default=str)
    return hashlib.sha256(canonical.encode()).hexdigest()


def find_by_idempotency_key(actor: Actor, digest: str) -> Operation | None:
    """Return the operation already created with the actor's idempotency key.

    Raises IdempotencyError if the key was used for a different request.
    """
    if not actor.key:
        return None
    found = Operation.objects.filter(
        actor_name=actor.name, idempotency_key=actor.key
    ).first()
    if found is not None and found.request_hash != digest:
        raise key_reused_error()
    return found


def key_reused_error() -> IdempotencyError:
    return IdempotencyError(
        say("This idempotency key was already used for a different request."),
        code="idempotency_key_reused",
        advice=say("Use a new key for each new request."),
    )


def run_idempotent(
    actor: Actor,
    kind: OperationKind,
    request: Mapping[str, Any],
    submit: Callable[[], Operation],
) -> Operation:
    """Return the operation for the actor's idempotency key, or submit a new one.

    If two requests with the same key race, the second fails like any conflicting
    request and then finds the operation that the first created.
    """
    digest = hash_request(kind, request)
    earlier = find_by_idempotency_key(actor, digest)
    if earlier is not None:
        return earlier
    try:
        return submit()
    except PanelError:
        earlier = find_by_idempotency_key(actor, digest)
        if earlier is None:
            raise
        return earlier


def start_operation(
    actor: Actor,
    kind: OperationKind,
    cluster: Cluster | str,
    request: Mapping[str, Any],
    details: Sequence[LogLine] = (),
) -> Operation:
    """Create and enqueue an operation; ConflictError if another is active.

    For an operation without a cluster row, pass a name as `cluster`. `details` follow
    the first line of the log.
    """
    name = cluster if isinstance(cluster, str) else cluster.name
    require_idle(name)
    if isinstance(cluster, Cluster):
        require_current_definition(cluster, kind)
    try:
        with transaction.atomic():
            operation = Operation.open_for(
                cluster,
                kind,
                request,
                request_hash=hash_request(kind, request),
                idempotency_key=actor.key,
                actor=actor.user,
                actor_name=actor.name,
                via=actor.via,
                keep=bool(request.get("keep_on_failure")),
            )
            Event.first(operation, _build_requested_line(actor, operation), *details)
    except IntegrityError as error:
        require_idle(name)
        raise concurrent_change_error(name) from error
    transaction.on_commit(partial(enqueue_operation, operation.pk))
    return operation


def concurrent_change_error(cluster_name: str) -> ConflictError:
    return ConflictError(
        say("{name} was just changed by another request.", name=cluster_name),
        code="changed_meanwhile",
        advice=say("Reload, then try again."),
    )


def _build_requested_line(actor: Actor, operation: Operation) -> LogLine:
    return LogLine(
        code="asked",
        text=say(
            "{who} requested {kind} of {cluster}",
            who=actor.name,
            kind=operation.kind,
            cluster=operation.cluster_name,
        ),
    )


def require_idle(cluster_name: str) -> None:
    """Raise ConflictError, with actor and progress, if an operation is active."""
    running = get_active_operation(cluster_name)
    if running is None:
        return
    steps = StepRecord.objects.filter(operation=running)
    done = steps.filter(state=StepState.SUCCEEDED).count()
    total = steps.count()
    text = say(
        "{who} started {kind} of {cluster} at {when}; {done} of {total} steps done.",
        who=running.actor_name,
        kind=running.kind,
        cluster=cluster_name,
        when=running.created_at.strftime("%H:%M:%S UTC"),
        done=done,
        total=total,
    )
    advice = say("Wait for that operation to finish, or cancel it.")
    if running.paused_at is not None:
        text = say(
            "{who} has paused {kind} of {cluster}; {done} of {total} steps done.",
            who=running.pause_actor,
            kind=running.kind,
            cluster=cluster_name,
            done=done,
            total=total,
        )
        advice = say("Resume or cancel that operation.")
    raise ConflictError(
        text,
        code="operation_running",
        advice=advice,
        extra={
            "operation": str(running.pk),
            "kind": running.kind,
            "actor": running.actor_name,
            "steps_done": done,
            "steps_total": total,
            "created_at": running.created_at.isoformat(),
        },
    )


def get_active_operation(cluster_name: str) -> Operation | None:
    return Operation.objects.filter(
        cluster_name=cluster_name, state__in=ACTIVE_STATES
    ).first()

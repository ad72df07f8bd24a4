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

from clusters.actions.advisory_log import build_advisory_lines, report_logged_advisory
from clusters.actions.audit.operations import record_operation
from clusters.actions.enqueue import enqueue_operation
from clusters.actions.login_retries import retry_rejected_logins
from clusters.actions.lookup import (
    cluster_not_found_error,
    require_current_definition,
    require_started,
)
from clusters.core.errors import ConflictError, IdempotencyError, PanelError
from clusters.core.interrupts import raise_if_interrupted
from clusters.core.names import is_dns_label
from clusters.core.text import say
from clusters.models import (
    ApiToken,
    Cluster,
    ClusterMigration,
    Event,
    Operation,
    StepRecord,
)
from clusters.models.clusters.cluster_scope import ALL_CLUSTERS, ClusterScope
from clusters.models.event import LogLine
from clusters.models.operation import OperationKind, Via
from clusters.models.roles import has_viewer_rights, is_viewer
from clusters.models.step import StepState
from clusters.queries.cluster_rows import active_operations


@dataclass(frozen=True, kw_only=True, slots=True)
class Actor:
    """The requesting user, the interface they used, and their idempotency key.

    `address` is the client's IP address, and `token` the API token of the request.
    `uid` is the operating system user of a local command that another process runs.
    """

    user: User | None
    via: Via
    key: str = ""
    address: str = ""
    token: ApiToken | None = None
    uid: int | None = None

    @property
    def name(self) -> str:
        return self.user.get_username() if self.user else f"({self.via})"

    @property
    def is_viewer(self) -> bool:
        """Return whether the user is a viewer or the token is read-only."""
        return has_viewer_rights(self.user, self.token)

    @property
    def is_admin(self) -> bool:
        """Return whether the actor has all rights. No limited token has."""
        if self.token is not None and self.token.is_limited:
            return False
        return self.user is None or self.user.is_superuser

    @property
    def is_cluster_limited(self) -> bool:
        return self.token is not None and self.token.cluster_uuids is not None

    @property
    def scope(self) -> ClusterScope:
        """Return the clusters that the actor may see, for a list query's `scope`."""
        return ALL_CLUSTERS if self.token is None else self.token.load_scope()


class AccessLevel(StrEnum):
    """The access that an action requires, from the lowest role to the highest."""

    VIEW = "look"
    # One's own API tokens: any role may, but no limited token
    MANAGE_TOKENS = "manage_tokens"
    READ_LOGS = "read_logs"
    READ_VALUES = "read_values"
    DOWNLOAD_SNAPSHOTS = "download_snapshots"
    CHANGE = "change"
    MANAGE_HOSTS = "manage_hosts"
    MANAGE_USERS = "manage_users"
    MANAGE_NOTIFICATIONS = "manage_notifications"
    APPROVE_KEYS = "approve_keys"
    EXPORT_CA_KEYS = "export_ca_keys"
    APPROVE_ARCHIVES = "approve_archives"
    USE_MACHINE_IDENTITY = "use_machine_identity"


_VIEWER_LEVELS = (AccessLevel.VIEW, AccessLevel.MANAGE_TOKENS)
# Every other level is in one of these tables, with its refusal for a lower role.
_OPERATOR_LEVELS = {
    AccessLevel.READ_LOGS: say(
        "Your account has the Viewer role and cannot read members' logs."
    ),
    AccessLevel.READ_VALUES: say(
        "Your account has the Viewer role and cannot read values."
    ),
    AccessLevel.DOWNLOAD_SNAPSHOTS: say(
        "Viewers cannot download snapshots, which contain all of a cluster's data."
    ),
    AccessLevel.CHANGE: say(
        "Your account has the Viewer role and cannot make changes."
    ),
}
_ADMIN_LEVELS = {
    AccessLevel.MANAGE_HOSTS: say("Only an admin can manage hosts."),
    AccessLevel.MANAGE_USERS: say("Only an admin can manage users."),
    AccessLevel.MANAGE_NOTIFICATIONS: say("Only an admin can manage notifications."),
    AccessLevel.APPROVE_KEYS: say(
        "Only an admin can approve or change a destination for CA keys."
    ),
    AccessLevel.EXPORT_CA_KEYS: say("Only an admin can export CA keys."),
    AccessLevel.APPROVE_ARCHIVES: say(
        "Only an admin can approve or change a destination for panel archives."
    ),
    AccessLevel.USE_MACHINE_IDENTITY: say(
        "Only an admin can add or change a destination with the machine's identity."
    ),
}
_MANAGEMENT_LEVELS = (AccessLevel.MANAGE_TOKENS, *_ADMIN_LEVELS)


def authorize(
    actor: Actor,
    level: AccessLevel = AccessLevel.CHANGE,
    *,
    cluster: Cluster | str | None = None,
) -> None:
    """Raise PanelError unless the actor's role and token allow the access level.

    A `cluster` (or its name) outside the token's clusters raises NotFoundError. Local
    commands and the panel itself always pass. `VIEW` covers anything read-only, however
    expensive: checks, previews, dry runs.
    """
    if actor.user is None:
        return
    if not actor.user.is_active:
        raise PanelError(say("Log in to do this."), code="not_allowed")
    if cluster is not None and actor.is_cluster_limited:
        _require_visible(actor.scope, cluster)
    if level not in _VIEWER_LEVELS:
        _require_role(actor.user, level)
    if actor.token is not None and level != AccessLevel.VIEW:
        _require_token_rights(actor.token, level)


def _require_visible(scope: ClusterScope, cluster: Cluster | str) -> None:
    if isinstance(cluster, Cluster):
        if not scope.includes(cluster.pk):
            raise cluster_not_found_error(cluster.name)
    elif (
        not is_dns_label(cluster)
        or not scope.filter(Cluster.objects.filter(name=cluster), "pk").exists()
    ):
        raise cluster_not_found_error(cluster)


def _require_role(user: User, level: AccessLevel) -> None:
    if user.is_superuser:
        return
    if level in _ADMIN_LEVELS:
        raise PanelError(_ADMIN_LEVELS[level], code="superuser_needed")
    if is_viewer(user):
        advice = say("Ask an admin for the Operator role.")
        # The released code for “the user is a Viewer”.
        raise PanelError(_OPERATOR_LEVELS[level], code="only_looks", advice=advice)


def _require_token_rights(token: ApiToken, level: AccessLevel) -> None:
    if token.read_only:
        raise PanelError(
            say("This API token is read-only, and this request needs more rights."),
            code="token_read_only",
            advice=say("Use a token that is not read-only."),
        )
    if token.is_limited and level in _MANAGEMENT_LEVELS:
        raise limited_token_error()


def limited_token_error() -> PanelError:
    return PanelError(
        say(
            "This API token is limited to certain clusters, and this request is not "
            "about one of them."
        ),
        code="token_limited",
        advice=say("Use a token for all clusters."),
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
    if found is None:
        return None
    # The key belongs to the user, who may have used it with another token.
    visible = actor.scope.filter_operations(Operation.objects.filter(pk=found.pk))
    if found.request_hash != digest or (
        actor.is_cluster_limited and not visible.exists()
    ):
        raise key_reused_error()
    report_logged_advisory(found)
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
    raise_if_interrupted()
    name = cluster if isinstance(cluster, str) else cluster.name
    if isinstance(cluster, Cluster) and not actor.scope.includes(cluster.pk):
        raise limited_token_error()
    require_idle(name)
    if isinstance(cluster, Cluster):
        require_current_definition(cluster, kind)
        if kind in {OperationKind.RESTORE_KEYS, OperationKind.IMPORT_KEYS}:
            require_started(cluster)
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
            requested = _build_requested_line(actor, operation)
            Event.first(operation, requested, *build_advisory_lines(), *details)
            record_operation(actor, operation)
            if actor.token is not None and actor.is_cluster_limited:
                actor.token.operations.add(operation)
    except IntegrityError as error:
        require_idle(name)
        raise concurrent_change_error(name) from error
    if actor.via != Via.PANEL:
        retry_rejected_logins(operation)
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
            kind=operation.variant,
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
        kind=running.variant,
        cluster=cluster_name,
        when=running.created_at.strftime("%Y-%m-%d %H:%M:%S UTC"),
        done=done,
        total=total,
    )
    advice = say("Wait for that operation to finish, or cancel it.")
    if not running.can_cancel or running.ending or running.cancel_requested_at:
        advice = say("Wait for that operation to finish.")
    if running.paused_at is not None:
        text = say(
            "{who} has paused {kind} of {cluster}; {done} of {total} steps done.",
            who=running.pause_actor,
            kind=running.variant,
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


def require_no_migration_running(row: ClusterMigration) -> None:
    if row.operation and not row.operation.is_over:
        require_idle(row.target.name)


def get_active_operation(cluster_name: str) -> Operation | None:
    return active_operations({cluster_name}).get(cluster_name)

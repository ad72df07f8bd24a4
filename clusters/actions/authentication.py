"""Turn etcd's authentication on and off, and read and change its users and roles."""

import shlex
from contextlib import suppress

from django.db import connection

from clusters.actions.audit.context import get_running_name
from clusters.actions.audit.decorators import Arguments
from clusters.actions.audit.entries import build_entry
from clusters.actions.enqueue import announce_request, enqueue_worker_request
from clusters.actions.lookup import find_cluster
from clusters.actions.policy import Policy, action
from clusters.actions.refresh import refresh_observation
from clusters.actions.submission import AccessLevel, Actor, authorize, require_idle
from clusters.actions.waiting import count_waiting_read
from clusters.actions.worker_requests import ask_worker
from clusters.core.audit.redaction import redact_settings
from clusters.core.auth.access_warnings import access_warnings
from clusters.core.auth.change import AuthChange, ChangeKind, validate_change
from clusters.core.auth.permissions import Permission
from clusters.core.auth.state import AuthState
from clusters.core.error_json import error_from_json
from clusters.core.errors import (
    BackendError,
    ConflictError,
    LimitError,
    PanelError,
    SpecError,
)
from clusters.core.etcd.credentials import EtcdLogin
from clusters.core.text import Text, join_sentences, say
from clusters.models import AuditEntry, Cluster, Snapshot, WorkerRequest
from clusters.models.auth import blocking_operation, known_clients, unconfirmed_error
from clusters.models.auth_history import find_owed_roles
from clusters.models.guards.external_rules import require_managed
from clusters.models.secrets.credentials import encrypt_login
from clusters.models.worker_request import WorkerRequestState
from clusters.queries.advisory import report_advisory
from clusters.queries.authentication import is_auth_enabled, last_known_auth

# Long enough for the sweep to find a request whose task message was lost.
MAX_WAIT_SECONDS = 15.0
# A page then shows the last known state. It allows for the probe of a hung member.
BRIEF_WAIT_SECONDS = 2.5


def read_auth(actor: Actor, name: str, *, briefly: bool = False) -> AuthState:
    """Return what etcd reports now; ConflictError if it cannot be asked."""
    authorize(actor, AccessLevel.VIEW)
    require_managed(name)
    seconds = BRIEF_WAIT_SECONDS if briefly else MAX_WAIT_SECONDS
    return _request_from_worker(
        actor, find_cluster(name), AuthChange(kind=ChangeKind.READ), seconds
    )


def read_latest_auth(actor: Actor, name: str) -> AuthState:
    """Return what etcd reports now, or else what it last reported.

    Raises as `read_auth` if the panel has never read it, or not since a restore.
    """
    known = last_known_auth(name)
    try:
        return read_auth(actor, name, briefly=known is not None)
    except ConflictError, LimitError:
        if known is None:
            raise
        return known[0]


def read_unknown_auth(actor: Actor, name: str) -> None:
    """Try briefly to read the users, if they are unknown and authentication is on.

    It does nothing in a transaction, which would hide the request from the worker.
    """
    if connection.in_atomic_block or last_known_auth(name):
        return
    with suppress(PanelError):
        if is_auth_enabled(name):
            read_auth(actor, name, briefly=True)


def refresh_users(actor: Actor, name: str, snapshot: Snapshot | None) -> None:
    """Update the last known users, if they will be compared with the snapshot's."""
    if snapshot is not None and snapshot.manifest.get("authentication"):
        with suppress(PanelError):  # a restore may be the cure for that
            read_auth(actor, name, briefly=True)


def refuse_discovery_store(cluster: Cluster) -> None:
    if cluster.is_store:
        text = say(
            "{name} is a discovery store. With authentication on, the members of other "
            "clusters could not register in it.",
            name=cluster.name,
        )
        raise ConflictError(text, code="store_needs_anonymous_access")


def _get_action_name(arguments: Arguments) -> str:
    return f"etcd_auth.{getattr(arguments['change'], 'kind', 'change')}"


@action(
    _get_action_name,
    Policy.CHANGE_MANAGED_CLUSTER,
    cluster="name",
    target="change.name",
)
def change_auth(actor: Actor, name: str, change: AuthChange) -> AuthState:
    """Make the change and return the new state.

    Raises SpecError for invalid input and unaccepted warnings, and ConflictError if the
    change would lock the panel out or cannot be made now.
    """
    cluster = find_cluster(name)
    if problems := tuple(validate_change(change)):
        raise SpecError(problems)
    if change.kind == ChangeKind.ENABLE:
        refuse_discovery_store(cluster)
    if blocking_operation(cluster, change.kind):
        require_idle(name)
    state = _request_from_worker(actor, cluster, change, MAX_WAIT_SECONDS)
    report_advisory(access_warnings(change, known_clients(cluster), state))
    if change.kind in {ChangeKind.ENABLE, ChangeKind.DISABLE}:
        refresh_observation(name)  # for the status and the snippets on the next page
    return state


def _build_audit_entry(
    actor: Actor, cluster: Cluster, change: AuthChange
) -> AuditEntry:
    requested = {
        "sets_password": bool(change.password),
        "no_password": change.no_password,
        "grant_roles": change.grant_roles,
        "revoke_roles": change.revoke_roles,
        "grant": [_describe_permission(each) for each in change.grant],
        "revoke": [_describe_permission(each) for each in change.revoke],
        "create_users": change.create_users,
    }
    new = {name: value for name, value in requested.items() if value}
    entry = build_entry(actor, get_running_name(), target=change.name, cluster=cluster)
    entry.new = redact_settings(new)
    return entry


def _describe_permission(permission: Permission) -> dict[str, str]:
    return {
        "access": permission.access.value,
        "key": permission.keys.key.decode(errors="backslashreplace"),
        "range_end": permission.keys.end.decode(errors="backslashreplace"),
    }


def _request_from_worker(
    actor: Actor, cluster: Cluster, change: AuthChange, seconds: float
) -> AuthState:
    request = WorkerRequest(
        cluster=cluster,
        change=change.as_json() | {"actor_name": actor.name, "via": actor.via.value},
    )
    if change.password:
        login = EtcdLogin(user=change.name, password=change.password)
        request.sealed_login = encrypt_login(login)
    if change.kind == ChangeKind.READ:
        with count_waiting_read():
            found = ask_worker(request, announce_request, seconds, withdraw=False)
    else:
        request.attach_audit_entry(_build_audit_entry(actor, cluster, change))
        found = ask_worker(request, enqueue_worker_request, seconds)
    if found.state == WorkerRequestState.SUCCEEDED:
        return AuthState.from_json(found.result)
    error = _find_error(found)
    if change.password and (roles := find_owed_roles(cluster, change.name)):
        advice = _advise_repeat(cluster, change.name, roles)
        error.advice = join_sentences(error.advice, advice)
    if isinstance(error, BackendError):  # about the cluster, not about the caller
        raise ConflictError(error.text, code=error.code, advice=error.advice)
    raise error


def _advise_repeat(cluster: Cluster, user: str, roles: tuple[str, ...]) -> Text:
    return say(
        "The user {user} was being replaced, and may be missing or lack these roles: "
        "{roles}. To restore it, repeat the request, or run {command}.",
        user=user,
        roles=", ".join(roles),
        command=f"etcdpanel etcd-user set {cluster.name} {shlex.quote(user)} "
        "--set-password",
    )


def _find_error(request: WorkerRequest) -> PanelError:
    if request.state == WorkerRequestState.RUNNING:
        return unconfirmed_error()
    if request.problem:
        return error_from_json(request.problem)
    return ConflictError(
        say("No worker responded in time."),
        code="no_worker_answer",
        advice=say("Nothing was changed. Try again in a moment."),
    )

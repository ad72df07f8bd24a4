"""Carry out one request about authentication, on the state that etcd reports now."""

import secrets
from collections import deque

from django.db import transaction
from django.utils import timezone

from clusters.core.auth.calls import AuthCall, Method, predict
from clusters.core.auth.change import AuthChange, ChangeKind
from clusters.core.auth.permissions import Scope
from clusters.core.auth.planning import PlanningContext, plan_calls, plan_replacement
from clusters.core.auth.state import PANEL_USER, AuthState
from clusters.core.errors import (
    BackendError,
    ConflictError,
    Problem,
    SpecError,
    Unavailable,
)
from clusters.core.etcd.credentials import EtcdLogin
from clusters.core.text import say
from clusters.core.tls_state import TlsMode, TlsState
from clusters.engine.auth.members import connect_to_serving_member
from clusters.etcd.auth_store import AuthStore
from clusters.models import AuthEvent, AuthObservation, Cluster, WorkerRequest
from clusters.models.auth import blocking_operation, known_clients, unconfirmed_error
from clusters.models.auth_history import (
    find_owed_roles,
    find_replacements,
    settle_replacements,
    was_added_with_password,
)
from clusters.models.guards.panel_state import require_active_panel
from clusters.models.secrets.credentials import LoginLostError, encrypt_login

_PASSWORD_BYTES = 32


def answer(request: WorkerRequest) -> AuthState:
    """Make the requested change, if any, and return the resulting state."""
    cluster = request.target
    password = request.login.password if request.sealed_login else None
    change = AuthChange.from_json(request.change, password)
    connection, member = connect_to_serving_member(cluster.to_spec(), as_panel=True)
    store = connection.auth_store(member)
    state = _observe(cluster, store)
    if change.kind == ChangeKind.READ:
        return state
    needs_login = change.kind == ChangeKind.ENABLE and not state.enabled
    # Until TLS is fully on, enabling it can be undone, and the certificate with it.
    has_tls = TlsState.from_json(cluster.tls).mode == TlsMode.ON
    login = panel_login(cluster) if needs_login and not has_tls else None
    has_keys = True
    if change.kind == ChangeKind.ADD_APPLICATION and has_tls and not state.enabled:
        # The users were just read through Raft, so this member is up to date.
        has_keys = connection.snapshots(member).keys(0) > 0
    single = (p.keys.key for p in change.grant if p.keys.scope == Scope.KEY)
    folders = frozenset(filter(store.is_folder, single))
    settle_replacements(find_replacements(cluster), state)
    now = PlanningContext(
        state,
        known_clients(cluster),
        login,
        has_keys,
        folders,
        has_password=was_added_with_password(cluster, change.name),
        owed_roles=find_owed_roles(cluster, change.name),
    )
    calls = plan_calls(change, now)
    if login is not None:
        # Before any call: whenever this worker dies, the panel has the password.
        with transaction.atomic():
            _require_current(request, _effective_kind(change, calls))
            rows = Cluster.objects.filter(pk=cluster.pk)
            rows.update(sealed_login=encrypt_login(login))
        store = _open_store(cluster)
    return _apply_all(request, change, store, state, calls)


def _apply_all(
    request: WorkerRequest,
    change: AuthChange,
    store: AuthStore,
    state: AuthState,
    calls: tuple[AuthCall, ...],
) -> AuthState:
    """Make the calls, and keep track of the roles that a replaced user still lacks."""
    cluster, kind = request.target, _effective_kind(change, calls)
    unfinished, pending = find_replacements(cluster), deque(calls)
    if change.kind in {ChangeKind.ADD_USER, ChangeKind.REMOVE_USER}:
        unfinished = settle_replacements(unfinished, state, abandoned=change.name)
    while pending:
        call = pending.popleft()
        _require_current(request, kind)
        _apply(request, store, call)
        state = predict(state, call)
        store_state(cluster, state)
        if call.restores is not None:
            unfinished = find_replacements(cluster)
        unfinished = settle_replacements(unfinished, state)
        if _is_password_ignored(store, state, call):
            if change.kind != ChangeKind.ADD_APPLICATION:
                raise _certificate_only_error(call.user)
            pending += plan_replacement(state, call.user, call.password)
    return state


def _effective_kind(change: AuthChange, calls: tuple[AuthCall, ...]) -> ChangeKind:
    is_enabling = any(call.method == Method.ENABLE for call in calls)
    return ChangeKind.ENABLE if is_enabling else change.kind


def _open_store(cluster: Cluster) -> AuthStore:
    connection, member = connect_to_serving_member(cluster.to_spec(), as_panel=True)
    return connection.auth_store(member)


def _observe(cluster: Cluster, store: AuthStore) -> AuthState:
    state = store.read()
    store_state(cluster, state)
    return state


def store_state(cluster: Cluster, state: AuthState) -> None:
    values = {"state": state.as_json(), "seen_at": timezone.now()}
    with transaction.atomic():
        # The lock keeps a delete from removing the cluster in between.
        if Cluster.objects.filter(pk=cluster.pk).select_for_update().first():
            AuthObservation.objects.update_or_create(cluster=cluster, defaults=values)


def panel_login(cluster: Cluster) -> EtcdLogin:
    """Return the panel's own user, with the password that earlier snapshots have."""
    try:
        stored = cluster.login
    except LoginLostError:
        stored = None
    if stored is not None and stored.user == PANEL_USER:
        return stored
    password = secrets.token_urlsafe(_PASSWORD_BYTES)
    return EtcdLogin(user=PANEL_USER, password=password, is_generated=True)


def _require_current(request: WorkerRequest, kind: ChangeKind) -> None:
    """Stop if the requester has given up, or an operation such as a restore began."""
    if not request.is_still_running():
        raise unconfirmed_error()
    require_active_panel()
    if operation := blocking_operation(request.target, kind):
        raise ConflictError(
            say(
                "The change was stopped, because {who} started {kind} of {cluster}.",
                who=operation.actor_name,
                kind=operation.variant,
                cluster=operation.cluster_name,
            ),
            code="operation_running",
            advice=say("Wait for that operation to finish, or cancel it."),
            extra={"operation": str(operation.pk), "kind": operation.kind},
        )


def _apply(request: WorkerRequest, store: AuthStore, call: AuthCall) -> None:
    event = AuthEvent.objects.create(
        cluster=request.target,
        text=AuthEvent.describe(call),
        actor_name=request.change["actor_name"],
        via=request.change["via"],
    )
    events = AuthEvent.objects.filter(pk=event.pk)
    try:
        store.apply(call)
    except Unavailable as error:
        raise unconfirmed_error() from error
    except BackendError:
        events.delete()
        raise
    events.update(is_confirmed=True)


def _is_password_ignored(store: AuthStore, state: AuthState, call: AuthCall) -> bool:
    """Return whether etcd ignored a new password, as it does for a user without one."""
    if call.method != Method.CHANGE_PASSWORD or not state.enabled:
        return False
    return not store.accepts(EtcdLogin(user=call.user, password=call.password))


def _certificate_only_error(user: str) -> SpecError:
    text = say(
        "{user} was added without a password, and etcd cannot give it one. Add "
        "another user with a password instead.",
        user=user,
    )
    return SpecError([Problem(field="password", code="certificate_only", text=text)])

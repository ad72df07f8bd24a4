"""Create and revoke discovery tokens, like etcd's public discovery service."""

import uuid
from functools import partial

from django.db import transaction

from clusters.actions.audit import record, subjects
from clusters.actions.audit.context import get_running_name
from clusters.actions.audit.refusals import record_anonymous
from clusters.actions.enqueue import enqueue_token_request
from clusters.actions.policy import Policy, action, atomic_action
from clusters.actions.submission import Actor
from clusters.actions.waiting import wait_until
from clusters.core.discovery_config import StoreProtocol
from clusters.core.errors import (
    ConflictError,
    NotFoundError,
    PanelError,
    Problem,
    SpecError,
)
from clusters.core.etcd.topology import MAX_SIZE
from clusters.core.spec import BootstrapMode
from clusters.core.text import Text, say
from clusters.models import DiscoveryToken, Store
from clusters.models.discovery_token import TokenState

MAX_WAIT_SECONDS = 2.0


@action("discovery_token.create", Policy.CHANGE_PANEL)
def new_token(
    actor: Actor,
    *,
    size: int,
    store: str = "",
    anonymous: bool = False,
    reached_as: str = "",
) -> DiscoveryToken:
    """Return a new token, which a worker writes to a managed store.

    Waits at most two seconds, then raises PanelError `token_not_ready`. `anonymous`
    means no user is logged in, so only stores that an admin opened to everyone qualify.
    `reached_as` is the host name that the client used for the panel; a store that
    listens on all addresses is reachable under it too.
    """
    if not 1 <= size <= MAX_SIZE:
        text = say("Choose a size from 1 to {most}.", most=MAX_SIZE)
        raise SpecError([Problem(field="size", code="size_invalid", text=text)])
    chosen = _choose_store(store, anonymous=anonymous)
    with transaction.atomic():
        token = DiscoveryToken.objects.create(
            mode=_get_bootstrap_mode(chosen),
            store=chosen,
            place=chosen.name,
            size=size,
            state=TokenState.ASKED,
            reached_as=reached_as,
            created_by=actor.user,
        )
        target = str(token.pk)[:8]
        if anonymous:
            record_anonymous(actor, get_running_name(), target=target)
        else:
            new = {"store": chosen.name, "size": size}
            record(actor, target=target, new=new)
        transaction.on_commit(partial(enqueue_token_request, token.pk))
    return _wait_for_token(token)


@atomic_action("discovery_token.revoke", Policy.CHANGE_PANEL, subjects.discovery_token)
def discard_token(actor: Actor, token_id: uuid.UUID) -> DiscoveryToken:
    """Revoke an unused token and delete its keys from the store."""
    token = DiscoveryToken.objects.filter(pk=token_id).first()
    if token is None:
        raise NotFoundError(say("There is no such token."), code="no_such_token")
    unused = DiscoveryToken.objects.filter(pk=token.pk, state=TokenState.FRESH)
    if not unused.update(state=TokenState.BURNT):
        raise ConflictError(
            say(
                "Only an unused token can be revoked; this one is {state}.",
                state=token.state,
            ),
            code="token_not_fresh",
        )
    transaction.on_commit(partial(enqueue_token_request, token.pk))
    token.refresh_from_db()
    return token


def _wait_for_token(token: DiscoveryToken) -> DiscoveryToken:
    pending = DiscoveryToken.objects.filter(pk=token.pk, state=TokenState.ASKED)
    try:
        wait_until(lambda: not pending.exists(), MAX_WAIT_SECONDS)
    finally:  # also after Ctrl-C
        token.refresh_from_db()
        reason = Text.from_json(token.problem) or say("No worker responded in time.")
        # The client has stopped waiting, so a late worker must not create the token.
        if not pending.update(state=TokenState.REFUSED, problem=reason.as_json()):
            token.refresh_from_db()
    if token.state == TokenState.FRESH:
        return token
    raise PanelError(
        say("No token was created: {why}", why=reason),
        code="token_not_ready",
        advice=say(
            "Try again in a moment. Check that the store and a worker are running."
        ),
    )


def _choose_store(name: str, *, anonymous: bool) -> Store:
    rows = Store.objects.filter(cluster__isnull=False).select_related("observation")
    named = {"name": name} if name else {"protocol": StoreProtocol.V2}
    rows = rows.filter(**named)
    if anonymous:
        rows = rows.filter(anonymous=True)
    found = sorted(rows, key=lambda s: (not _is_usable(s), s.name))
    if found:
        return found[0]
    if anonymous and rows.model.objects.filter(cluster__isnull=False).exists():
        raise PanelError(say("Log in to get a token."), code="login_needed")
    raise NotFoundError(
        say("No discovery store run by this panel can create tokens."),
        code="no_such_store",
        advice=say("Create one on the Discovery page."),
    )


def _is_usable(store: Store) -> bool:
    observed = getattr(store, "observation", None)
    return observed is not None and observed.status == "usable"


def _get_bootstrap_mode(store: Store) -> str:
    is_v2 = store.protocol == StoreProtocol.V2
    return BootstrapMode.DISCOVERY_V2 if is_v2 else BootstrapMode.DISCOVERY_V3

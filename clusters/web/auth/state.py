"""The page that lists etcd's users and roles, and the state that the forms show."""

from dataclasses import dataclass
from datetime import datetime

from django.http import HttpRequest, HttpResponse
from django.shortcuts import render
from django.views.decorators.http import require_safe

from clusters.actions.authentication import read_auth
from clusters.core.auth.applications import find_application
from clusters.core.auth.state import AuthState
from clusters.core.errors import ConflictError, LimitError
from clusters.queries.authentication import (
    AuthView,
    auth_events,
    auth_view,
    last_known_auth,
)
from clusters.queries.texts import translate
from clusters.web.managed_only import managed_only
from clusters.web.responses import get_actor, handle_panel_errors

_EVENTS = 50


@dataclass(frozen=True, kw_only=True, slots=True)
class ShownState:
    """The current state, or with a `reason` the one last seen, if there is one."""

    state: AuthState
    view: AuthView
    is_known: bool
    seen_at: datetime | None = None
    reason: str = ""


def load_state(request: HttpRequest, name: str) -> ShownState:
    """Ask etcd, except after a refused POST, for which a worker just did."""
    reason = ""
    if request.method != "POST":
        try:
            state = read_auth(get_actor(request), name, briefly=True)
        except (ConflictError, LimitError) as error:
            reason = translate(error.text)
        else:
            return ShownState(state=state, view=auth_view(name, state), is_known=True)
    state, seen_at = last_known_auth(name) or (AuthState(), None)
    return ShownState(
        state=state,
        view=auth_view(name, state),
        is_known=seen_at is not None,
        seen_at=seen_at,
        reason=reason,
    )


@require_safe
@handle_panel_errors
@managed_only
def show(request: HttpRequest, name: str) -> HttpResponse:
    shown = load_state(request, name)
    context = {
        "name": name,
        "shown": shown,
        "applications": {
            user for user in shown.state.users if find_application(user, shown.state)
        },
        "auth_events": auth_events(name, _EVENTS),
    }
    return render(request, "clusters/auth/show.html", context)

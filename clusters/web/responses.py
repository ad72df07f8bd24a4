"""Shared view helpers: error pages, the current actor and partial requests."""

from collections.abc import Callable
from functools import wraps
from typing import Concatenate

from django.contrib.auth.models import User
from django.core.exceptions import PermissionDenied
from django.http import HttpRequest, HttpResponse
from django.shortcuts import render

from clusters.actions import Actor
from clusters.actions.policy import authorize_action, get_policy
from clusters.core.errors import (
    ConflictError,
    IdempotencyError,
    LimitError,
    NotFoundError,
    PanelError,
    SpecError,
)
from clusters.form_edits import Edit
from clusters.models.guards.external_rules import require_managed
from clusters.models.operation import Via
from clusters.queries.texts import showing_details, translate

type View[**Params] = Callable[Concatenate[HttpRequest, Params], HttpResponse]

INVALID = 422
CONFLICT = 409
_STATUS: tuple[tuple[type[PanelError], int], ...] = (
    (NotFoundError, 404),
    (ConflictError, CONFLICT),
    (IdempotencyError, CONFLICT),
    (SpecError, INVALID),
    (LimitError, 429),
)
_FORBIDDEN = 403


def handle_panel_errors[**Params](
    view: View[Params], get_status: Callable[[PanelError], int] | None = None
) -> View[Params]:
    """Decorate a view to render any PanelError as an error page."""

    @wraps(view)
    def wrapper(
        request: HttpRequest, /, *args: Params.args, **kwargs: Params.kwargs
    ) -> HttpResponse:
        with showing_details():  # only API tokens can be limited to clusters
            try:
                return view(request, *args, **kwargs)
            except PanelError as error:
                return render_error(request, error, (get_status or error_status)(error))

    return wrapper


def requires[**Params](
    action: Callable[..., object],
) -> Callable[[View[Params]], View[Params]]:
    """Like `handle_panel_errors`, and first refuse what the action's policy refuses."""

    def decorate(view: View[Params]) -> View[Params]:
        @wraps(view)
        def wrapper(
            request: HttpRequest, /, *args: Params.args, **kwargs: Params.kwargs
        ) -> HttpResponse:
            if get_policy(action).is_managed_only:
                require_managed(str(kwargs["name"]))
            authorize_action(get_actor(request), action)
            return view(request, *args, **kwargs)

        return handle_panel_errors(wrapper)

    return decorate


def render_error(
    request: HttpRequest, error: PanelError, status: int = 0
) -> HttpResponse:
    status = status or error_status(error)
    context = error_context(error) | {"status": status}
    match = request.resolver_match
    if (
        isinstance(error, ConflictError)
        and match
        and match.route.startswith("clusters/<")
    ):
        context["cluster_name"] = match.kwargs["name"]
    return render(request, "error.html", context, status=status)


def error_context(error: PanelError) -> dict[str, object]:
    """Return the template context for an error."""
    extra = error.extra if isinstance(error, ConflictError) else {}
    return {
        "status": error_status(error),
        "what": translate(error.text),
        "do": translate(error.advice),
        "operation": extra.get("operation", ""),
        "code": error.code,
    }


def error_status(error: PanelError) -> int:
    return next((s for kind, s in _STATUS if isinstance(error, kind)), _FORBIDDEN)


def refusal_status(edit: Edit) -> int:
    """Return the status of an edit form that was submitted and not saved."""
    return CONFLICT if edit.conflicts else INVALID


def get_actor(request: HttpRequest, key: str = "") -> Actor:
    if not isinstance(request.user, User):  # no user would mean the panel itself
        raise PermissionDenied
    address = request.META.get("REMOTE_ADDR", "")
    return Actor(user=request.user, via=Via.FORM, key=key, address=address)


def is_partial_request(request: HttpRequest) -> bool:
    """Return whether an open page is requesting only its live-updated part."""
    return request.GET.get("part") == "live"

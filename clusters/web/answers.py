"""How errors that the panel raises on purpose become pages."""

from collections.abc import Callable
from functools import wraps
from typing import Concatenate, ParamSpec

from django.contrib.auth.models import User
from django.core.exceptions import PermissionDenied
from django.http import HttpRequest, HttpResponse
from django.shortcuts import render

from clusters.actions import Actor
from clusters.core.errors import (
    ConflictError,
    IdempotencyError,
    NotFoundError,
    PanelError,
    SpecError,
)
from clusters.models.operation import Via
from clusters.queries.texts import translate

Params = ParamSpec("Params")
View = Callable[Concatenate[HttpRequest, Params], HttpResponse]

INVALID = 422
_STATUS: tuple[tuple[type[PanelError], int], ...] = (
    (NotFoundError, 404),
    (ConflictError, 409),
    (IdempotencyError, 409),
    (SpecError, INVALID),
)
_FORBIDDEN = 403


def handle_panel_errors(view: View[Params]) -> View[Params]:
    """Answer a PanelError with a page that says what, why and what to do."""

    @wraps(view)
    def wrapper(
        request: HttpRequest, /, *args: Params.args, **kwargs: Params.kwargs
    ) -> HttpResponse:
        try:
            return view(request, *args, **kwargs)
        except PanelError as error:
            return render_error(request, error)

    return wrapper


def render_error(request: HttpRequest, error: PanelError) -> HttpResponse:
    return render(
        request, "error.html", error_context(error), status=error_status(error)
    )


def error_context(error: PanelError) -> dict[str, object]:
    """An error as templates show it."""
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


def get_actor(request: HttpRequest, key: str = "") -> Actor:
    if not isinstance(request.user, User):  # a stranger must not pass for the panel
        raise PermissionDenied
    return Actor(user=request.user, via=Via.FORM, key=key)


def is_partial_request(request: HttpRequest) -> bool:
    """Whether a page that is already open asks for what changes on it."""
    return request.GET.get("part") == "live"

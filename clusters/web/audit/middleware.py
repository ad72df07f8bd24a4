"""Record what never reaches an action: logins, and requests that an interface refuses.

The signal receivers act only during a request, which has an address and an interface.
"""

import re
from collections.abc import Callable, Mapping
from contextvars import ContextVar
from http import HTTPStatus
from typing import Any

from django.contrib.auth.models import User
from django.contrib.auth.signals import (
    user_logged_in,
    user_logged_out,
    user_login_failed,
)
from django.db import Error as DatabaseError
from django.db.models.signals import pre_save
from django.dispatch import receiver
from django.http import HttpRequest, HttpResponseBase

from clusters.actions import Actor
from clusters.actions.audit import record, record_refusal
from clusters.actions.audit.entries import get_interface
from clusters.actions.audit.logins import record_failed_login, record_logout
from clusters.actions.audit.refusals import defer_refusals
from clusters.models import ApiToken
from clusters.models.operation import Via

# Other URL parameters can be secrets, such as the token of a password link.
_SHOWN_PARAMETERS = frozenset(
    {"name", "member", "rule", "user_id", "snapshot_id", "operation_id", "object_id"}
)
_PARAMETER = re.compile(r"<(?:\w+:)?(\w+)>")
_CATCH_ALL = "api/v1/"  # the API's route for unknown URLs

_request: ContextVar[HttpRequest | None] = ContextVar("request", default=None)


class AuditMiddleware:
    """Writes a request's refusals after its view and its transactions have ended."""

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponseBase]) -> None:
        self.get_response = get_response

    def __call__(self, request: HttpRequest) -> HttpResponseBase:
        token = _request.set(request)
        try:
            with defer_refusals() as refusals:
                response = self.get_response(request)
                if not refusals.entries and _is_refusal(request, response):
                    _record_refused_request(request, response)
        finally:
            _request.reset(token)
        return response


def _is_refusal(request: HttpRequest, response: HttpResponseBase) -> bool:
    if response.status_code == HTTPStatus.UNAUTHORIZED:
        # Without credentials, the response only asks for them.
        return "Authorization" in request.headers
    if response.status_code == HTTPStatus.NOT_FOUND:
        # This is how a token is refused a cluster outside its limits.
        token, match = _get_token(request), request.resolver_match
        is_known_route = match is not None and match.route != _CATCH_ALL
        return is_known_route and token is not None and token.cluster_uuids is not None
    return response.status_code == HTTPStatus.FORBIDDEN


def _record_refused_request(request: HttpRequest, response: HttpResponseBase) -> None:
    match = request.resolver_match
    route, values = (match.route, match.kwargs) if match else ("", {})
    shown = {name: str(values[name]) for name in values.keys() & _SHOWN_PARAMETERS}
    path = _PARAMETER.sub(lambda found: shown.get(found[1], f"<{found[1]}>"), route)
    problem = getattr(response, "data", None)
    code = problem.get("code") if isinstance(problem, Mapping) else None
    try:
        actor = _get_actor(request)
    except DatabaseError:  # the session cannot be read, so no entry can be written
        return
    record_refusal(
        actor,
        "request.refuse",
        str(code or HTTPStatus(response.status_code).name.lower()),
        target=f"{request.method} /{path}",
        cluster=shown.get("name") if "clusters/<" in route else None,
    )


def _get_token(request: HttpRequest) -> ApiToken | None:
    token = getattr(request, "auth", None)  # set by Django REST framework
    return token if isinstance(token, ApiToken) else None


def _get_actor(request: HttpRequest, user: object = None) -> Actor:
    user = user or getattr(request, "user", None)
    match = request.resolver_match
    via = Via.FORM
    if match and match.app_name == "admin":
        via = Via.ADMIN
    elif match and hasattr(match.func, "cls"):  # a view of Django REST framework
        via = Via.REST
        if isinstance(user, User):
            via = get_interface(request.method, _get_token(request))
    return Actor(
        user=user if isinstance(user, User) else None,
        via=via,
        address=request.META.get("REMOTE_ADDR", ""),
        token=_get_token(request),
    )


@receiver(user_logged_in)
def _on_login(user: User, **_: object) -> None:
    if request := _request.get():
        record(_get_actor(request, user), "session.login", target=user.username)


@receiver(user_logged_out)
def _on_logout(user: User | None, **_: object) -> None:
    if user is not None and (request := _request.get()):
        record_logout(_get_actor(request, user))


@receiver(user_login_failed)
def _on_failed_login(credentials: Mapping[str, Any], **_: object) -> None:
    if request := _request.get():
        record_failed_login(
            _get_actor(request),
            str(credentials.get("username", "")),
            is_locked_out=getattr(request, "axes_locked_out", False),
        )


@receiver(pre_save, sender=User)
def _on_user_save(instance: User, **_: object) -> None:
    """Record a new password, whichever form set it; a link acts as its user.

    The entry comes first, because Django's views have no transaction for both.
    """
    # Django keeps the raw password until the save ends, but not for a hash upgrade.
    is_new_password = getattr(instance, "_password", None) is not None
    if is_new_password and instance.pk and (request := _request.get()):
        by = request.user if request.user.is_authenticated else instance
        record(_get_actor(request, by), "user.set_password", target=instance.username)

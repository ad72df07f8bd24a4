"""Middleware that enforces ETCDPANEL_REQUIRE_SECOND_FACTOR."""

from collections.abc import Callable

from django.contrib.auth.models import User
from django.http import HttpRequest, HttpResponseBase
from django.shortcuts import redirect

from clusters.queries.login_methods import (
    has_second_factor,
    is_second_factor_optional,
    is_second_factor_required,
)

_ALLOWED_VIEWS = frozenset(
    {"second_factor_set_up", "login", "login_code", "logout", "oidc_login"}
    | {"oidc_callback", "set_language", "set_password", "theme", "healthz"}
)


class RequireSecondFactor:
    """Limits a session to the setup page until its user has the required factor.

    This includes the admin site, and REST with a session cookie. API tokens have no
    session, and are not affected.
    """

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponseBase]) -> None:
        self.get_response = get_response

    def __call__(self, request: HttpRequest) -> HttpResponseBase:
        return self.get_response(request)

    def process_view(self, request: HttpRequest, *_: object) -> HttpResponseBase | None:
        match = request.resolver_match
        if is_second_factor_optional() or (match and match.view_name in _ALLOWED_VIEWS):
            return None
        user = request.user
        if not isinstance(user, User) or not is_second_factor_required(user):
            return None
        return None if has_second_factor(user.pk) else redirect("second_factor_set_up")

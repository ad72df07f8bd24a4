"""Throttling and logging of wrong passwords, by user name and client address.

django-axes counts them in the database, so all web processes share the count.
"""

import ipaddress
import logging
import threading
from collections.abc import Callable
from typing import Any

from axes.backends import AxesStandaloneBackend
from axes.helpers import get_cool_off
from django.contrib.auth import authenticate
from django.contrib.auth.signals import user_login_failed
from django.dispatch import receiver
from django.http import HttpRequest, HttpResponse, HttpResponseBase
from django.shortcuts import render
from django.urls import reverse

from clusters.connection_limit import release_connection

log = logging.getLogger("etcdpanel.login")

# These views call `authenticate` themselves.
_LOGINS = ("login", "admin:login", "second_factor_set_up")
_PASSWORD_CHANGES = ("password_change", "admin:password_change")
_UNKNOWN_ADDRESS = "::"


def client_address(request: HttpRequest) -> str:
    """Return the address to throttle by; asgi.py has applied trusted proxy headers."""
    try:
        address = ipaddress.ip_address(request.META.get("REMOTE_ADDR", ""))
    except ValueError:
        return _UNKNOWN_ADDRESS
    if isinstance(address, ipaddress.IPv4Address):
        return str(address)
    if address.ipv4_mapped or address.is_loopback:
        return str(address.ipv4_mapped or "::1")
    # One IPv6 client can use any address of its /64.
    return str(ipaddress.IPv6Network((int(address), 64), strict=False).network_address)


class Backend(AxesStandaloneBackend):
    """Rejects a locked-out client before its password is checked."""

    def authenticate(self, request: HttpRequest | None, **credentials: Any) -> None:
        # Scripts call Django's authenticate() without a request; axes would raise.
        if request is not None:
            super().authenticate(request, **credentials)


class PasswordAttempts:
    """Middleware for two cases that axes does not cover.

    Parallel requests would all pass the limit before the first failure is stored, and
    Django's password change forms check the old password without `authenticate`.
    """

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponseBase]) -> None:
        self.get_response = get_response
        self.locks = [threading.Lock() for _ in range(256)]

    def __call__(self, request: HttpRequest) -> HttpResponseBase:
        if not _posts_to(request, (*_LOGINS, *_PASSWORD_CHANGES)):
            return self.get_response(request)
        release_connection()  # the holder of the lock may need it
        with self.locks[hash(client_address(request)) % len(self.locks)]:
            return self.get_response(request)

    def process_view(self, request: HttpRequest, *_: object) -> HttpResponse | None:
        if not _posts_to(request, _PASSWORD_CHANGES) or request.user.is_anonymous:
            return None
        if old := request.POST.get("old_password"):
            authenticate(request, username=request.user.get_username(), password=old)
        return locked_out(request) if _is_locked_out(request) else None


def _posts_to(request: HttpRequest, views: tuple[str, ...]) -> bool:
    return request.method == "POST" and request.path in map(reverse, views)


def _is_locked_out(request: HttpRequest) -> bool:
    return bool(getattr(request, "axes_locked_out", False))


def locked_out(request: HttpRequest, *_: object) -> HttpResponse:
    """Return the lockout page, the same for any password and for unknown users."""
    cool_off = get_cool_off(request)
    seconds = int(cool_off.total_seconds()) if cool_off else 0
    context = {"minutes": seconds // 60}
    response = render(request, "registration/locked_out.html", context, status=429)
    response["Retry-After"] = seconds
    return response


@receiver(user_login_failed)
def log_failure(
    credentials: dict[str, Any], request: HttpRequest | None = None, **_: object
) -> None:
    """Log a failed login, with the user name last and quoted against log forging."""
    if request is not None:
        log.warning(
            "Failed login from %s at %s%s for user %r",
            client_address(request),
            request.path,
            " (locked out)" if _is_locked_out(request) else "",
            credentials.get("username"),
        )

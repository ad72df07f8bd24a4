"""The login pages: the password, then the code of the second factor."""

from datetime import timedelta
from typing import Any

from django.contrib import auth, messages
from django.contrib.admin.forms import AdminAuthenticationForm
from django.contrib.auth.decorators import login_not_required
from django.contrib.auth.forms import AuthenticationForm
from django.contrib.auth.models import User
from django.contrib.auth.views import LoginView
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.shortcuts import redirect, render
from django.utils import timezone
from django.utils.crypto import constant_time_compare
from django.utils.translation import gettext as _
from django.views.decorators.debug import sensitive_post_parameters
from django.views.decorators.http import require_http_methods

from clusters.actions import Actor
from clusters.actions.accounts.second_factor import verify_second_factor
from clusters.core.errors import PanelError
from clusters.models.accounts.sessions import PENDING_LOGIN
from clusters.models.operation import Via
from clusters.queries.login_methods import (
    get_oidc_settings,
    has_second_factor,
    login_methods,
)
from clusters.queries.outages import is_development_server
from clusters.web.accounts.second_factor_forms import CodeForm

CODE_TIMEOUT = timedelta(minutes=5)
# Its path is stored in every session.
_BACKEND = "django.contrib.auth.backends.ModelBackend"


class Login(LoginView):
    """Checks the password. A user with a second factor is not logged in by it."""

    template_name = "registration/login.html"

    def get_context_data(self, **kwargs: Any) -> dict[str, Any]:
        oidc = get_oidc_settings()
        return {
            **super().get_context_data(**kwargs),
            "provider": oidc and oidc.name,
            "is_development_server": is_development_server(),
        }

    def form_valid(self, form: AuthenticationForm) -> HttpResponse:
        user = form.get_user()
        if not has_second_factor(user.pk):
            log_in(self.request, user)
            return HttpResponseRedirect(self.get_success_url())
        self.request.session.cycle_key()
        self.request.session[PENDING_LOGIN] = {
            "user": user.pk,
            "hash": user.get_session_auth_hash(),
            "until": (timezone.now() + CODE_TIMEOUT).timestamp(),
            "next": self.get_success_url(),
        }
        return redirect("login_code")


class AdminLogin(Login):
    """Replaces the admin site's login, which knows no second factor."""

    form_class = AdminAuthenticationForm
    next_page = "admin:index"
    extra_context = {"is_admin_site": True}  # noqa: RUF012 (Django's attribute)


@login_not_required
@sensitive_post_parameters()
@require_http_methods(["GET", "HEAD", "POST"])
def login_code(request: HttpRequest) -> HttpResponse:
    """Complete a login with a TOTP or recovery code."""
    user = _find_pending_user(request)
    if user is None:
        return redirect("login")
    form = CodeForm(request.POST if request.method == "POST" else None)
    if form.is_valid():
        try:
            kind = verify_second_factor(
                get_client(request, user), form.cleaned_data["code"]
            )
        except PanelError as error:
            form.add_panel_error(error)
        else:
            return _complete_login(request, user, kind)
    response = render(request, "registration/login_code.html", {"form": form})
    return form.set_status(response)


def get_client(request: HttpRequest, user: User | None = None) -> Actor:
    """Return the actor of a request that is still logging in."""
    return Actor(user=user, via=Via.FORM, address=request.META.get("REMOTE_ADDR", ""))


def log_in(request: HttpRequest, user: User) -> None:
    """Start a session with a fixed end; by default, each change would extend it."""
    auth.login(request, user, backend=_BACKEND)
    lifetime = timedelta(seconds=request.session.get_session_cookie_age())
    request.session.set_expiry(timezone.now() + lifetime)


def _find_pending_user(request: HttpRequest) -> User | None:
    """Return the user who just gave a password that is still the right one."""
    pending = request.session.get(PENDING_LOGIN)
    if pending is None or pending["until"] < timezone.now().timestamp():
        return None
    user = User.objects.filter(pk=pending["user"], is_active=True).first()
    if user is None or not has_second_factor(user.pk):
        return None
    is_same = constant_time_compare(pending["hash"], user.get_session_auth_hash())
    return user if is_same else None


def _complete_login(request: HttpRequest, user: User, kind: str) -> HttpResponse:
    next_url = request.session.pop(PENDING_LOGIN)["next"]
    log_in(request, user)
    if kind == "recovery_codes":
        left = login_methods(user.pk).recovery_codes_left
        message = _("You used a recovery code. Codes left: %(left)s.")
        messages.success(request, message % {"left": left})
    return HttpResponseRedirect(next_url)

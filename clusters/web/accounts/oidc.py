"""Log in with OpenID Connect: the button's target and the provider's callback."""

import logging

from django.contrib.auth.decorators import login_not_required
from django.contrib.auth.models import AnonymousUser
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.shortcuts import redirect, render
from django.utils.http import url_has_allowed_host_and_scheme
from django.views.decorators.http import require_GET, require_http_methods

from clusters.actions.accounts.oidc_accounts import LOGIN, admit_identity
from clusters.actions.audit import record_refusal
from clusters.core.errors import PanelError
from clusters.core.oidc import OidcSettings
from clusters.queries.login_methods import get_oidc_settings
from clusters.web.accounts.login import get_client, log_in
from clusters.web.accounts.oidc_errors import STATUS
from clusters.web.responses import error_context

log = logging.getLogger("etcdpanel.login")

# Longer than the 10 minutes for which allauth keeps the state of a login
ANONYMOUS_SESSION_SECONDS = 15 * 60


@login_not_required
@require_http_methods(["GET", "HEAD", "POST"])
def oidc_login(request: HttpRequest) -> HttpResponse:
    """Send the browser to the provider's login page.

    Browsers apply the CSP's `form-action` to every redirect after a form, including
    those of the provider. A refresh is a new navigation, so the policy can stay strict.
    """
    oidc = get_oidc_settings()
    if oidc is None or request.method != "POST":
        return redirect("login")
    from clusters.web.accounts.oidc_client import begin_flow

    next_url = request.POST.get("next", "")
    if not url_has_allowed_host_and_scheme(
        next_url, {request.get_host()}, require_https=request.is_secure()
    ):
        next_url = "/"
    try:
        url = begin_flow(request, oidc, next_url)
    except PanelError as error:
        return _report_flow_error(request, oidc, error, next_url)
    # Anyone can send this request, so the sessions that it stores must not pile up.
    request.session.clear_expired()
    if not request.user.is_authenticated:
        request.session.set_expiry(ANONYMOUS_SESSION_SECONDS)
    context = {"provider": oidc.name, "url": url}
    response = render(request, "registration/oidc_redirect.html", context)
    response["Refresh"] = f"0; url={url}"
    return response


@login_not_required
@require_GET
def oidc_callback(request: HttpRequest) -> HttpResponse:
    """Log in the user whom the provider sent back, if their groups give them a role."""
    oidc = get_oidc_settings()
    if oidc is None:
        return redirect("login")
    from clusters.web.accounts.oidc_client import complete_flow

    try:
        flow = complete_flow(request, oidc)
    except PanelError as error:
        return _report_flow_error(request, oidc, error)
    try:
        user = admit_identity(get_client(request), oidc, flow.identity)
    except PanelError as error:
        log.warning(
            "OpenID Connect login refused (%s) for user %r with groups %.500r",
            *(error.code, flow.identity.name, sorted(flow.identity.groups)),
        )
        # The browser's session may be one of those that the refusal ended.
        request.session.flush()
        request.user = AnonymousUser()
        return _render_error(request, oidc, error, flow.next_url)
    log_in(request, user)
    return HttpResponseRedirect(flow.next_url)


def _report_flow_error(
    request: HttpRequest, oidc: OidcSettings, error: PanelError, next_url: str = ""
) -> HttpResponse:
    log.warning("OpenID Connect login failed: %.500r", error.__cause__ or error)
    record_refusal(get_client(request), LOGIN, error.code)
    return _render_error(request, oidc, error, next_url)


def _render_error(
    request: HttpRequest, oidc: OidcSettings, error: PanelError, next_url: str
) -> HttpResponse:
    """Show the error on the login page, where a local account still works."""
    context = {"failure": error_context(error), "provider": oidc.name, "next": next_url}
    status = STATUS.get(error.code, 403)
    return render(request, "registration/login.html", context, status=status)

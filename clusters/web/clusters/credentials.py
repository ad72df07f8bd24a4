"""Pages to set and remove the panel's etcd credentials for a cluster."""

from typing import Any

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.utils.translation import gettext as _
from django.views.decorators.debug import sensitive_post_parameters
from django.views.decorators.http import require_http_methods, require_POST

from clusters import actions, queries
from clusters.core.errors import SpecError
from clusters.queries.texts import translate
from clusters.web.managed_only import managed_only
from clusters.web.responses import (
    error_status,
    get_actor,
    handle_panel_errors,
    requires,
)

_DEFAULT_USER = "root"


@sensitive_post_parameters("password")
@require_http_methods(["GET", "HEAD", "POST"])
@requires(actions.set_login)
def set_credentials(request: HttpRequest, name: str) -> HttpResponse:
    """Show or submit the credentials form. The password is never sent back."""
    if request.method != "POST":
        return _render_form(request, name)
    user, accept = request.POST.get("user", "").strip(), request.POST.getlist("accept")
    password = request.POST.get("password", "")
    try:
        actions.set_login(
            get_actor(request), name, user=user, password=password, accept=accept
        )
    except SpecError as error:
        return _render_form(request, name, error)
    message = _("The panel now connects to {name} as {user}.")
    messages.success(request, message.replace("{name}", name).replace("{user}", user))
    return redirect("cluster_security", name=name)


@require_POST
@handle_panel_errors
@managed_only
def remove_credentials(request: HttpRequest, name: str) -> HttpResponse:
    actions.forget_login(get_actor(request), name)
    message = _("The etcd credentials for {name} were removed.")
    messages.success(request, message.replace("{name}", name))
    return redirect("cluster_security", name=name)


def _render_form(
    request: HttpRequest, name: str, error: SpecError | None = None
) -> HttpResponse:
    current = queries.cluster_credentials(name)
    problems = error.problems if error else ()
    context: dict[str, Any] = {
        "name": name,
        "login": current,
        # Not `user`, which is the logged-in user in templates.
        "etcd_user": request.POST.get("user") or current.user or _DEFAULT_USER,
        "accepted": request.POST.getlist("accept"),
        "notes": {p.field: translate(p.text) for p in problems if not p.can_accept},
        "warnings": [(p.code, translate(p.text)) for p in problems if p.can_accept],
    }
    status = error_status(error) if error else 200
    return render(request, "clusters/credentials.html", context, status=status)

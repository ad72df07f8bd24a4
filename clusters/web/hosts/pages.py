"""The host list and a host's page, with their buttons."""

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.urls import reverse
from django.utils.translation import gettext as _
from django.views.decorators.http import require_POST, require_safe

from clusters import actions, queries
from clusters.core.hosts.commands import SHOW_FINGERPRINTS, authorize_key_command
from clusters.queries.takeover import panel_id
from clusters.web.parameters import return_url
from clusters.web.responses import get_actor, handle_panel_errors, is_partial_request


@require_safe
@handle_panel_errors
def host_list(request: HttpRequest) -> HttpResponse:
    """List the hosts, with the reason for each unusable one."""
    template = "hosts/_live.html" if is_partial_request(request) else "hosts/list.html"
    return render(
        request, template, {"hosts": queries.host_list(), "panel_id": panel_id}
    )


@require_safe
@handle_panel_errors
def show(request: HttpRequest, name: str) -> HttpResponse:
    """Show a host's state, members and connection."""
    host = queries.host_page(name)
    context = {"host": host, "compare_command": SHOW_FINGERPRINTS}
    if host.lacks_panel_key:
        context["authorize_command"] = authorize_key_command(queries.panel_public_key())
    is_partial = is_partial_request(request)
    template = "hosts/_state.html" if is_partial else "hosts/detail.html"
    return render(request, template, context)


@require_POST
@handle_panel_errors
def check(request: HttpRequest, name: str) -> HttpResponse:
    """Have a worker check the host now."""
    actions.check_host(get_actor(request), name)
    return redirect("host", name)


@require_POST
@handle_panel_errors
def accept_engine(request: HttpRequest, name: str) -> HttpResponse:
    """Accept the Docker engine or the machine that is now at the host's address."""
    actions.accept_engine(get_actor(request), name)
    message = _("The Docker engine of {name} is accepted; the panel checks it again.")
    if not queries.host_view(name).capabilities.containers:
        message = _("The machine of {name} is accepted; the panel checks it again.")
    messages.success(request, message.replace("{name}", name))
    return redirect(return_url(request, reverse("hosts")))


@require_POST
@handle_panel_errors
def accept_key(request: HttpRequest, name: str) -> HttpResponse:
    """Pin the fingerprint that the page showed, whatever the server presents now."""
    pins = {
        pin: request.POST[pin]
        for pin in ("host_key", "jump_host_key")
        if request.POST.get(pin, "").strip()
    }
    actions.change_host(get_actor(request), name, is_drained=None, accept=(), **pins)
    return redirect("host", name)


@require_POST
@handle_panel_errors
def undrain(request: HttpRequest, name: str) -> HttpResponse:
    """Let a drained host get new members again."""
    actions.change_host(get_actor(request), name, is_drained=False)
    message = _("{name} can get new members again.")
    messages.success(request, message.replace("{name}", name))
    return redirect("host", name)

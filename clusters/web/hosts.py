"""The host list page."""

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.utils.translation import gettext as _
from django.views.decorators.http import require_POST, require_safe

from clusters import actions, queries
from clusters.web.responses import get_actor, handle_panel_errors, is_partial_request


@require_safe
@handle_panel_errors
def host_list(request: HttpRequest) -> HttpResponse:
    """List the hosts, with the reason for each unusable one."""
    template = "hosts/_live.html" if is_partial_request(request) else "hosts/list.html"
    return render(request, template, {"hosts": queries.host_list()})


@require_POST
@handle_panel_errors
def accept_engine(request: HttpRequest, name: str) -> HttpResponse:
    """Accept the Docker engine that is now at the host's address."""
    actions.accept_engine(get_actor(request), name)
    message = _("The Docker engine of {name} is accepted; the panel checks it again.")
    messages.success(request, message.replace("{name}", name))
    return redirect("hosts")

"""The page that allows or withdraws writing the keys of an external cluster."""

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils.translation import gettext as _
from django.views.decorators.http import require_http_methods

from clusters.actions.key_requests import find_authorized
from clusters.actions.keyspace.writes import set_key_writes_allowed
from clusters.actions.submission import AccessLevel
from clusters.queries.key_access import key_writes_view
from clusters.web.keyspace.forms import render_form
from clusters.web.keyspace.links import prefix_url
from clusters.web.responses import get_actor, handle_panel_errors


@require_http_methods(["GET", "HEAD", "POST"])
@handle_panel_errors
def change(request: HttpRequest, name: str) -> HttpResponse:
    """Explain what the permission covers, or change it."""
    actor, back = get_actor(request), prefix_url(name)
    if request.method == "POST":
        allowed = request.POST.get("allowed") == "on"
        set_key_writes_allowed(actor, name, allowed=allowed)
        message = _("The keys of {name} are read-only.")
        if allowed:
            message = _("Writing keys to {name} is allowed.")
        messages.success(request, message.replace("{name}", name))
    elif not find_authorized(actor, name, AccessLevel.CHANGE).is_managed:
        context = {"is_allowed": key_writes_view(name).allowed, "back": back}
        return render_form(request, name, "keys/writes.html", context)
    return redirect(back)

"""The page that allows or withdraws maintenance of an external cluster."""

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.utils.translation import gettext as _
from django.views.decorators.http import require_http_methods

from clusters.actions import set_maintenance_allowed
from clusters.queries.external.maintenance import maintenance_view
from clusters.web.responses import get_actor, requires


@require_http_methods(["GET", "HEAD", "POST"])
@requires(set_maintenance_allowed)
def permission(request: HttpRequest, name: str) -> HttpResponse:
    """Explain what the permission covers, or change it."""
    actor = get_actor(request)
    if request.method != "POST":
        context = {"name": name, "maintenance": maintenance_view(name)}
        return render(request, "external/maintenance.html", context)
    allowed = request.POST.get("allowed") == "on"
    set_maintenance_allowed(actor, name, allowed=allowed)
    message = (
        _("Maintenance of {name} is allowed. Nothing runs until you request it.")
        if allowed
        else _("Maintenance of {name} is no longer allowed.")
    )
    messages.success(request, message.replace("{name}", name))
    return redirect("cluster_settings", name=name)

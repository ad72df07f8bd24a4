"""Pages to set and remove the heartbeat URL."""

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.utils.translation import gettext as _
from django.views.decorators.debug import sensitive_post_parameters
from django.views.decorators.http import require_http_methods, require_POST

from clusters import actions
from clusters.core.errors import SpecError
from clusters.queries.notifications.heartbeat import heartbeat_row
from clusters.web.notifications.forms import HeartbeatForm
from clusters.web.responses import INVALID, get_actor, handle_panel_errors, requires


@sensitive_post_parameters("url")
@require_http_methods(["GET", "HEAD", "POST"])
@requires(actions.set_heartbeat)
def edit(request: HttpRequest) -> HttpResponse:
    actor = get_actor(request)
    form = HeartbeatForm(request.POST if request.method == "POST" else None)
    if form.is_valid():
        try:
            actions.set_heartbeat(actor, form.cleaned_data["url"])
        except SpecError as error:
            form.add_problems(error.problems)
        else:
            messages.success(request, _("Heartbeat URL saved."))
            return redirect("channels")
    context = {"form": form, "heartbeat": heartbeat_row()}
    status = INVALID if form.errors else 200
    return render(request, "channels/heartbeat.html", context, status=status)


@require_POST
@handle_panel_errors
def remove(request: HttpRequest) -> HttpResponse:
    actions.remove_heartbeat(get_actor(request))
    messages.success(request, _("The heartbeat is off."))
    return redirect("channels")

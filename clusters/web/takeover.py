"""The page on which an admin lets a restored or superseded panel make changes."""

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.utils.translation import gettext as _
from django.views.decorators.http import require_http_methods

from clusters.actions.takeover import take_over
from clusters.queries.takeover import restored_archive_time, takeover_status
from clusters.web.responses import get_actor, handle_panel_errors


@require_http_methods(["GET", "HEAD", "POST"])
@handle_panel_errors
def show(request: HttpRequest) -> HttpResponse:
    if request.method != "POST":
        context = {"takeover": takeover_status(), "archived_at": restored_archive_time}
        return render(request, "takeover/detail.html", context)
    take_over(get_actor(request))
    messages.success(request, _("This panel has taken over."))
    return redirect("takeover")

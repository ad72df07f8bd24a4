"""Adopt the running members of a cluster whose definition is outdated."""

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils.translation import gettext as _
from django.views.decorators.http import require_POST

from clusters import actions
from clusters.web.parameters import text_param
from clusters.web.responses import get_actor, handle_panel_errors


@require_POST
@handle_panel_errors
def adopt_members(request: HttpRequest, name: str) -> HttpResponse:
    """Update the definition by the differences that the page showed."""
    fingerprint = text_param(request.POST, "fingerprint")
    actions.adopt_members(get_actor(request), name, fingerprint=fingerprint)
    messages.success(
        request, _("The configuration of %s now matches its members.") % name
    )
    return redirect("cluster", name=name)

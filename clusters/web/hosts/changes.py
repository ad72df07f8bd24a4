"""Pages to add, edit and remove a host, for admins."""

from http import HTTPStatus

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.utils.translation import gettext as _
from django.views.decorators.debug import sensitive_post_parameters
from django.views.decorators.http import require_http_methods

from clusters import actions, queries
from clusters.core.errors import ConflictError, SpecError
from clusters.core.hosts.commands import authorize_key_command
from clusters.queries.hosts.usage import HOST_HAS_DATA, preview_host_removal
from clusters.web.hosts.forms import EditHostForm, HostForm, NewHostForm
from clusters.web.responses import (
    INVALID,
    error_context,
    get_actor,
    refusal_status,
    requires,
)


@sensitive_post_parameters()
@require_http_methods(["GET", "HEAD", "POST"])
@requires(actions.add_host)
def add(request: HttpRequest) -> HttpResponse:
    """Show or submit the form for a new host; `?like=NAME` copies another's kind."""
    if request.method != "POST":
        like = (h for h in queries.host_list() if h.name == request.GET.get("like"))
        form = NewHostForm(initial=NewHostForm.initial_like(next(like, None)))
        return _render_form(request, "hosts/add.html", form)
    form = NewHostForm(request.POST)
    if form.is_valid():
        try:
            host = actions.add_host(get_actor(request), **form.values)
            return redirect("host", host.name)
        except SpecError as error:
            form.add_problems(error.problems)
    return _render_form(request, "hosts/add.html", form)


@sensitive_post_parameters()
@require_http_methods(["GET", "HEAD", "POST"])
@requires(actions.change_host)
def edit(request: HttpRequest, name: str) -> HttpResponse:
    """Show or submit a host's settings."""
    data = request.POST if request.method == "POST" else None
    form = EditHostForm(data, host=queries.host_page(name))
    if form.is_valid():
        try:
            actions.change_host(
                get_actor(request),
                name,
                is_drained=None,
                accept=request.POST.getlist("accept"),
                **form.values,
            )
            messages.success(request, _("Saved {name}.").replace("{name}", name))
            return redirect("host", name)
        except SpecError as error:
            form.add_problems(error.problems)
    return _render_form(request, "hosts/edit.html", form)


@require_http_methods(["GET", "HEAD", "POST"])
@requires(actions.remove_host)
def remove(request: HttpRequest, name: str) -> HttpResponse:
    """Show what depends on the host, and remove it if nothing does."""
    status = HTTPStatus.OK
    if request.method == "POST":
        try:
            accept = request.POST.getlist("accept")
            actions.remove_host(get_actor(request), name, accept=accept)
            message = _("Removed {name} from the panel.").replace("{name}", name)
            messages.success(request, message)
            return redirect("hosts")
        except ConflictError, SpecError:  # the page shows it
            status = HTTPStatus.CONFLICT
    conflict = preview_host_removal(name)
    context = {
        "host": queries.host_page(name),
        "conflict": conflict and error_context(conflict),
        "has_data": conflict is not None and conflict.code == HOST_HAS_DATA,
        "is_refused": status != HTTPStatus.OK,
    }
    return render(request, "hosts/remove.html", context, status=status)


def _render_form(request: HttpRequest, template: str, form: HostForm) -> HttpResponse:
    key = queries.panel_public_key()
    context = {
        "form": form,
        "public_key": key,
        "authorize_command": authorize_key_command(key),
    }
    refused = refusal_status(form.edit) if isinstance(form, EditHostForm) else INVALID
    status = refused if form.is_bound else HTTPStatus.OK
    return render(request, template, context, status=status)

"""Pages to list, add, change and remove backup destinations."""

from collections.abc import Callable
from functools import partial
from http import HTTPStatus
from uuid import UUID

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.utils.translation import gettext as _
from django.views.decorators.http import (
    require_http_methods,
    require_POST,
    require_safe,
)

from clusters import actions, queries
from clusters.actions.backups.destinations import (
    approve_archives,
)
from clusters.actions.backups.new_destination import add_tested_destination
from clusters.core.errors import BackendError, LimitError, SpecError
from clusters.queries.advisory import collect_advisory
from clusters.queries.backups.destinations import (
    find_destination,
    has_kept_key,
    passphrase_entered_by,
    removal_warnings,
)
from clusters.queries.backups.drill_reports import describe_weekly_download
from clusters.queries.backups.external import unencrypted_copies_warning
from clusters.queries.checkup.report import archive_item
from clusters.web.backups.destination_forms import (
    FOLDER,
    AccessKeyForm,
    DestinationForm,
)
from clusters.web.refusals import flash_advisory, refusal_context, warnings_context
from clusters.web.responses import (
    error_context,
    error_status,
    get_actor,
    handle_panel_errors,
    is_partial_request,
    requires,
)


@require_safe
@handle_panel_errors
def destination_list(request: HttpRequest) -> HttpResponse:
    """List the destinations, unusable ones first with the reason."""
    template = (
        "destinations/_rows.html"
        if is_partial_request(request)
        else "destinations/list.html"
    )
    destinations = sorted(
        queries.destination_list(),
        key=lambda destination: destination.usable is not False,
    )
    context = {"destinations": destinations, "archive": archive_item()}
    return render(request, template, context)


@require_http_methods(["GET", "HEAD", "POST"])
@requires(add_tested_destination)
def add(request: HttpRequest) -> HttpResponse:
    """Show the form for a new destination, or add one that passes a worker's test."""
    if request.method != "POST":
        form = DestinationForm({"kind": FOLDER})
        form.errors.clear()
        return _render_form(request, form, HTTPStatus.OK)
    form = DestinationForm(request.POST)
    if not form.is_valid():
        return _render_form(request, form, HTTPStatus.UNPROCESSABLE_ENTITY)
    try:
        destination = add_tested_destination(
            get_actor(request),
            form.to_request(),
            weekly_drill=form.cleaned_data["weekly_drill"],
        )
    except SpecError as error:
        form.add_problems(error.problems)
        return _render_form(request, form, error_status(error))
    except (BackendError, LimitError) as error:
        form.add_test_failure(error)
        return _render_form(request, form, HTTPStatus.UNPROCESSABLE_ENTITY)
    message = _("Added {name}. Checking the destination now.").replace(
        "{name}", destination.name
    )
    messages.success(request, message)
    return redirect("places")


def _render_form(
    request: HttpRequest, form: DestinationForm, status: int
) -> HttpResponse:
    context = {
        "form": form,
        "weekly_download": describe_weekly_download(),
        "external_warning": unencrypted_copies_warning(),
    }
    return render(request, "destinations/form.html", context, status=status)


@require_http_methods(["GET", "HEAD", "POST"])
@requires(actions.change_key)
def change_key(request: HttpRequest, name: str) -> HttpResponse:
    """Replace a bucket's credentials."""
    destination = queries.destination_row(name)
    form = AccessKeyForm(
        request.POST if request.method == "POST" else None,
        initial={"machine_identity": destination.machine_identity},
    )
    context = {"destination": destination, "form": form}
    show = partial(render, request, "destinations/key.html", context)
    if not form.is_bound:
        return show()
    form.full_clean()
    if form.edit.conflicts:
        return show(status=HTTPStatus.CONFLICT)
    try:
        actions.change_key(get_actor(request), name, **form.get_values())
    except SpecError as error:
        form.add_problems(error.problems)
        return show(status=error_status(error))
    messages.success(request, _("Credentials saved. Checking the destination now."))
    return redirect("places")


@require_http_methods(["GET", "HEAD", "POST"])
@requires(actions.remove_destination)
def remove(request: HttpRequest, name: str) -> HttpResponse:
    """Show what is kept, and remove the destination once its name is typed."""
    warnings = removal_warnings(find_destination(name))
    context: dict[str, object] = {
        "destination": queries.destination_row(name),
        **warnings_context(request, warnings),
        "has_kept_key": has_kept_key(name),
    }
    if request.method != "POST":
        return render(request, "destinations/remove.html", context)
    try:
        with collect_advisory() as reported:
            actions.remove_destination(
                get_actor(request),
                name,
                confirm=request.POST.get("confirm", "").strip(),
                accept=request.POST.getlist("accept"),
            )
    except SpecError as error:
        context["wrong"] = refusal_context(error)["notes"].get("confirm")
        return render(
            request, "destinations/remove.html", context, status=error_status(error)
        )
    message = _("Removed {name} from the panel.").replace("{name}", name)
    messages.success(request, message)
    flash_advisory(request, reported)
    return redirect("places")


@require_http_methods(["GET", "HEAD", "POST"])
@requires(actions.approve_destination)
def approval(request: HttpRequest, name: str) -> HttpResponse:
    """Explain the approval for CA keys, and give or withdraw it."""
    template = "destinations/approval.html"
    return _approval_page(request, name, template, actions.approve_destination)


@require_http_methods(["GET", "HEAD", "POST"])
@requires(approve_archives)
def archive_approval(request: HttpRequest, name: str) -> HttpResponse:
    """Explain the approval for panel archives, and give or withdraw it."""
    template = "destinations/archive_approval.html"
    return _approval_page(request, name, template, approve_archives)


def _approval_page(
    request: HttpRequest, name: str, template: str, approve: Callable[..., object]
) -> HttpResponse:
    context: dict[str, object] = {
        "destination": queries.destination_row(name),
        "entered_by": passphrase_entered_by(name),
    }
    choice = request.POST.get("approved")
    if choice not in {"yes", "no"}:
        return render(request, template, context)
    try:
        approve(get_actor(request), name, approved=choice == "yes")
    except SpecError as error:
        context["wrong"] = error_context(error)["what"]
        return render(request, template, context, status=error_status(error))
    messages.success(request, _("Saved. Updating the destination now."))
    return redirect("places")


@require_POST
@handle_panel_errors
def sync(request: HttpRequest, name: str) -> HttpResponse:
    """Have a worker sync the destination now."""
    actions.check_destination(get_actor(request), name)
    messages.success(request, _("Checking the destination now."))
    return redirect("places")


@require_POST
@handle_panel_errors
def fetch(request: HttpRequest, snapshot_id: UUID) -> HttpResponse:
    """Copy a snapshot from a destination to the panel's disk."""
    row = actions.fetch_snapshot(get_actor(request), snapshot_id)
    if request.POST.get("at") == "cluster":
        return redirect("cluster_backups", name=row.cluster_name)
    return redirect("snapshots")

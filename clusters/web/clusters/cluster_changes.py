"""Views that change a cluster's automation settings, accept its ID or delete it."""

from collections.abc import Sequence
from uuid import uuid4

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.urls import reverse
from django.utils.translation import gettext as _
from django.utils.translation import ngettext
from django.views.decorators.http import (
    require_http_methods,
    require_POST,
)

from clusters import actions, queries
from clusters.actions.policy import authorize_action
from clusters.actions.provisioning.dependents import preview_delete_problems
from clusters.core.auth.state import PANEL_USER
from clusters.core.errors import (
    ConflictError,
    IdempotencyError,
    NotFoundError,
    Problem,
    SpecError,
)
from clusters.core.external.expected_size import describe_accepted
from clusters.core.text import say
from clusters.form_edits import Edit, Stored
from clusters.models.guards.protection import describe_protection, require_unprotected
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.clusters.credentials import cluster_credentials
from clusters.queries.external.connection_choices import cluster_connection
from clusters.queries.migration.views import find_migration, uncopied_write_warnings
from clusters.queries.texts import translate
from clusters.web.backups.restore import choices_context
from clusters.web.parameters import parse_number, return_url, text_param
from clusters.web.provisioning.forms import DeleteForm
from clusters.web.responses import (
    error_context,
    error_status,
    get_actor,
    handle_panel_errors,
    render_error,
    requires,
)


@require_POST
@handle_panel_errors
def set_repair_paused(request: HttpRequest, name: str) -> HttpResponse:
    """Pause or resume automatic repair."""
    paused = request.POST.get("hands_off") == "on"
    generation = parse_number(request.POST.get("generation", "")) or None
    actions.set_repair_paused(
        get_actor(request), name, hands_off=paused, generation=generation
    )
    message = _("Automatic repair of {name} is paused.")
    if not paused:
        message = _("Automatic repair of {name} is on again.")
    messages.success(request, message.replace("{name}", name))
    return _back_to_tab(request, name)


@require_POST
@requires(actions.change_cluster)
def replace_after(request: HttpRequest, name: str) -> HttpResponse:
    """Set the minutes after which lost members are replaced automatically."""
    label, now = (
        _("Minutes until lost members are replaced"),
        find_cluster(name).replace_after,
    )
    edit = Edit(
        request.POST, {"minutes": Stored(label, now, words={"": _("manually")})}
    )
    if edit.conflicts:
        messages.warning(request, edit.refusal)
        return _back_to_tab(request, name)
    minutes = parse_number(edit.data.get("minutes", "")) or None
    generation = parse_number(request.POST.get("generation", "")) or None
    changes = {"replace_after": minutes}
    actions.change_cluster(get_actor(request), name, changes, generation)
    message = _("Lost members of {name} are not replaced automatically.")
    if minutes is not None:
        message = ngettext(
            "Lost members of {name} are replaced after {count} minute.",
            "Lost members of {name} are replaced after {count} minutes.",
            minutes,
        ).replace("{count}", str(minutes))
    messages.success(request, message.replace("{name}", name))
    return _back_to_tab(request, name)


@require_POST
@requires(actions.change_cluster)
def free_space_days(request: HttpRequest, name: str) -> HttpResponse:
    """Set the interval in days at which database space is freed automatically."""
    label, now = _("Days between compactions"), find_cluster(name).free_space_days
    edit = Edit(request.POST, {"days": Stored(label, now, words={"": _("manually")})})
    if edit.conflicts:
        messages.warning(request, edit.refusal)
        return _back_to_tab(request, name)
    days = parse_number(edit.data.get("days", "")) or None
    generation = parse_number(request.POST.get("generation", "")) or None
    actions.change_cluster(
        get_actor(request), name, {"free_space_days": days}, generation
    )
    message = _("{name} is not compacted and defragmented on a schedule.")
    if days is not None:
        message = ngettext(
            "{name} is compacted and defragmented every day.",
            "{name} is compacted and defragmented every {count} days.",
            days,
        ).replace("{count}", str(days))
    messages.success(request, message.replace("{name}", name))
    return _back_to_tab(request, name)


@require_POST
@handle_panel_errors
def accept_id(request: HttpRequest, name: str) -> HttpResponse:
    """Accept the cluster ID and data that the members now report."""
    cluster_id = text_param(request.POST, "cluster_id")
    accepted = actions.accept_cluster_id(
        get_actor(request), name, cluster_id=cluster_id
    )
    message = _(
        "The ID {id} of {name} is accepted with its data; the panel checks it again."
    )
    messages.success(
        request, message.replace("{id}", accepted.etcd_id).replace("{name}", name)
    )
    return redirect("cluster", name=name)


@require_POST
@handle_panel_errors
def accept_size(request: HttpRequest, name: str) -> HttpResponse:
    """Accept the voters and learners that an external cluster now has."""
    shown = parse_number(request.POST["size"]) if "size" in request.POST else None
    size = actions.accept_cluster_size(get_actor(request), name, size=shown)
    messages.success(request, translate(describe_accepted(name, size)))
    return redirect("cluster", name=name)


@require_POST
@handle_panel_errors
def set_protected(request: HttpRequest, name: str) -> HttpResponse:
    """Protect the cluster, or remove its protection."""
    protected = request.POST.get("protected") != "off"
    actions.set_protected(get_actor(request), name, protected=protected)
    text = describe_protection(name, is_protected=protected)
    messages.success(request, translate(text))
    return _back_to_tab(request, name)


@require_http_methods(["GET", "HEAD", "POST"])
@handle_panel_errors
def delete(request: HttpRequest, name: str) -> HttpResponse:
    """List what will be deleted, and delete it once the name is typed."""
    if request.method != "POST":
        authorize_action(get_actor(request), actions.delete_cluster)
        require_unprotected(name)
        removal = queries.preview_removal(name)
        snapshot = removal.suggests_snapshot and request.GET.get("snapshot") != "off"
        initial = {"key": uuid4(), "snapshot": snapshot}
        return _render_confirmation(request, name, DeleteForm(initial=initial))
    form = DeleteForm(request.POST)
    form.is_valid()
    cleaned = form.cleaned_data
    try:
        reject_recreated(name, cleaned.get("cluster", ""))
        operation = actions.delete_cluster(
            get_actor(request, key=cleaned.get("key", "")),
            name,
            confirm=cleaned.get("confirm", ""),
            generation=cleaned.get("generation"),
            snapshot=_read_snapshot_choice(name, is_ticked=cleaned["snapshot"]),
            skip_unreachable="skip_unreachable" in request.POST,
            accept=request.POST.getlist("accept"),
        )
    except SpecError as error:
        if not (warnings := [p for p in error.problems if p.field != "confirm"]):
            form.add_error("confirm", str(error_context(error)["what"]))
        return _render_confirmation(
            request, name, form, warnings=warnings, status=error_status(error)
        )
    except (ConflictError, IdempotencyError) as error:
        if error.code not in {"stale_form", "snapshot_during_create"}:
            return render_error(request, error)
        fresh = DeleteForm(initial={"key": uuid4(), "snapshot": cleaned["snapshot"]})
        return _render_confirmation(
            request,
            name,
            fresh,
            conflict=error_context(error),
            status=error_status(error),
        )
    return redirect("operation", operation_id=operation.pk)


def _read_snapshot_choice(name: str, *, is_ticked: bool) -> bool | None:
    try:
        return queries.preview_removal(name).to_snapshot_choice(is_ticked=is_ticked)
    except NotFoundError:  # a form that is sent again gets its first answer
        return None if is_ticked else False


def _back_to_tab(request: HttpRequest, name: str) -> HttpResponse:
    """Redirect to the tab that sent the form, or else to the overview."""
    return redirect(return_url(request, reverse("cluster", args=[name])))


def reject_recreated(name: str, shown_uuid: str) -> None:
    """Reject the form if the cluster was recreated; its generation may be the same."""
    if shown_uuid and shown_uuid != queries.cluster_uuid(name):
        raise ConflictError(
            say(
                "{name} was deleted and created again since this page was opened.",
                name=name,
            ),
            code="stale_form",
            advice=say("Review the updated plan, then confirm again."),
        )


def _render_confirmation(
    request: HttpRequest,
    name: str,
    form: DeleteForm,
    *,
    conflict: dict[str, object] | None = None,
    warnings: Sequence[Problem] = (),
    status: int = 200,
) -> HttpResponse:
    removal = queries.preview_removal(name)
    form.initial["generation"] = removal.generation
    form.initial["cluster"] = queries.cluster_uuid(name)
    snapshot_total = queries.snapshot_total(cluster_uuid=form.initial["cluster"])
    context: dict[str, object] = {
        "removal": removal,
        "form": form,
        "conflict": conflict,
        "kept": snapshot_total,
        "is_unaccepted": any(one.can_accept for one in warnings),
    }
    if (connection := cluster_connection(name)) or removal.is_taken_over:
        context["endpoints"] = connection.endpoints if connection else ()
        by_code = {one.code: one for one in (*uncopied_write_warnings(name), *warnings)}
        context |= choices_context(request, list(by_code.values()))
        return render(request, "external/disconnect.html", context, status=status)
    problems = warnings or preview_delete_problems(get_actor(request), name)
    context |= choices_context(request, problems)
    context["migration"] = find_migration(name)
    context["has_generated_password"] = cluster_credentials(name).user == PANEL_USER
    return render(request, "clusters/delete.html", context, status=status)

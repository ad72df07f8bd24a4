"""The page that hands over a managed cluster."""

from collections.abc import Sequence
from uuid import uuid4

from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.views.decorators.http import require_http_methods

from clusters import queries
from clusters.actions.policy import authorize_action
from clusters.actions.provisioning.hand_over import hand_over_cluster
from clusters.core.errors import Problem, SpecError
from clusters.queries.external.connection_choices import cluster_connection
from clusters.queries.provisioning.hand_over import preview_hand_over
from clusters.queries.texts import translate
from clusters.queries.tls.ca_keys import ca_key_files
from clusters.web.backups.restore import choices_context
from clusters.web.clusters.cluster_changes import reject_recreated
from clusters.web.provisioning.forms import DeleteForm
from clusters.web.responses import error_status, get_actor, handle_panel_errors


@require_http_methods(["GET", "HEAD", "POST"])
@handle_panel_errors
def hand_over(request: HttpRequest, name: str) -> HttpResponse:
    """Say what ends and what stays, and let go once the warnings are accepted."""
    authorize_action(get_actor(request), hand_over_cluster)
    if cluster_connection(name) or queries.preview_removal(name).is_taken_over:
        return redirect("cluster_delete", name)  # which only disconnects these
    if request.method != "POST":
        return _render(request, name, DeleteForm(initial={"snapshot": False}))
    form = DeleteForm(request.POST)
    form.is_valid()
    cleaned = form.cleaned_data
    reject_recreated(name, cleaned.get("cluster", ""))
    try:
        operation = hand_over_cluster(
            get_actor(request, key=cleaned.get("key", "")),
            name,
            confirm=cleaned.get("confirm", ""),
            generation=cleaned.get("generation"),
            snapshot=cleaned.get("snapshot", False),
            accept=request.POST.getlist("accept"),
        )
    except SpecError as error:
        return _render(request, name, form, error.problems, error_status(error))
    return redirect("operation", operation_id=operation.pk)


def _render(
    request: HttpRequest,
    name: str,
    form: DeleteForm,
    refused: Sequence[Problem] = (),
    status: int = 200,
) -> HttpResponse:
    preview, uuid = preview_hand_over(name), queries.cluster_uuid(name)
    form.initial.update(key=uuid4(), generation=preview.generation, cluster=uuid)
    for problem in (one for one in refused if not one.can_accept):
        form.add_error("confirm", translate(problem.text))
    context = {
        "removal": queries.preview_removal(name),
        "hand_over": True,
        "endpoints": preview.endpoints,
        "notes": [translate(note) for note in preview.notes],
        "key_files": ca_key_files(name),
        "form": form,
        "kept": queries.snapshot_total(cluster_uuid=uuid),
        "is_unaccepted": any(problem.can_accept for problem in refused),
        **choices_context(request, preview.warnings),
    }
    return render(request, "external/disconnect.html", context, status=status)

"""The page that clones a cluster."""

from typing import Any

from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.urls import reverse
from django.views.decorators.cache import never_cache
from django.views.decorators.http import require_http_methods

from clusters import actions
from clusters.actions.backups.clone import check_source, count_source_keys
from clusters.core.backups.key_counts import describe_new_cluster_keys
from clusters.core.backups.restore_settings import UNCHANGED
from clusters.core.errors import ConflictError, SpecError
from clusters.queries.clone import clone_notes, predict_snapshot
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.texts import translate
from clusters.web.backups import restore_as_new
from clusters.web.backups.restore import form_error_context
from clusters.web.responses import error_status, get_actor, requires


@never_cache
@require_http_methods(["GET", "HEAD", "POST"])
@requires(actions.clone_cluster)
def clone(request: HttpRequest, name: str) -> HttpResponse:
    """Show or submit the form of a restore as a new cluster, for the current data."""
    failure: SpecError | ConflictError | None = None
    if restore_as_new.is_submission(request):
        try:
            row = predict_snapshot(find_cluster(name))
            new_name, options = restore_as_new.read_form(request, row)
            operation = actions.clone_cluster(
                get_actor(request), name, new_name, **options
            )
        except (SpecError, ConflictError) as error:
            failure = error
        else:
            return redirect("operation", operation_id=operation.pk)
    context = {"name": name, **clone_context(request, name, failure)}
    status = error_status(failure) if failure else 200
    return render(request, "snapshots/clone.html", context, status=status)


def clone_context(
    request: HttpRequest, name: str, failure: SpecError | ConflictError | None = None
) -> dict[str, Any]:
    """Return the form, and what keeps the source from being cloned now."""
    source = find_cluster(name)
    row = predict_snapshot(source)
    notes = clone_notes(source, row, UNCHANGED)
    new = restore_as_new.form_context(request, row, name, failure, clone_notes=notes)
    context: dict[str, Any] = {
        "new": new | {"clone_url": reverse("cluster_clone", args=[name])}
    }
    try:
        check_source(source, new["form"]["name"].value())
    except ConflictError as error:
        return context | form_error_context(error)
    if request.POST.get("way") != restore_as_new.PREVIEW:
        keys = count_source_keys(get_actor(request), source)
        context["new_key_counts"] = translate(describe_new_cluster_keys(keys))
    if failure:
        context |= form_error_context(failure, *restore_as_new.handled_fields(request))
    return context

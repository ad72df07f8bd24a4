"""The Restore page of a cluster: a goal, a moment, a preview and a confirmation."""

from typing import Any

from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.urls import reverse
from django.views.decorators.cache import never_cache
from django.views.decorators.http import require_http_methods

from clusters import queries
from clusters.actions.backups.deleted_keys import find_deletes
from clusters.actions.backups.past_keys import advising_earlier_data
from clusters.actions.backups.point_in_time import preview_point_in_time
from clusters.actions.backups.point_in_time_restore import (
    restore_point_as_new,
    restore_point_in_place,
    restore_point_keys,
)
from clusters.actions.backups.restore_dry_run import (
    read_point_in_place,
)
from clusters.core.backups.choice_messages import SEVERAL_HISTORIES
from clusters.core.backups.key_counts import (
    describe_new_cluster_keys,
)
from clusters.core.backups.key_restore import KeySelection
from clusters.core.errors import ConflictError, SpecError, Unavailable
from clusters.core.quantities import parse_integer
from clusters.models import Cluster, Operation
from clusters.queries.backups.dry_runs import discarded_writes_warning, restore_notes
from clusters.queries.backups.point_in_time import (
    find_subject,
    list_histories,
)
from clusters.queries.backups.point_in_time_checks import (
    Moment,
    as_new_warnings,
)
from clusters.queries.backups.snapshots import get_snapshot, source_row
from clusters.queries.texts import translate
from clusters.web.backups import deleted_keys, restore_as_new
from clusters.web.backups.clone import clone_context
from clusters.web.backups.restore import (
    cautions_context,
    choices_context,
    chooser_context,
    counts_context,
    form_error_context,
    render_confirmation,
)
from clusters.web.responses import error_status, get_actor, requires

_FIELDS = ("at", "revision", "confirm", "accept")
_NO_MOMENT = {"goal", "what", "prefix"}


@never_cache
@require_http_methods(["GET", "HEAD", "POST"])
@requires(restore_point_keys)
def restore(request: HttpRequest, name: str) -> HttpResponse:
    """Preview the choice in the query; a POST restores the revision that was shown."""
    params = request.GET
    target = find_subject(name, params.get("history", ""))
    chooser = chooser_context(request, name, target.cluster_uuid, target.cluster)
    if chooser["when"] == "snapshot":
        page = reverse("snapshot_restore", args=[get_snapshot(chooser["snapshot"]).pk])
        return redirect(f"{page}?{params.urlencode()}")
    failure: SpecError | ConflictError | None = None
    context: dict[str, Any] = {"name": name, "chooser": chooser, "cautions": ()}
    typed = {"time": chooser["at"], "revision": chooser["revision"], "now": ""}
    is_incomplete = not chooser["goal"] or typed.get(chooser["when"]) == ""
    if request.method != "POST" and is_incomplete:
        # A clone has no stored data to preview. Its form is sent to the Clone page.
        context |= clone_context(request, name) if chooser["when"] == "now" else {}
        return render(request, "snapshots/restore.html", context)
    try:
        if "shown_deletes" in request.POST:
            return deleted_keys.submit_undo(request, name)
        if restore_as_new.is_submission(request):
            return redirect("operation", operation_id=_submit(request, name).pk)
    except (SpecError, ConflictError) as error:
        failure = error
    try:
        _add_preview(request, context, target.cluster, failure)
    except (SpecError, ConflictError, Unavailable) as error:
        failure = error if not isinstance(error, Unavailable) else _as_conflict(error)
        context["histories"] = list_histories(target.cluster_uuid)
        context["earlier_snapshot"] = getattr(error, "snapshot", "")
    is_first_visit = request.method != "POST" and params.keys() <= _NO_MOMENT
    problems = failure.problems if isinstance(failure, SpecError) else ()
    is_choice = [problem.code for problem in problems] == [SEVERAL_HISTORIES]
    if failure and not (is_first_visit and is_choice and context["histories"]):
        fields = (*_FIELDS, *restore_as_new.handled_fields(request))
        context |= form_error_context(failure, *fields)
    status = error_status(failure) if failure and not is_first_visit else 200
    return render_confirmation(request, "snapshots/restore.html", context, status)


def _as_conflict(error: Unavailable) -> ConflictError:
    return ConflictError(error.text, code=error.code, advice=error.advice)


def _add_preview(
    request: HttpRequest,
    context: dict[str, Any],
    cluster: Cluster | None,
    failure: SpecError | ConflictError | None,
) -> None:
    """The list of deletes stays in the context if the chosen ones fail."""
    name, chooser = context["name"], context["chooser"]
    if chooser["what"] != "keys":
        context |= _preview_context(request, name, chooser, cluster, failure)
        return
    if chooser["when"] in {"delete", "newest"}:
        joins = "apart" not in request.GET
        found = find_deletes(
            get_actor(request), name, chooser["prefix"], joins_loops=joins
        )
        chooser |= {"last_delete": found.last, "is_searched": found.is_complete}
        if chooser["when"] == "delete" and (found.deletes or "delete" in request.GET):
            context["deletes"] = deletes = deleted_keys.deletes_context(request, found)
            if chosen := deletes["chosen"]:
                context |= deleted_keys.undo_context(request, name, chosen, found)
            return
    with advising_earlier_data(name, KeySelection(prefix=chooser["prefix"])):
        context |= _preview_context(request, name, chooser, cluster, failure)


def _submit(request: HttpRequest, name: str) -> Operation:
    actor, data, moment = get_actor(request), request.POST, _read_shown(request)
    accept = data.getlist("accept")
    if data.get("way") == "keys":
        selection = deleted_keys.read_selection(request)
        compared = parse_integer(data.get("compared", "")) or 0
        return restore_point_keys(
            actor, name, moment, selection, revision=compared, accept=accept
        )
    if data.get("way") == "in_place":
        return restore_point_in_place(
            actor,
            name,
            moment,
            confirm=data.get("confirm", "").strip(),
            raise_revision=data.get("raise_revision") == "on",
            accept=accept,
        )
    source = get_snapshot(moment.snapshot) if moment.snapshot else None
    new_name, options = restore_as_new.read_form(request, source)
    return restore_point_as_new(actor, name, moment, new_name, **options)


def _read_shown(request: HttpRequest) -> Moment:
    revision = parse_integer(request.POST.get("shown", "")) or 0
    return Moment(revision=revision, snapshot=request.POST.get("source", ""))


def _preview_context(
    request: HttpRequest,
    name: str,
    chooser: dict[str, Any],
    cluster: Cluster | None,
    failure: SpecError | ConflictError | None,
) -> dict[str, Any]:
    wanted: dict[str, Any] = {
        "now": {"at": "latest"},
        "newest": {"at": "latest"},
        "delete": {"at": "latest"},
        "time": {"at": chooser["at"]},
        "revision": {"revision": parse_integer(chooser["revision"]) or 0},
    }[chooser["when"]]
    zone, history = request.GET.get("zone", "UTC"), request.GET.get("history", "")
    point_in_time = preview_point_in_time(
        get_actor(request), name, zone=zone, snapshot=history, **wanted
    )
    row = get_snapshot(point_in_time.source) if point_in_time.source else None
    snapshot = None
    if row:
        snapshot = source_row(cluster, row) if cluster else queries.snapshot_row(row.pk)
    context: dict[str, Any] = {
        "point_in_time": point_in_time,
        "snapshot": snapshot,
        "accepted": request.POST.getlist("accept"),
    }
    if cluster and chooser["what"] == "keys":
        return context | deleted_keys.moment_context(request, cluster, point_in_time)
    if cluster and cluster.is_managed and chooser["where"] == "same":
        point_in_time, problems = read_point_in_place(
            get_actor(request), name, point_in_time
        )
        cluster.refresh_from_db()  # with the preview's health check
        return context | {
            **counts_context(point_in_time.keys_now, point_in_time.keys_afterwards),
            "in_place": choices_context(request, problems),
            "client_notes": restore_notes(name),
            "lost": translate(
                discarded_writes_warning(cluster, point_in_time.revision).text
            ),
        }
    if row and snapshot and chooser["where"] == "new":
        chosen = list(as_new_warnings(row, point_in_time))
        context |= cautions_context(chosen)
        context["new"] = restore_as_new.form_context(
            request, row, snapshot.cluster, failure, chosen
        )
        context["key_counts"] = translate(
            describe_new_cluster_keys(point_in_time.keys_afterwards)
        )
    return context

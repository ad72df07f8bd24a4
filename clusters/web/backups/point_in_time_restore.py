"""The Restore page of a cluster: a goal, a moment, a preview and a confirmation."""

from contextlib import suppress
from typing import Any

from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.urls import reverse
from django.views.decorators.cache import never_cache
from django.views.decorators.http import require_http_methods

from clusters import queries
from clusters.actions.backups.deleted_keys import find_last_delete
from clusters.actions.backups.point_in_time import preview_point_in_time
from clusters.actions.backups.point_in_time_restore import (
    restore_point_as_new,
    restore_point_in_place,
    restore_point_keys,
)
from clusters.actions.backups.restore_dry_run import (
    count_selected_keys,
    list_returning_keys,
    read_point_in_place,
)
from clusters.core.backups.choice_messages import SEVERAL_HISTORIES
from clusters.core.backups.key_counts import (
    describe_new_cluster_keys,
    describe_selected_keys,
)
from clusters.core.backups.key_restore import KeySelection
from clusters.core.errors import ConflictError, SpecError
from clusters.core.keyspace.parameters import parse_prefix
from clusters.core.quantities import parse_integer
from clusters.models import Cluster, Operation
from clusters.queries.backups.dry_runs import discarded_writes_warning, restore_notes
from clusters.queries.backups.point_in_time import (
    PointInTimePreview,
    find_subject,
    list_histories,
)
from clusters.queries.backups.point_in_time_checks import (
    Moment,
    as_new_warnings,
    point_key_problems,
)
from clusters.queries.backups.recorded_changes import count_later_deletes
from clusters.queries.backups.snapshots import get_snapshot, source_row
from clusters.queries.texts import translate
from clusters.web.backups import restore_as_new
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
_SHOWN_KEYS = 5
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
        if restore_as_new.is_submission(request):
            return redirect("operation", operation_id=_submit(request, name).pk)
    except (SpecError, ConflictError) as error:
        failure = error
    try:
        if chooser["what"] == "keys" and chooser["when"] in {"delete", "newest"}:
            found = find_last_delete(get_actor(request), name, chooser["prefix"])
            chooser |= {"last_delete": found.last, "is_searched": found.is_complete}
        context |= _preview_context(request, name, chooser, target.cluster, failure)
    except (SpecError, ConflictError) as error:
        failure = error
        context["histories"] = list_histories(target.cluster_uuid)
    is_first_visit = request.method != "POST" and params.keys() <= _NO_MOMENT
    problems = failure.problems if isinstance(failure, SpecError) else ()
    is_choice = [problem.code for problem in problems] == [SEVERAL_HISTORIES]
    if failure and not (is_first_visit and is_choice and context["histories"]):
        fields = (*_FIELDS, *restore_as_new.handled_fields(request))
        context |= form_error_context(failure, *fields)
    status = error_status(failure) if failure and not is_first_visit else 200
    return render_confirmation(request, "snapshots/restore.html", context, status)


def _submit(request: HttpRequest, name: str) -> Operation:
    actor, data, moment = get_actor(request), request.POST, _read_shown(request)
    accept = data.getlist("accept")
    if data.get("way") == "keys":
        selection = KeySelection(
            prefix=request.GET.get("prefix", ""),
            changed="changed" in data,
            without_lease="without_lease" in data,
        )
        return restore_point_keys(actor, name, moment, selection, accept=accept)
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
    last = chooser.get("last_delete")
    wanted: dict[str, Any] = {
        "now": {"at": "latest"},
        "newest": {"at": "latest"},
        "delete": {"revision": last.before} if last else {"at": "latest"},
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
        return context | _keys_context(
            request, cluster, chooser["prefix"], point_in_time
        )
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


def _keys_context(
    request: HttpRequest,
    cluster: Cluster,
    prefix: str,
    point_in_time: PointInTimePreview,
) -> dict[str, Any]:
    selection = KeySelection(prefix=prefix)
    problems = (*point_key_problems(selection), *point_in_time.cautions)
    context = choices_context(request, problems)
    counted = count_selected_keys(
        get_actor(request), cluster.name, point_in_time, selection
    )
    counts = describe_selected_keys(prefix, counted.keys_now, counted.keys_afterwards)
    actor = get_actor(request)
    first = list_returning_keys(
        actor, cluster.name, point_in_time, prefix, _SHOWN_KEYS + 1
    )
    context |= {"first": first[:_SHOWN_KEYS], "has_more": len(first) > _SHOWN_KEYS}
    with suppress(ConflictError):  # the operation waits for files or reports damage
        context["deletes"] = count_later_deletes(
            cluster, parse_prefix(prefix), point_in_time.revision
        )
    return {"point_in_time": counted, "keys": context, "key_counts": translate(counts)}

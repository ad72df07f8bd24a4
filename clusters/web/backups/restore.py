"""Pages to verify a snapshot, restore it and undo a restore."""

from collections.abc import Iterable, Sequence
from typing import Any
from uuid import UUID

from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.views.decorators.http import require_http_methods, require_POST

from clusters import actions, queries
from clusters.actions.backups.restore_dry_run import read_in_place, read_undo
from clusters.actions.key_counts import count_keys_now
from clusters.actions.policy import authorize_action
from clusters.core.backups.key_counts import (
    describe_key_counts,
    describe_new_cluster_keys,
)
from clusters.core.errors import ConflictError, Problem, SpecError
from clusters.core.health.status import ClusterState
from clusters.models import Cluster, ClusterMigration
from clusters.models.guards.external_rules import require_managed
from clusters.queries.backups.dry_runs import restore_notes
from clusters.queries.backups.replacement import TOOK_PORTS
from clusters.queries.backups.restore_validation import (
    snapshot_cluster,
)
from clusters.queries.backups.snapshots import get_snapshot
from clusters.queries.backups.stored_data import KeyDropWarning, snapshot_warnings
from clusters.queries.cluster_rows import observed_facts
from clusters.queries.texts import translate
from clusters.web.backups import restore_as_new
from clusters.web.refusals import warnings_context
from clusters.web.responses import (
    error_context,
    error_status,
    get_actor,
    handle_panel_errors,
    requires,
)

# Each choice of `when`, and the parameter that it needs.
_WHEN = {
    "now": "",
    "newest": "",
    "delete": "",
    "revision": "revision",
    "time": "at",
    "snapshot": "snapshot",
}
# Each goal, and the `what` and `where` that stand for it in links.
_GOALS = {"keys": ("keys", "same"), "back": ("all", "same"), "copy": ("all", "new")}
# The goal of each form, by the value of its button.
_WAYS = {
    "keys": "keys",
    "in_place": "back",
    "new": "copy",
    restore_as_new.PREVIEW: "copy",
}
_MAX_CHOICES = 100


@require_POST
@handle_panel_errors
def verify(request: HttpRequest, snapshot_id: UUID) -> HttpResponse:
    operation = actions.verify_snapshot(get_actor(request), snapshot_id)
    return redirect("operation", operation_id=operation.pk)


@require_http_methods(["GET", "HEAD", "POST"])
@requires(actions.restore_in_place)
def restore(request: HttpRequest, snapshot_id: UUID) -> HttpResponse:
    """Show or submit the restore of a snapshot, as a new cluster or in place."""
    if not restore_as_new.is_submission(request):
        return _render_form(request, snapshot_id)
    data = request.POST
    try:
        if data.get("way") == "in_place":
            operation = actions.restore_in_place(
                get_actor(request),
                snapshot_id,
                confirm=data.get("confirm", "").strip(),
                raise_revision=data.get("raise_revision") == "on",
                accept=data.getlist("accept"),
            )
        else:
            name, options = restore_as_new.read_form(request, get_snapshot(snapshot_id))
            operation = actions.restore_as_new(
                get_actor(request), snapshot_id, name, **options
            )
    except (SpecError, ConflictError) as error:
        return _render_form(request, snapshot_id, error)
    return redirect("operation", operation_id=operation.pk)


@require_http_methods(["GET", "HEAD", "POST"])
@handle_panel_errors
def undo(request: HttpRequest, name: str) -> HttpResponse:
    """Show the pre-restore data and return to it after confirmation."""
    authorize_action(get_actor(request), actions.undo_restore)
    require_managed(name)
    context: dict[str, Any] = {}
    status = 200
    if request.method == "POST":
        try:
            operation = actions.undo_restore(
                get_actor(request),
                name,
                confirm=request.POST.get("confirm", "").strip(),
                raise_revision=raises_revision(request),
                accept=request.POST.getlist("accept"),
                shown=request.POST.get("shown", ""),
            )
        except (SpecError, ConflictError) as error:
            context |= form_error_context(error, "confirm", "accept", "snapshot")
            status = error_status(error)
        else:
            return redirect("operation", operation_id=operation.pk)
    preview = read_undo(get_actor(request), name)
    migrations = ClusterMigration.objects.filter(target__name=name)
    took_ports = any(problem.code == TOOK_PORTS for problem in preview.problems)
    context |= {
        "name": name,
        "client_notes": restore_notes(name),
        "earlier": queries.pre_restore_view(name),
        "can_go_back": took_ports and migrations.exists(),
        **counts_context(preview.keys_now, preview.keys_afterwards),
        **choices_context(request, preview.problems),
    }
    return render_confirmation(request, "snapshots/undo.html", context, status)


def _render_form(
    request: HttpRequest,
    snapshot_id: UUID,
    error: SpecError | ConflictError | None = None,
) -> HttpResponse:
    snapshot = queries.snapshot_row(snapshot_id)
    data, row = request.POST, get_snapshot(snapshot_id)
    is_in_place = data.get("way") == "in_place"
    shown_fields = (
        ("accept", "snapshot")
        if is_in_place
        else restore_as_new.handled_fields(request)
    )
    cluster = snapshot_cluster(row) if snapshot.is_there else None
    chooser = chooser_context(
        request, row.cluster_name, row.cluster_uuid, cluster, snapshot
    )
    in_place, keys_now, counts = None, None, {}
    if cluster and not snapshot.is_external and chooser["offers_in_place"]:
        in_place = read_in_place(get_actor(request), cluster.name, row)
        keys_now = in_place.keys_now
        counts = counts_context(keys_now, in_place.keys_afterwards)
    elif cluster and chooser["offers_in_place"]:
        keys_now = count_keys_now(get_actor(request), cluster.name)
        counts = counts_context(keys_now, snapshot.keys)
    cautions = list(snapshot_warnings(row, keys_now))
    context = {
        **counts,
        "new_key_counts": translate(describe_new_cluster_keys(snapshot.keys)),
        "name": snapshot.cluster,
        "snapshot": snapshot,
        "chooser": chooser,
        "new": restore_as_new.form_context(
            request, row, snapshot.cluster, error, cautions
        ),
        "in_place": in_place and choices_context(request, in_place.problems),
        "client_notes": restore_notes(in_place.name) if in_place else (),
        "lost": in_place.lost if in_place else "",
        **cautions_context(cautions),
        "accepted": data.getlist("accept"),
        **(form_error_context(error, "confirm", *shown_fields) if error else {}),
    }
    status = error_status(error) if error else 200
    return render_confirmation(request, "snapshots/restore.html", context, status)


def _has_no_quorum(cluster: Cluster | None) -> bool:
    observation = getattr(cluster, "observation", None)
    return bool(observation and observation.status == ClusterState.NO_QUORUM)


def chooser_context(
    request: HttpRequest,
    name: str,
    cluster_uuid: str,
    cluster: Cluster | None,
    shown: queries.SnapshotRow | None = None,
) -> dict[str, Any]:
    """Return the goal and the moment, as in the query or else the best choice.

    The goal is empty if a cluster serves and the request has chosen nothing.
    """
    params = request.GET
    values = {
        key: params.get(key, "").strip() for key in ("at", "revision", "snapshot")
    }
    implied = (when for when, key in _WHEN.items() if values.get(key))
    is_history = params.get("history") and "delete" not in params
    when = (
        params.get("when", "")
        if params.get("when") in _WHEN
        else next(implied, "newest" if is_history else "delete")
    )
    when = "snapshot" if shown else when
    # A cluster that serves has newer data than any that is stored.
    serves = bool(cluster and observed_facts(cluster).get("serving"))
    has_newest_data = serves and when in {"now", "newest", "delete"}
    goal = _choose_goal(request, cluster, has_newest_data=has_newest_data)
    when_back = "time" if serves else "newest"
    can_clone = serves or bool(cluster and cluster.to_spec().is_stopped)
    when_copy = "now" if can_clone else "newest"
    if when == "now" and not (cluster and goal == "copy"):
        when = "delete"
    if when == "delete" and goal != "keys":
        usual = {"back": when_back, "copy": when_copy}
        when = usual.get(params.get("goal", ""), "newest")
    what, where = _GOALS[goal]
    if has_newest_data and not params and request.method != "POST":
        goal, when = "", "delete"
    snapshots, _more = queries.snapshot_list(
        cluster_uuid=cluster_uuid, limit=_MAX_CHOICES
    )
    if shown:
        values["snapshot"] = shown.id
        snapshots = snapshots if shown in snapshots else (shown, *snapshots)
    # The name may be another cluster's by now.
    is_reused = not cluster and shown and queries.is_taken(name)
    return values | {
        "when": when,
        "what": what,
        "where": where,
        "goal": goal,
        "when_back": when_back,
        "when_copy": when_copy,
        "offers_new": goal == "copy",
        "offers_in_place": goal == "back",
        "offers_clone": can_clone and goal == "copy" and when == "newest",
        "prefix": params.get("prefix", ""),
        "history": shown.id if shown and is_reused else params.get("history", ""),
        "snapshots": snapshots,
        "has_cluster": bool(cluster),
        "has_no_quorum": _has_no_quorum(cluster),
        "is_managed": bool(cluster and cluster.is_managed),
    }


def _choose_goal(
    request: HttpRequest, cluster: Cluster | None, *, has_newest_data: bool
) -> str:
    params = request.GET
    if cluster is None:
        return "copy"
    for goal in (_WAYS.get(request.POST.get("way", "")), params.get("goal")):
        if goal in _GOALS:
            return goal
    if params.get("what") == "keys":
        return "keys"
    where = "same" if cluster.is_managed and not has_newest_data else "new"
    return "back" if params.get("where", where) == "same" else "copy"


def raises_revision(request: HttpRequest) -> bool:
    """Return True unless the checkbox was cleared or the URL has `keep_revision`."""
    if request.method != "POST":
        return "keep_revision" not in request.GET
    return "revision_shown" not in request.POST or "raise_revision" in request.POST


def counts_context(now: int | None, afterwards: int | None) -> dict[str, Any]:
    return {"key_counts": translate(describe_key_counts(now, afterwards))}


def cautions_context(warnings: Sequence[Problem]) -> dict[str, Any]:
    """Return the warnings that are shown above the forms."""
    return {
        "cautions": [(warning.code, translate(warning.text)) for warning in warnings],
        "before_drop": _find_offer(warnings),
    }


def _find_offer(problems: Iterable[Problem]) -> str:
    return next((p.offer for p in problems if isinstance(p, KeyDropWarning)), "")


def choices_context(
    request: HttpRequest, problems: Iterable[Problem]
) -> dict[str, Any]:
    """The context of `snapshots/_restore_warnings.html`."""
    found = tuple(problems)
    return {
        "blocks": [translate(p.text) for p in found if not p.can_accept],
        **warnings_context(request, found),
        "before_drop": _find_offer(found),
        "raises": raises_revision(request),
    }


def render_confirmation(
    request: HttpRequest, template: str, context: dict[str, Any], status: int
) -> HttpResponse:
    """Render a page; if only warnings stopped its request, say which have changed."""
    choices = context.get("in_place") or context
    if context.get("is_unaccepted") and "revision_shown" in request.POST:
        shown = request.POST.getlist("shown_warning")
        current = dict(choices.get("warnings", ()))
        context["bounce"] = {
            "added": [text for code, text in current.items() if code not in shown],
            "removed": [code for code in shown if code not in current],
        }
    return render(request, template, context, status=status)


def form_error_context(
    error: SpecError | ConflictError, *fields: str
) -> dict[str, Any]:
    """Return context that shows errors at `fields` and all others above the forms."""
    if isinstance(error, ConflictError):
        return {"conflict": error_context(error)}
    notes = {problem.field: translate(problem.text) for problem in error.problems}
    return {
        "is_unaccepted": all(problem.can_accept for problem in error.problems),
        "notes": notes,
        "others": [text for field, text in notes.items() if field not in fields],
        "warnings": [
            (problem.code, translate(problem.text))
            for problem in error.problems
            if problem.can_accept
        ],
    }

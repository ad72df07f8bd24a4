"""Pages that compare a snapshot with a running cluster and restore single keys."""

from collections.abc import Sequence
from typing import Any
from urllib.parse import urlencode
from uuid import UUID

from django.http import HttpRequest, HttpResponse, QueryDict
from django.shortcuts import redirect, render
from django.urls import reverse
from django.utils.translation import gettext_lazy as _
from django.views.decorators.cache import never_cache
from django.views.decorators.http import require_http_methods, require_safe

from clusters import queries
from clusters.actions.backups.key_comparison import compare_snapshot, diff_snapshot_key
from clusters.actions.backups.key_restore import restore_keys
from clusters.actions.policy import authorize_action
from clusters.core.backups.key_comparison import (
    DIFFERENCES,
    RESTORABLE,
    SNAPSHOT_DOWNLOADING,
    Comparison,
    ComparisonQuery,
    KeyState,
)
from clusters.core.backups.key_counts import describe_selected_keys
from clusters.core.backups.key_restore import KeySelection
from clusters.core.backups.key_validation import OTHER_CLUSTER, other_cluster_warning
from clusters.core.backups.kubernetes_keys import KubernetesKeys, kubernetes_warnings
from clusters.core.errors import ConflictError, PanelError, Problem, SpecError
from clusters.core.text import say
from clusters.models.guards.external_rules import require_permitted
from clusters.models.operation import OperationKind
from clusters.queries.backups.snapshots import get_snapshot
from clusters.queries.texts import translate
from clusters.web.parameters import choice_param, text_param
from clusters.web.responses import (
    error_context,
    error_status,
    get_actor,
    handle_panel_errors,
    requires,
)

_MAX_CHOICES = 200
_RELOAD_SECONDS = 3
_MAX_REVISION_DIGITS = 19
_LABELS = {
    KeyState.MISSING: _("Missing"),
    KeyState.CHANGED: _("Changed"),
    KeyState.ADDED: _("Added since"),
    KeyState.UNCHANGED: _("Unchanged"),
}
_LINE_CLASSES = {"+": "added", "-": "removed", "@": "hunk"}


@require_safe
@requires(compare_snapshot)
def choose_cluster(request: HttpRequest, snapshot_id: UUID) -> HttpResponse:
    """Continue with the snapshot's cluster, or ask for one if it is gone."""
    snapshot = queries.snapshot_row(snapshot_id)
    name = snapshot.cluster if snapshot.is_there else ""
    name = text_param(request.GET, "cluster") or name
    if name:
        url = reverse("restore_keys", args=[queries.cluster_row(name).name])
        return redirect(f"{url}?snapshot={snapshot.id}")
    clusters, _more = queries.cluster_list(limit=_MAX_CHOICES)
    context = {"snapshot": snapshot, "clusters": clusters}
    return render(request, "snapshots/keys/choose_cluster.html", context)


@never_cache
@require_http_methods(["GET", "HEAD", "POST"])
@handle_panel_errors
def compare(request: HttpRequest, name: str) -> HttpResponse:
    """Compare once a snapshot and a prefix are chosen, and restore keys on POST."""
    failure = None
    if request.method == "POST":
        try:
            return _restore(request, name)
        except (SpecError, ConflictError) as error:
            failure = error
    authorize_action(get_actor(request), compare_snapshot)
    context = _form_context(request, name)
    if context["snapshot"] and "prefix" in request.GET:
        try:
            context |= _comparison_context(request, name, context["snapshot"])
        except PanelError as error:
            context["error"] = error_context(error)
    if failure is not None:
        _add_failure(context, failure)
    status = error_status(failure) if failure else 200
    response = render(request, "snapshots/keys/compare.html", context, status=status)
    if context.get("error", {}).get("code") == SNAPSHOT_DOWNLOADING:
        response["Refresh"] = str(_RELOAD_SECONDS)
    return response


@never_cache
@require_safe
@handle_panel_errors
def diff(request: HttpRequest, name: str) -> HttpResponse:
    """Show how one key's value differs, with a button that restores it."""
    actor, params = get_actor(request), request.GET
    snapshot_id = params.get("snapshot", "")
    if not snapshot_id:
        authorize_action(actor, diff_snapshot_key)
        return redirect("restore_keys", name)
    found = diff_snapshot_key(actor, name, snapshot_id, params.get("key", ""))
    snapshot = queries.snapshot_row(get_snapshot(snapshot_id).pk)
    context = {
        "name": name,
        "snapshot": snapshot,
        "found": found,
        "label": _LABELS[KeyState(found.key.state)],
        "lines": [(_LINE_CLASSES.get(line[:1], ""), line) for line in found.lines],
        **_restore_context(request, name, snapshot, found.kubernetes),
    }
    return render(request, "snapshots/keys/diff.html", context)


def _restore(request: HttpRequest, name: str) -> HttpResponse:
    actor, data = get_actor(request), request.POST
    authorize_action(actor, restore_keys)
    which, without_lease = data.get("which"), "without_lease" in data
    selection = KeySelection(
        keys=tuple(data.getlist("key")), without_lease=without_lease
    )
    if which in {KeyState.MISSING, KeyState.CHANGED}:
        selection = KeySelection(
            prefix=request.GET.get("prefix", ""),
            changed=which == KeyState.CHANGED,
            without_lease=without_lease,
        )
    elif not selection.keys:
        text = say("Select at least one key.")
        raise SpecError([Problem(field="keys", code="required", text=text)])
    operation = restore_keys(
        actor,
        name,
        request.GET.get("snapshot", ""),
        selection,
        revision=_parse_revision(data),
        cluster_id=data.get("cluster_id", ""),
        accept=data.getlist("accept"),
    )
    return redirect("operation", operation_id=operation.pk)


def _add_failure(context: dict[str, Any], failure: PanelError) -> None:
    """Show the error, and a checkbox for each warning that refused the request."""
    context["error"] = error_context(failure)
    if isinstance(failure, SpecError):
        refused = _describe_warnings(failure.problems)
        context["warnings"] = refused | context.get("warnings", {})
        if len(refused) == len(failure.problems):
            context["error"] |= {"what": _("Accept the warnings below to restore.")}


def _form_context(request: HttpRequest, name: str) -> dict[str, Any]:
    cluster = queries.cluster_uuid(name)
    choices, _more = queries.snapshot_list(cluster_uuid=cluster, limit=_MAX_CHOICES)
    snapshot = None
    if chosen := request.GET.get("snapshot"):
        snapshot = queries.snapshot_row(get_snapshot(chosen).pk)
        if all(each.id != snapshot.id for each in choices):
            choices = (snapshot, *choices)
    # After a delete, `before` is the last revision that has the deleted keys.
    before = _parse_revision(request.GET, "before")
    earlier = (each for each in choices if each.revision <= before)
    return {
        "name": name,
        "choices": choices,
        "selected": snapshot or next(earlier, None),
        "snapshot": snapshot,
        "prefix": request.GET.get("prefix", ""),
    }


def _comparison_context(
    request: HttpRequest, name: str, snapshot: queries.SnapshotRow
) -> dict[str, Any]:
    params = request.GET
    state = choice_param(params, "state", KeyState)
    query = ComparisonQuery(
        prefix=params.get("prefix", ""),
        states=(state,) if state else DIFFERENCES,
        after=params.get("after", ""),
        revision=_parse_revision(params),
    )
    found = compare_snapshot(get_actor(request), name, snapshot.id, query)
    return {
        "found": found,
        "key_counts": _describe_counts(query.prefix, found),
        "state": state,
        "rows": [(key, _LABELS[KeyState(key.state)]) for key in found.keys],
        "filters": _build_filters(found),
        "has_restorable": any(key.state in RESTORABLE for key in found.keys),
        "has_expired": any(key.lease_expired for key in found.keys)
        or bool(found.counts and found.counts.lease_expired),
        **_restore_context(request, name, snapshot, found.kubernetes),
    }


def _describe_counts(prefix: str, found: Comparison) -> str:
    """Describe the restore of the missing keys. Only the first page has the counts."""
    if not (counts := found.counts):
        return ""
    returning = counts.count_restorable(changed=False, without_lease=False)
    return translate(
        describe_selected_keys(prefix, counts.live, counts.live + returning)
    )


def _build_filters(found: Comparison) -> list[tuple[str, object, str]]:
    """Return each state with its label and, on the first page, its count."""
    return [
        (
            state.value,
            label,
            f"{getattr(found.counts, state):,}" if found.counts else "",
        )
        for state, label in _LABELS.items()
    ]


def _restore_context(
    request: HttpRequest,
    name: str,
    snapshot: queries.SnapshotRow,
    kubernetes: Sequence[KubernetesKeys],
) -> dict[str, Any]:
    """Show the warnings of the widest restore; the button decides which apply."""
    params = {"snapshot": snapshot.id, "prefix": request.GET.get("prefix", "")}
    widest = KeySelection(changed=True, without_lease=True)
    warnings = list(kubernetes_warnings(kubernetes, widest))
    if snapshot.cluster_uuid != queries.cluster_uuid(name):
        warnings.insert(0, other_cluster_warning(name))
    context: dict[str, Any] = {
        "params": urlencode(params),
        "warnings": _describe_warnings(warnings),
        "has_endpoints": any(g.is_endpoint and g.lease_expired for g in kubernetes),
        "accepted": request.POST.getlist("accept"),
        "chosen": request.POST.getlist("key"),
    }
    try:
        require_permitted(name, OperationKind.RESTORE_KEYS)
    except ConflictError as error:
        context["refusal"] = error_context(error)
    return context


def _describe_warnings(problems: Sequence[Problem]) -> dict[str, tuple[str, bool]]:
    """Return the text of each warning by code, and whether every restore needs it."""
    return {
        each.code: (translate(each.text), each.code == OTHER_CLUSTER)
        for each in problems
        if each.can_accept
    }


def _parse_revision(values: QueryDict, name: str = "revision") -> int:
    text = values.get(name, "")
    is_valid = text.isascii() and text.isdigit() and len(text) <= _MAX_REVISION_DIGITS
    return int(text) if is_valid else 0

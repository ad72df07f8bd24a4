"""Confirm and delete a key, selected keys, or all keys with a prefix."""

from typing import Any

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils.translation import gettext, ngettext
from django.views.decorators.debug import sensitive_variables
from django.views.decorators.http import require_http_methods

from clusters import queries
from clusters.actions.keyspace import writes
from clusters.actions.keyspace.listing import count_prefix
from clusters.actions.keyspace.values import read_value
from clusters.core.errors import ConflictError, SpecError
from clusters.core.keyspace.encoding import common_prefix, key_to_text
from clusters.core.keyspace.errors import PREFIX_CHANGED
from clusters.core.keyspace.formats import short_preview
from clusters.core.keyspace.limits import MAX_DELETED_KEYS
from clusters.core.keyspace.parameters import parse_selection
from clusters.core.keyspace.results import WriteResult
from clusters.queries.backups.snapshots import SnapshotRow
from clusters.web.keyspace.errors import handle_key_errors
from clusters.web.keyspace.forms import authorize_writes, render_form
from clusters.web.keyspace.links import key_url, parent_prefix, prefix_url
from clusters.web.keyspace.parameters import number_param
from clusters.web.refusals import accepted_codes
from clusters.web.responses import get_actor


@sensitive_variables()
@require_http_methods(["GET", "HEAD", "POST"])
@handle_key_errors
def delete_key(request: HttpRequest, name: str) -> HttpResponse:
    """Delete the version that the page showed, or else show the current one."""
    authorize_writes(request, name)
    actor, conflict = get_actor(request), None
    key = request.GET.get("key", "")
    if request.method == "POST":
        expected = number_param(request.POST, "mod_revision")
        try:
            done = writes.delete_key(actor, name, key, mod_revision=expected)
        except ConflictError as error:
            conflict = error
        else:
            messages.success(request, gettext("The key is deleted."))
            return _redirect_to_parent(name, key, done)
    if not key:
        return redirect(prefix_url(name))
    stored = read_value(actor, name, key)
    context = {
        "key": stored.key,
        "stored": stored,
        "preview": short_preview(stored.value),
        "snapshot": _latest_snapshot(name),
        "back": key_url(name, key),
    }
    return render_form(request, name, "keys/delete.html", context, conflict)


@require_http_methods(["GET", "HEAD", "POST"])
@handle_key_errors
def delete_prefix(request: HttpRequest, name: str) -> HttpResponse:
    """Delete the keys that the page counted, or else count them again."""
    authorize_writes(request, name)
    actor, conflict = get_actor(request), None
    prefix = request.GET.get("prefix", "")
    if request.method == "POST":
        count = number_param(request.POST, "count")
        revision, accept = (
            number_param(request.POST, "revision"),
            accepted_codes(request),
        )
        try:
            done = writes.delete_prefix(
                actor, name, prefix, count=count, revision=revision, accept=accept
            )
        except ConflictError as error:
            conflict = error
        else:
            _report_deleted(request, done)
            return _redirect_to_parent(name, prefix, done)
    if not prefix:  # deleting all keys is not offered here
        return redirect(prefix_url(name))
    found = count_prefix(actor, name, prefix)
    context = {
        "prefix": found.prefix,
        "found": found,
        "more": found.count - len(found.keys),
        "max_count": MAX_DELETED_KEYS,
        "has_changed": conflict and conflict.code == PREFIX_CHANGED,
        "snapshot": _latest_snapshot(name),
        "back": prefix_url(name, prefix),
    }
    return render_form(request, name, "keys/delete_prefix.html", context, conflict)


@require_http_methods(["GET", "HEAD", "POST"])
@handle_key_errors
def delete_selected(request: HttpRequest, name: str) -> HttpResponse:
    """Confirm and delete the versions that a list showed, each as `REVISION:KEY`."""
    authorize_writes(request, name)
    prefix = request.GET.get("prefix", "")
    if request.method != "POST":
        return redirect(prefix_url(name, prefix))
    selected = (each.partition(":") for each in request.POST.getlist("selected"))
    keys = {key: number_param({"keys": number}, "keys") for number, _, key in selected}
    context: dict[str, Any] = {"back": prefix_url(name, prefix)}
    try:
        shared = key_to_text(common_prefix(parse_selection(keys)))
        if "confirm" in request.POST:
            done = writes.delete_selected(get_actor(request), name, keys)
            _report_deleted(request, done)
            before = done.revision - 1
            url = prefix_url(name, prefix, deleted=shared, before=before, selected=1)
            return redirect(url)
    except (ConflictError, SpecError) as error:
        return render_form(request, name, "keys/delete_selected.html", context, error)
    context |= {"selected": list(keys.items()), "snapshot": _latest_snapshot(name)}
    return render_form(request, name, "keys/delete_selected.html", context)


def _report_deleted(request: HttpRequest, done: WriteResult) -> None:
    text = ngettext("{count} key is deleted.", "{count} keys are deleted.", done.count)
    messages.success(request, text.replace("{count}", f"{done.count:,}"))


def _redirect_to_parent(name: str, deleted: str, done: WriteResult) -> HttpResponse:
    """`before` is the last revision that has the deleted keys."""
    parent, before = parent_prefix(deleted), done.count and done.revision - 1
    return redirect(prefix_url(name, parent, deleted=deleted, before=before))


def _latest_snapshot(name: str) -> SnapshotRow | None:
    rows, _more = queries.snapshot_list(
        cluster_uuid=queries.cluster_uuid(name), limit=1, with_point_in_time=False
    )
    return rows[0] if rows else None

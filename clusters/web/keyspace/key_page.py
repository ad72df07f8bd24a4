"""A key's page with its value, metadata and revisions, and the value's download."""

import json
import re
from typing import Any
from urllib.parse import unquote

from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.utils.dateparse import parse_datetime
from django.utils.http import content_disposition_header
from django.utils.translation import gettext_lazy as _
from django.views.decorators.debug import sensitive_variables
from django.views.decorators.http import require_safe

from clusters.actions import Actor
from clusters.actions.keyspace.values import find_deletion, read_history, read_value
from clusters.actions.submission import AccessLevel, authorize
from clusters.core.errors import NotFoundError, PanelError
from clusters.core.keyspace.diff import diff_values
from clusters.core.keyspace.formats import (
    FormattedValue,
    ValueFormat,
    as_text,
    format_value,
    short_preview,
)
from clusters.core.keyspace.matching import find_spans
from clusters.core.keyspace.parameters import check_query_encoding
from clusters.core.keyspace.results import KeyValue
from clusters.queries.key_access import key_writes_view
from clusters.web.keyspace.errors import handle_key_errors
from clusters.web.keyspace.highlighting import highlight
from clusters.web.keyspace.links import breadcrumbs, prefix_url
from clusters.web.keyspace.parameters import number_param
from clusters.web.responses import error_context, get_actor
from clusters.web.tags import format_duration

_FORMAT_TITLES = {
    ValueFormat.TEXT: _("Text"),
    ValueFormat.JSON: "JSON",
    ValueFormat.YAML: "YAML",
    ValueFormat.HEX: _("Hex"),
}
_UNSAFE_IN_FILE_NAME = re.compile(r"[^\w.-]+")
_MAX_FILE_NAME_LENGTH = 60


def authorize_values(request: HttpRequest, name: str) -> None:
    authorize(get_actor(request), AccessLevel.READ_VALUES, cluster=name)


@sensitive_variables()
def content(request: HttpRequest, name: str) -> dict[str, Any]:
    """Show the key at `revision`, or its changes since the revision `compare`."""
    actor, key = get_actor(request), request.GET.get("key", "")
    if not key:
        return {"failure": {"what": _("Choose a key under Browse.")}}
    revision = number_param(request.GET, "revision")
    compare = number_param(request.GET, "compare")
    try:
        stored, deletion = read_value(actor, name, key, revision=revision), None
    except NotFoundError:
        if revision or not (deletion := find_deletion(actor, name, key)):
            raise
        stored = read_value(
            actor, name, key, revision=(revision := deletion.revision - 1)
        )
    current = read_if_exists(actor, name, key) if revision else stored
    value = format_value(stored.value, request.GET.get("format", ""))
    diff = None
    if compare:
        old = read_value(actor, name, key, revision=compare)
        diff = diff_values(old, stored, value.format)
    # A key that was deleted since has no current revision that leads to this one.
    is_same_key = current and current.create_revision == stored.create_revision
    start = number_param(request.GET, "cursor") or (0 if is_same_key else revision)
    ttl = stored.lease_ttl
    return {
        "stored": stored,
        "current": current,
        "deletion": None if current else deletion,
        "is_earlier": current is None or current.mod_revision != stored.mod_revision,
        **_value_context(stored, value),
        "diff": diff,
        "formats": [
            item for item in _FORMAT_TITLES.items() if item[0] in value.formats
        ],
        "shown_format": diff.format if diff else value.format,
        "time_left": "" if ttl is None else format_duration(ttl),
        **_history(actor, name, key, start),
    }


@sensitive_variables()
def _value_context(
    stored: KeyValue, value: FormattedValue, wanted: str = ""
) -> dict[str, Any]:
    text = as_text(stored.value)
    return {
        "value": value,
        "value_html": highlight(value.text, wanted, value.format),
        # As JSON, because the HTML parser would change line endings.
        "value_to_copy": text and json.dumps(text, ensure_ascii=False),
    }


def read_if_exists(actor: Actor, name: str, key: str) -> KeyValue | None:
    try:
        return read_value(actor, name, key)
    except NotFoundError as error:
        if error.code != "no_such_key":
            raise
        return None


@sensitive_variables()
def _history(actor: Actor, name: str, key: str, start: int) -> dict[str, Any]:
    try:
        history = read_history(actor, name, key, revision=start)
    except PanelError as error:
        return {"history_failure": error_context(error)}
    earlier = [each.revision for each in history.versions[1:]] + [history.next_revision]
    versions = [
        {
            "revision": version.revision,
            "mod_revision": version.mod_revision,
            "size": version.size,
            "after": parse_datetime(version.written_after or ""),
            "before": parse_datetime(version.written_before or ""),
            "preview": short_preview(version.value),
            "previous": previous,
        }
        for version, previous in zip(history.versions, earlier, strict=False)
    ]
    return {"history": history, "versions": versions, "history_cursor": start}


@sensitive_variables()
@require_safe
@handle_key_errors
def download(request: HttpRequest, name: str) -> HttpResponse:
    """Send the exact bytes of a value, as a file that no browser renders."""
    authorize_values(request, name)
    if not (key := request.GET.get("key", "")):
        return redirect(prefix_url(name))
    revision = number_param(request.GET, "revision")
    stored = read_value(get_actor(request), name, key, revision=revision)
    last = _UNSAFE_IN_FILE_NAME.sub("_", breadcrumbs(stored.key)[-1].name).strip("._")
    file_name = last[-_MAX_FILE_NAME_LENGTH:] or "value"
    disposition = content_disposition_header(as_attachment=True, filename=file_name)
    return HttpResponse(
        stored.value,
        content_type="application/octet-stream",
        headers={"Content-Disposition": disposition},
    )


@sensitive_variables()
@require_safe
@handle_key_errors
def pane(request: HttpRequest, name: str) -> HttpResponse:
    """Return the fragment that shows a current value beside a list.

    The text to highlight is in a header, which keeps it out of access logs.
    """
    authorize_values(request, name)
    if not (key := request.GET.get("key", "")):
        return redirect(prefix_url(name))
    check_query_encoding(request.META.get("QUERY_STRING", ""))
    stored = read_value(get_actor(request), name, key)
    wanted = unquote(request.headers.get("X-Search-Text", ""))
    value = format_value(stored.value)
    is_shown = any(find_spans(value.text.encode(), wanted.encode()))
    if not is_shown and any(find_spans(stored.value, wanted.encode())):
        value = format_value(stored.value, ValueFormat.TEXT)  # indenting split it
    context = {
        "name": name,
        "stored": stored,
        **_value_context(stored, value, wanted),
        "can_write": key_writes_view(name).allowed,
    }
    return render(request, "keys/_pane.html", context)

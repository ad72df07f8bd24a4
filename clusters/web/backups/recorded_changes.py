"""The timeline of a cluster's change log, and the page that lists its changes."""

from functools import partial
from typing import Any

from django.http import HttpRequest, HttpResponse
from django.shortcuts import render
from django.utils import timezone
from django.utils.translation import gettext as _
from django.views.decorators.cache import never_cache
from django.views.decorators.http import require_safe

from clusters import queries
from clusters.actions.backups.deleted_keys import list_past_deletes
from clusters.actions.backups.downloads import after_downloads
from clusters.actions.key_requests import find_authorized
from clusters.actions.submission import AccessLevel
from clusters.core.backups.change_log import GapReason
from clusters.core.clock import format_time
from clusters.core.errors import ConflictError, SpecError
from clusters.core.keyspace.parameters import parse_prefix
from clusters.queries.backups.mass_deletes import refine_mass_delete
from clusters.queries.backups.recorded_changes import ChangeFilter, list_changes
from clusters.queries.backups.restore_window import (
    MASS_DELETES,
    Bar,
    MassDelete,
    change_timeline,
    find_mass_deletes,
    restore_window,
    to_datetime,
)
from clusters.queries.past_times import parse_past_time
from clusters.web.backups.restore import form_error_context
from clusters.web.responses import error_status, get_actor, handle_panel_errors

# In the units of the chart's viewBox, for each of puts and deletes.
_HEIGHT = 40
_TICKS, _RECENT_SECONDS = 5, 3600
_MIN_SECONDS, _MAX_SECONDS = 300, 31 * 86_400


def timeline_context(name: str, since: float = 0, until: float = 0) -> dict[str, Any]:
    """Show the whole window by default. Puts and deletes each have their own scale."""
    window, now = restore_window(name), timezone.now().timestamp()
    if not window.ranges:
        return {"window": window}
    until = min(max(until or now, since + _MIN_SECONDS / 2, _MAX_SECONDS), now)
    since = min(
        since or min(one.start for one in window.ranges).timestamp(),
        until - _MIN_SECONDS,
    )
    since = max(since, until - _MAX_SECONDS)
    cluster = queries.cluster_uuid(name)
    bars = change_timeline(cluster, since, until)
    puts = max((1, *(bar.puts for bar in bars)))
    deletes = max((MASS_DELETES, *(bar.deletes for bar in bars)))
    restores = [gap for gap in window.gaps if gap.reason == GapReason.RESTORED]
    lost = (gap for gap in window.gaps if gap not in restores)
    gaps = [(gap.start.timestamp(), gap.end.timestamp()) for gap in lost]
    columns = [
        {
            "bar": bar,
            "up": -(-bar.puts * _HEIGHT // puts),
            "down": -(-bar.deletes * _HEIGHT // deletes),
            "has_gap": any(
                start < bar.until and bar.since < end for start, end in gaps
            ),
        }
        for bar in bars
    ]
    start, width = bars[0].since, bars[0].until - bars[0].since
    places = (((gap.end.timestamp() - start) / width, gap.end) for gap in restores)
    label = _("Restored at {when} UTC")
    return {
        "window": window,
        "columns": columns,
        "is_incomplete": any(bar.is_incomplete for bar in bars),
        "ticks": [
            to_datetime(start + width * len(bars) * n / (_TICKS - 1))
            for n in range(_TICKS)
        ],
        "markers": [
            (round(x, 2), label.replace("{when}", format_time(at.timestamp())))
            for x, at in places
            if 0 <= x <= len(bars)
        ],
        "mass_deletes": _largest_deletes(cluster, bars),
    }


def recent_mass_deletes(cluster_uuid: str) -> list[MassDelete]:
    """Return the largest mass delete of the last hour; undone ones come last."""
    now = timezone.now().timestamp()
    bars = change_timeline(cluster_uuid, now - _RECENT_SECONDS, now)
    found = _largest_deletes(cluster_uuid, bars)
    return sorted(found, key=lambda one: one.is_undone)[:1]


def _largest_deletes(cluster_uuid: str, bars: list[Bar]) -> list[MassDelete]:
    largest = find_mass_deletes(bars)[:3]
    return [refine_mass_delete(cluster_uuid, one) for one in largest]


@never_cache
@require_safe
@handle_panel_errors
def changes(request: HttpRequest, name: str) -> HttpResponse:
    """List the changes by `prefix`, `since`, `until` and `deletes`, without values."""
    cluster = find_authorized(get_actor(request), name, AccessLevel.VIEW)
    data = request.GET
    context: dict[str, Any] = {"name": name}
    status = 200
    try:
        since, until = (_parse_time(request, field) for field in ("since", "until"))
        if until:
            since, until = min(since, until), max(since, until)
        context |= timeline_context(name, since, until)
        wanted = ChangeFilter(
            prefix=parse_prefix(data.get("prefix", "")),
            only_deletes="deletes" in data,
            since=since,
            until=until or float("inf"),
            cursor=data.get("cursor", ""),
        )
        read = partial(list_changes, str(cluster.pk), wanted)
        context["changes"], context["next"] = after_downloads(read)
        if not context["window"].ranges:
            actor, prefix = get_actor(request), data.get("prefix", "")
            context["past"] = list_past_deletes(
                actor, name, prefix, (wanted.since, wanted.until)
            )
    except (SpecError, ConflictError) as error:
        context |= form_error_context(error, "since", "until")
        status = error_status(error)
    return render(request, "snapshots/changes.html", context, status=status)


def _parse_time(request: HttpRequest, field: str) -> float:
    if not (text := request.GET.get(field, "").strip()):
        return 0
    zone, is_end = request.GET.get("zone", "UTC"), field == "until"
    return parse_past_time(
        field, text, timezone.now(), zone, allows_future=is_end
    ).timestamp()

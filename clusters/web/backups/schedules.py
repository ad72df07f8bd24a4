"""The page for a cluster's snapshot schedule and retention."""

import hashlib
from typing import Any

from django.contrib import messages
from django.http import HttpRequest, HttpResponse, QueryDict
from django.shortcuts import redirect, render
from django.utils.translation import gettext as _
from django.views.decorators.http import require_http_methods

from clusters import actions, queries
from clusters.core.errors import Problem, SpecError
from clusters.core.quantities import HOUR, SECOND, parse_duration, parse_integer
from clusters.form_edits import Edit, Stored, StoredFlag
from clusters.queries.backups.schedules import describe_uploads
from clusters.queries.texts import translate
from clusters.web.refusals import flash_advisory
from clusters.web.responses import (
    CONFLICT,
    error_status,
    get_actor,
    requires,
)

_HOURS = (1, 2, 3, 6, 12, 24)
_INVALID = -1
_RETENTION_FIELDS = ("hourly", "daily", "weekly")


@require_http_methods(["GET", "HEAD", "POST"])
@requires(actions.change_schedule)
def schedule(request: HttpRequest, name: str) -> HttpResponse:
    """Show or save the schedule, first listing any snapshots it would delete."""
    stored = queries.snapshot_schedule(name)
    edit = Edit(request.POST, _describe_fields(stored))
    if request.method != "POST":
        first = stored if stored.hours else queries.preview_schedule(name, {})
        return _render_form(request, name, edit, first)
    changes = _changes(edit.data)
    found = queries.preview_schedule(name, changes)
    if edit.conflicts:
        return _render_form(request, name, edit, found, status=CONFLICT)
    # If the form was edited again, the user has not seen what would now be deleted.
    is_confirmed = request.POST.get("seen") == _deletion_digest(found)
    accept = [one.code for one in found.problems if is_confirmed]
    try:
        actions.change_schedule(get_actor(request), name, changes, accept=accept)
    except SpecError as error:
        return _render_form(request, name, edit, found, status=error_status(error))
    message = _("Saved the snapshot schedule of {name}.").replace("{name}", name)
    uploads = describe_uploads(found) if found.continuous else ""
    messages.success(request, f"{message} {uploads}".rstrip())
    flash_advisory(request, found.problems)
    return redirect("cluster_backups", name=name)


def _describe_fields(stored: queries.ScheduleView) -> dict[str, Stored]:
    return {
        "hours": Stored(
            _("Hours between snapshots"),
            stored.hours,
            words={"": _("manually")},
            is_strict=stored.hours is None,  # the other fields are then not saved
        ),
        "hourly": Stored(_("Hourly snapshots to keep"), stored.hourly),
        "daily": Stored(_("Daily snapshots to keep"), stored.daily),
        "weekly": Stored(_("Weekly snapshots to keep"), stored.weekly),
        "continuous": StoredFlag(_("Continuous backup"), stored.continuous),
        "window_hours": Stored(_("Hours of changes to keep"), stored.window_hours),
        "upload_seconds": Stored(_("Seconds between uploads"), stored.upload_seconds),
    }


def _changes(data: QueryDict) -> dict[str, int | None]:
    """Parse the form. Empty hours mean never; invalid numbers become out of range."""
    hours = data.get("hours", "")
    changes: dict[str, int | None] = {"hours": None}
    if (count := parse_duration(hours or "0", HOUR)) != 0:
        changes["hours"] = count or _INVALID
    for name in data.keys() & _RETENTION_FIELDS:
        count = parse_integer(data.get(name, ""))
        changes[name] = _INVALID if count is None else count
    if "window_hours" in data:
        changes["continuous"] = "continuous" in data
        changes["window_hours"] = (
            parse_duration(data.get("window_hours", ""), HOUR) or _INVALID
        )
    if "upload_seconds" in data:
        changes["upload_seconds"] = (
            parse_duration(data.get("upload_seconds", ""), SECOND) or _INVALID
        )
    return changes


def _deletion_digest(found: queries.ScheduleView) -> str:
    """Return a hash of the snapshots that would be deleted, and of what is reduced."""
    ids = [row.id for row in found.going]
    # The text of window_shortened changes with the time.
    ids += [
        f"{one.code} {one.field} {getattr(found, one.field)}"
        for one in _other_warnings(found)
    ]
    return hashlib.sha256(",".join(ids).encode()).hexdigest()[:16] if ids else ""


def _other_warnings(found: queries.ScheduleView) -> list[Problem]:
    """Leave out the warning for which the form lists the snapshots."""
    return [p for p in found.problems if p.can_accept and p.code != "snapshots_go"]


def _render_form(
    request: HttpRequest,
    name: str,
    edit: Edit,
    found: queries.ScheduleView,
    status: int = 200,
) -> HttpResponse:
    errors = {
        problem.field: translate(problem.text)
        for problem in found.problems
        if not problem.can_accept
    }
    labels = {"hourly": _("hours"), "daily": _("days"), "weekly": _("weeks")}
    context: dict[str, Any] = {
        "name": name,
        "edit": edit,
        "schedule": found,
        "hours": sorted({*_HOURS, found.hours or _HOURS[0]}),
        "kept": [
            (n, labels[n], edit.data.get(n, getattr(found, n)), errors.get(n))
            for n in _RETENTION_FIELDS
        ],
        "seen": _deletion_digest(found),
        "warnings": [translate(one.text) for one in _other_warnings(found)],
        "errors": errors,
        "window": edit.data.get("window_hours", found.window_hours),
        "upload": edit.data.get("upload_seconds", found.upload_seconds),
        "uploads": "" if errors else describe_uploads(found),
    }
    return render(request, "snapshots/schedule.html", context, status=status)

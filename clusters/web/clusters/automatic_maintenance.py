"""The forms for maintenance windows and automatic defragmentation."""

from typing import Any

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.urls import URLPattern, path, reverse
from django.utils.dates import WEEKDAYS
from django.utils.translation import gettext as _
from django.views.decorators.http import require_http_methods

from clusters.actions import automatic_maintenance as maintenance
from clusters.core.errors import SpecError
from clusters.core.maintenance import DAYS
from clusters.core.quantities import format_size
from clusters.form_edits import Edit, Stored, StoredChoices, StoredFlag
from clusters.queries import cluster_row
from clusters.queries import maintenance as queries
from clusters.queries.texts import translate
from clusters.web.parameters import text_param
from clusters.web.responses import get_actor, refusal_status, requires


@require_http_methods(["GET", "HEAD", "POST"])
@requires(maintenance.set_window)
def window(request: HttpRequest, name: str = "") -> HttpResponse:
    """Edit a cluster's window, or without a name the default."""
    found = queries.maintenance_window(name)
    is_own = found is not None and found.is_default != bool(name)
    form = found or maintenance.WindowRequest(days=DAYS, start="", end="")
    edit = Edit(request.POST, _describe_window(form, is_own=is_own))
    context: dict[str, Any] = {
        "form": form,
        "edit": edit,
        "uses_browser_zone": found is None and request.method != "POST",
        "warning": found and found.warning,
        "can_remove": is_own,
        "days": list(zip(DAYS, WEEKDAYS.values(), strict=True)),
    }
    if request.method != "POST":
        return _render(request, "window", name, context)
    data = edit.data
    texts = {field: text_param(data, field) for field in ("start", "end", "time_zone")}
    context["form"] = sent = maintenance.WindowRequest(
        days=data.getlist("days") or ["none"], **texts
    )
    wanted = None if "remove" in data else sent
    if wanted and edit.conflicts:
        return _render(request, "window", name, context)
    try:
        if name:
            maintenance.set_window(get_actor(request), name, wanted)
        else:
            maintenance.set_default_window(get_actor(request), wanted)
    except SpecError as error:
        return _render(request, "window", name, context, error)
    saved, removed = _("Maintenance window saved."), _("Maintenance window removed.")
    messages.success(request, saved if wanted else removed)
    return redirect(_get_back_url(name))


def _describe_window(
    window: queries.WindowView | maintenance.WindowRequest, *, is_own: bool
) -> dict[str, Stored]:
    """Make the fields strict if saving adds a window: someone may have removed it."""
    texts = {"start": _("Opens at"), "end": _("Closes at"), "time_zone": _("Time zone")}
    days = StoredChoices(
        _("Days on which it opens"),
        window.days,
        words=dict(zip(DAYS, WEEKDAYS.values(), strict=True)),
        is_strict=not is_own,
    )
    return {"days": days} | {
        field: Stored(label, getattr(window, field), is_strict=not is_own)
        for field, label in texts.items()
    }


@require_http_methods(["GET", "HEAD", "POST"])
@requires(maintenance.set_auto_defragmentation)
def auto_defragment(request: HttpRequest, name: str) -> HttpResponse:
    found = queries.auto_defragmentation(name)
    size = format_size(found.min_bytes)
    stored = {
        "enabled": StoredFlag(
            _("Automatic defragmentation"), found.enabled, is_strict=True
        ),
        "percent": Stored(_("Unused share of the database, in percent"), found.percent),
        "min_size": Stored(_("Smallest database to defragment"), size),
    }
    edit = Edit(request.POST, stored)
    context: dict[str, Any] = {
        "form": {"percent": found.percent, "min_size": size},
        "edit": edit,
        "enabled": found.enabled,
        "has_one_member": cluster_row(name).size == 1,
    }
    if request.method != "POST":
        return _render(request, "defragment", name, context)
    context["form"] = data = edit.data
    enabled = "off" not in data
    if enabled and edit.conflicts:
        return _render(request, "defragment", name, context)
    try:
        maintenance.set_auto_defragmentation(
            get_actor(request),
            name,
            enabled=enabled,
            percent=text_param(data, "percent") or None,
            min_size=text_param(data, "min_size"),
            accept=data.getlist("accept"),
        )
    except SpecError as error:
        return _render(request, "defragment", name, context, error)
    on, off = (
        _("Automatic defragmentation is on."),
        _("Automatic defragmentation is off."),
    )
    messages.success(request, on if enabled else off)
    return redirect(_get_back_url(name))


def _get_back_url(name: str) -> str:
    return (
        f"{reverse('cluster_settings', args=[name])}#maintenance-times"
        if name
        else reverse("rollouts")
    )


def _render(
    request: HttpRequest,
    page: str,
    name: str,
    context: dict[str, Any],
    error: SpecError | None = None,
) -> HttpResponse:
    notes = (
        {each.field: translate(each.text) for each in error.problems} if error else {}
    )
    context = {"name": name, "back": _get_back_url(name), "notes": notes, **context}
    status = refusal_status(context["edit"]) if request.method == "POST" else 200
    return render(request, f"maintenance/{page}.html", context, status=status)


def routes() -> list[URLPattern]:
    return [
        path("maintenance-window/", window, name="default_window"),
        path("clusters/<slug:name>/maintenance-window/", window, name="cluster_window"),
        path(
            "clusters/<slug:name>/auto-defragment/",
            auto_defragment,
            name="auto_defragment",
        ),
    ]

"""The forms for maintenance windows and automatic defragmentation."""

from typing import Any

from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.urls import URLPattern, path, reverse
from django.utils.dates import WEEKDAYS
from django.views.decorators.http import require_http_methods

from clusters.actions import automatic_maintenance as maintenance
from clusters.core.errors import SpecError
from clusters.core.maintenance import DAYS
from clusters.core.quantities import format_size
from clusters.queries import cluster_row
from clusters.queries import maintenance as queries
from clusters.queries.texts import translate
from clusters.web.parameters import text_param
from clusters.web.responses import INVALID, get_actor, requires


@require_http_methods(["GET", "HEAD", "POST"])
@requires(maintenance.set_window)
def window(request: HttpRequest, name: str = "") -> HttpResponse:
    """Edit a cluster's window, or without a name the default."""
    found, data = queries.maintenance_window(name), request.POST
    context: dict[str, Any] = {
        "form": found or {"days": DAYS, "time_zone": "UTC"},
        "uses_browser_zone": found is None and request.method != "POST",
        "warning": found and found.warning,
        "can_remove": found is not None and found.is_default != bool(name),
        "days": list(zip(DAYS, WEEKDAYS.values(), strict=True)),
    }
    if request.method != "POST":
        return _render(request, "window", name, context)
    texts = {field: text_param(data, field) for field in ("start", "end", "time_zone")}
    form = maintenance.WindowRequest(days=data.getlist("days") or ["none"], **texts)
    wanted = None if "remove" in data else form
    try:
        if name:
            maintenance.set_window(get_actor(request), name, wanted)
        else:
            maintenance.set_default_window(get_actor(request), wanted)
    except SpecError as error:
        return _render(request, "window", name, context | {"form": form}, error)
    return redirect(_get_back_url(name))


@require_http_methods(["GET", "HEAD", "POST"])
@requires(maintenance.set_auto_defragmentation)
def auto_defragment(request: HttpRequest, name: str) -> HttpResponse:
    found, data = queries.auto_defragmentation(name), request.POST
    form = {"percent": found.percent, "min_size": format_size(found.min_bytes)}
    context = {
        "form": form,
        "enabled": found.enabled,
        "has_one_member": cluster_row(name).size == 1,
    }
    if request.method != "POST":
        return _render(request, "defragment", name, context)
    try:
        maintenance.set_auto_defragmentation(
            get_actor(request),
            name,
            enabled="off" not in data,
            percent=text_param(data, "percent") or None,
            min_size=text_param(data, "min_size"),
            accept=data.getlist("accept"),
        )
    except SpecError as error:
        return _render(request, "defragment", name, context | {"form": data}, error)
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
    return render(
        request, f"maintenance/{page}.html", context, status=INVALID if error else 200
    )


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

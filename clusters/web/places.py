"""Places that keep copies of snapshots: the list, a new one, its key and its end."""

from http import HTTPStatus
from uuid import UUID

from django.contrib import messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect, render
from django.utils.translation import gettext as _
from django.views.decorators.http import (
    require_http_methods,
    require_POST,
    require_safe,
)

from clusters import actions, queries
from clusters.actions.asking import authorise
from clusters.core.errors import SpecError
from clusters.web.answers import asker, is_part, page, status_of, told
from clusters.web.place_forms import FOLDER, KeyForm, PlaceForm


@require_safe
@page
def place_list(request: HttpRequest) -> HttpResponse:
    """Those that cannot be used come first, with the cause."""
    template = (
        "destinations/_rows.html" if is_part(request) else "destinations/list.html"
    )
    places = sorted(queries.place_list(), key=lambda place: place.usable is not False)
    return render(request, template, {"places": places})


@require_http_methods(["GET", "HEAD", "POST"])
@page
def add(request: HttpRequest) -> HttpResponse:
    """The form of a new one."""
    authorise(asker(request))
    if request.method != "POST":
        form = PlaceForm({"kind": FOLDER, "encrypt": "yes"})
        form.errors.clear()
        return render(request, "destinations/form.html", {"form": form})
    form = PlaceForm(request.POST)
    if not form.is_valid():
        status: int = HTTPStatus.UNPROCESSABLE_ENTITY
        return render(request, "destinations/form.html", {"form": form}, status=status)
    try:
        place = actions.add_place(asker(request), form.to_request())
    except SpecError as error:
        form.add_problems(error.problems)
        status = status_of(error)
        return render(request, "destinations/form.html", {"form": form}, status=status)
    said = _("Added {name}. Checking the destination now.").replace(
        "{name}", place.name
    )
    messages.success(request, said)
    return redirect("places")


@require_http_methods(["GET", "HEAD", "POST"])
@page
def change_key(request: HttpRequest, name: str) -> HttpResponse:
    """Another key for a bucket, when the old one ends."""
    authorise(asker(request))
    context = {"place": queries.place_row(name)}
    if request.method != "POST":
        return render(request, "destinations/key.html", {**context, "form": KeyForm()})
    form = KeyForm(request.POST)
    form.is_valid()
    key = {n: form.cleaned_data.get(n, "") for n in ("access_key", "secret_key")}
    try:
        actions.change_key(asker(request), name, **key)
    except SpecError as error:
        form.add_problems(error.problems)
        status = status_of(error)
        return render(
            request, "destinations/key.html", {**context, "form": form}, status=status
        )
    messages.success(request, _("Access key saved. Checking the destination now."))
    return redirect("places")


@require_http_methods(["GET", "HEAD", "POST"])
@page
def remove(request: HttpRequest, name: str) -> HttpResponse:
    """Say what stays, and let it be confirmed by typing the name."""
    authorise(asker(request))
    context: dict[str, object] = {"place": queries.place_row(name)}
    if request.method != "POST":
        return render(request, "destinations/remove.html", context)
    try:
        actions.remove_place(
            asker(request), name, confirm=request.POST.get("confirm", "").strip()
        )
    except SpecError as error:
        context["wrong"] = told(error)["what"]
        return render(
            request, "destinations/remove.html", context, status=status_of(error)
        )
    said = _("Removed {name} from the panel.").replace("{name}", name)
    messages.success(request, said)
    return redirect("places")


@require_POST
@page
def look(request: HttpRequest, name: str) -> HttpResponse:
    """Have a worker go there now."""
    actions.look_at_place(asker(request), name)
    messages.success(request, _("Checking the destination now."))
    return redirect("places")


@require_POST
@page
def fetch(request: HttpRequest, snapshot_id: UUID) -> HttpResponse:
    """Bring a snapshot to the panel's disk."""
    row = actions.fetch_snapshot(asker(request), snapshot_id)
    if request.POST.get("at") == "cluster":
        return redirect("cluster_backups", name=row.cluster_name)
    return redirect("snapshots")

"""Admin confirmation page for deleting clusters by typing each name."""

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, cast

from django import forms
from django.contrib import messages
from django.contrib.admin import ModelAdmin
from django.contrib.admin.helpers import ACTION_CHECKBOX_NAME
from django.db.models import QuerySet
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.template.response import TemplateResponse
from django.utils.html import format_html
from django.utils.translation import gettext as _

from clusters import actions
from clusters.actions.provisioning.dependents import preview_delete_problems_of
from clusters.admin.action_helpers import (
    apply_to_each,
    format_error,
    format_started,
    get_actor,
)
from clusters.admin.cluster_forms import AcceptField
from clusters.admin.links import operation_url
from clusters.core.errors import PanelError, Problem, SpecError
from clusters.core.text import Text
from clusters.models import Cluster, Operation
from clusters.queries import RemovalView, preview_removal
from clusters.queries.migration.views import uncopied_write_warnings
from clusters.queries.texts import translate

if TYPE_CHECKING:
    from django.utils.safestring import SafeString

MAX_CLUSTERS_AT_ONCE = 20


class DeletionForm(forms.Form):
    """One confirmation field per cluster; a cluster left blank is not deleted."""

    def __init__(self, clusters: Sequence[Cluster], data: Any = None) -> None:
        super().__init__(data)
        self.clusters = clusters
        self.refusals: dict[Cluster, list[Text]] = {}
        self.removals = {one: preview_removal(one.name) for one in clusters}
        for cluster in clusters:
            self.fields[f"confirm_{cluster.pk}"] = _name_field(cluster)
            self.fields[f"generation_{cluster.pk}"] = forms.IntegerField(
                widget=forms.HiddenInput, initial=cluster.generation
            )
            self.fields[f"accept_{cluster.pk}"] = AcceptField(
                label=_("Accept warnings"), required=False
            )
            self.fields[f"snapshot_{cluster.pk}"] = forms.BooleanField(
                label=_("Take a final snapshot"),
                label_suffix="",
                required=False,
                initial=self.removals[cluster].suggests_snapshot,
            )

    def show_problems(self, cluster: Cluster, problems: Sequence[Problem]) -> None:
        field = cast(AcceptField, self.fields[f"accept_{cluster.pk}"])
        texts = {p.code: translate(p.text) for p in problems if p.needs_acceptance}
        field.show_warnings(texts)
        self.refusals[cluster] = [p.text for p in problems if not p.needs_acceptance]

    def clean(self) -> dict[str, Any]:
        """Reject the whole form if any name is wrong, as that suggests a mistake."""
        cleaned: dict[str, Any] = super().clean() or {}
        typed = {c: cleaned.get(f"confirm_{c.pk}") for c in self.clusters}
        for cluster, name in typed.items():
            if name and name != cluster.name:
                message = _("The name does not match. Nothing was deleted.")
                self.add_error(f"confirm_{cluster.pk}", message)
        if not any(typed.values()):
            message = _("Type the name of the cluster to delete.")
            first = min(self.clusters, key=lambda cluster: cluster.is_protected)
            self.add_error(f"confirm_{first.pk}", message)
        return cleaned

    def lines(self) -> Iterator[tuple[Cluster, RemovalView, dict[str, Any]]]:
        for cluster in self.clusters:
            names = ("confirm", "generation", "accept", "snapshot")
            fields = {name: self[f"{name}_{cluster.pk}"] for name in names}
            refusals = [translate(text) for text in self.refusals.get(cluster, ())]
            yield cluster, self.removals[cluster], {**fields, "refusals": refusals}

    def chosen(self) -> list[Cluster]:
        return [c for c in self.clusters if self.cleaned_data[f"confirm_{c.pk}"]]


def confirm_one(
    admin: ModelAdmin, request: HttpRequest, cluster: Cluster
) -> HttpResponse:
    """Confirm and delete one cluster, then redirect to the operation."""
    if request.method != "POST":
        return _render_page(admin, request, DeletionForm([cluster]))
    form = DeletionForm([cluster], request.POST)
    if not form.is_valid():
        return _render_page(admin, request, form)
    try:
        operation = _request_deletion(admin, request, form, cluster)
    except PanelError as error:
        messages.error(request, format_error(error))
        cluster.refresh_from_db()
        return _ask_again(admin, request, {cluster: _get_warnings(error)})
    return HttpResponseRedirect(operation_url(operation.pk))


def confirm_many(
    admin: ModelAdmin, request: HttpRequest, queryset: QuerySet[Cluster]
) -> HttpResponse | None:
    """Confirm and delete several clusters. None means: return to the list."""
    clusters = list(queryset[: MAX_CLUSTERS_AT_ONCE + 1])
    if len(clusters) > MAX_CLUSTERS_AT_ONCE:
        message = _("Choose at most %(most)s clusters at a time.")
        messages.error(request, message % {"most": MAX_CLUSTERS_AT_ONCE})
        return None
    form = DeletionForm(clusters, request.POST if "confirmed" in request.POST else None)
    if not form.is_valid():
        return _render_page(admin, request, form)

    unaccepted: dict[Cluster, list[Problem]] = {}

    def apply(cluster: Cluster) -> SafeString:
        try:
            return format_started(_request_deletion(admin, request, form, cluster))
        except PanelError as error:
            if warnings := _get_warnings(error):
                unaccepted[cluster] = warnings
            raise

    apply_to_each(request, form.chosen(), apply)
    return _ask_again(admin, request, unaccepted) if unaccepted else None


def _get_warnings(error: PanelError) -> list[Problem]:
    problems = error.problems if isinstance(error, SpecError) else ()
    return [problem for problem in problems if problem.can_accept]


def _ask_again(
    admin: ModelAdmin, request: HttpRequest, refused: Mapping[Cluster, list[Problem]]
) -> TemplateResponse:
    """Show the page with the warnings that only the request itself has found."""
    return _render_page(admin, request, DeletionForm(list(refused)), refused)


def _request_deletion(
    admin: ModelAdmin, request: HttpRequest, form: DeletionForm, cluster: Cluster
) -> Operation:
    operation = actions.delete_cluster(
        get_actor(request),
        cluster.name,
        confirm=form.cleaned_data[f"confirm_{cluster.pk}"],
        generation=form.cleaned_data[f"generation_{cluster.pk}"],
        snapshot=form.removals[cluster].to_snapshot_choice(
            is_ticked=form.cleaned_data[f"snapshot_{cluster.pk}"]
        ),
        accept=form.cleaned_data[f"accept_{cluster.pk}"],
    )
    admin.log_deletions(request, Cluster.objects.filter(pk=cluster.pk))
    return operation


def _name_field(cluster: Cluster) -> forms.CharField:
    return forms.CharField(
        required=False,
        strip=True,
        label=format_html(_("Type <b>{}</b> to confirm:"), cluster.name),
        label_suffix="",
        widget=forms.TextInput({"autocomplete": "off", "spellcheck": "false"}),
    )


def _render_page(
    admin: ModelAdmin,
    request: HttpRequest,
    form: DeletionForm,
    refused: Mapping[Cluster, list[Problem]] | None = None,
) -> TemplateResponse:
    found = preview_delete_problems_of(get_actor(request), form.clusters)
    for cluster in form.clusters:
        known = () if cluster.is_managed else uncopied_write_warnings(cluster.name)
        late = (refused or {}).get(cluster, ())
        form.show_problems(cluster, [*known, *found[cluster], *late])
    only_disconnects = not any(cluster.is_managed for cluster in form.clusters)
    return TemplateResponse(
        request,
        "admin/clusters/cluster/delete.html",
        {
            **admin.admin_site.each_context(request),
            "title": _("Disconnect external clusters")
            if only_disconnects
            else _("Delete clusters and their data"),
            "only_disconnects": only_disconnects,
            "can_delete": not all(cluster.is_protected for cluster in form.clusters),
            "opts": admin.opts,
            "media": admin.media,
            "form": form,
            "clusters": form.clusters,
            "checkbox": ACTION_CHECKBOX_NAME,
        },
    )

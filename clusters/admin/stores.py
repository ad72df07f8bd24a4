"""Discovery store admin: create, change and delete stores through actions."""

from typing import Any, cast

from django.contrib import admin, messages
from django.forms import ModelForm
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.template.response import TemplateResponse
from django.urls import reverse
from django.utils.translation import gettext
from django.utils.translation import gettext_lazy as _

from clusters import actions, queries
from clusters.admin.action_helpers import (
    ActionRequest,
    format_error,
    get_actor,
    row_action,
)
from clusters.admin.columns import (
    column,
    created_column,
    last_seen_column,
    status_column,
)
from clusters.admin.form_errors import ActionModelAdmin
from clusters.admin.links import list_link, operation_url, row_link
from clusters.admin.readonly import StatusFilter, format_stored_text
from clusters.admin.store_forms import (
    EXTERNAL_FIELD_NAMES,
    MANAGED_FIELD_NAMES,
    AnonymousAccessForm,
    StoreDeleteForm,
    StoreForm,
)
from clusters.core.errors import PanelError, SpecError
from clusters.models import DiscoveryToken, Store

_CREATE_FIELDSETS = (
    (None, {"fields": ("name", "protocol", "once")}),
    (_("New store, run by the panel"), {"fields": MANAGED_FIELD_NAMES}),
    (_("Existing store"), {"fields": EXTERNAL_FIELD_NAMES}),
)
_READONLY_FIELDS = (
    "name",
    "protocol",
    "of_cluster",
    "for_members",
    "for_panel",
    "logged_in",
    "last_seen",
    "why",
    "tokens_here",
    "created_by",
    "created_at",
)


@admin.register(Store)
class StoreAdmin(ActionModelAdmin):
    """Admin for the stores where members register to discover each other."""

    form = AnonymousAccessForm
    add_form = StoreForm
    list_display = ("name", "status", "protocol", "of_cluster", "anonymous", "created")
    list_filter = (StatusFilter, "protocol", "anonymous")
    search_fields = ("name", "member_url")
    list_select_related = ("cluster", "observation")
    actions = ("look",)

    of_cluster = column(
        _("run by the panel"), "cluster", row_link, ordering="cluster__name"
    )
    status = status_column
    created = created_column
    last_seen = last_seen_column

    def get_fieldsets(self, request: HttpRequest, obj: Store | None = None) -> Any:
        if obj is None:
            return _CREATE_FIELDSETS
        return (
            (None, {"fields": ("anonymous",)}),
            (_("Store"), {"fields": _READONLY_FIELDS}),
        )

    def get_readonly_fields(
        self, request: HttpRequest, obj: Store | None = None
    ) -> tuple[str, ...]:
        return _READONLY_FIELDS if obj else ()

    def save_model(
        self,
        request: HttpRequest,
        obj: Store,
        form: ModelForm,
        change: bool,  # noqa: FBT001 (Django's signature)
    ) -> None:
        if not isinstance(form, StoreForm):
            anonymous = form.cleaned_data["anonymous"]
            actions.change_store(get_actor(request), obj.name, anonymous=anonymous)
            return
        store_request = form.store_request()
        if store_request.is_external:
            store = actions.add_external_store(get_actor(request), store_request)
        else:
            actor = get_actor(request, key=form.cleaned_data["once"])
            operation = actions.create_managed_store(actor, store_request)
            cast("ActionRequest", request).operation = operation
            store = Store.objects.get(name=store_request.name)
        obj.pk, obj.name = store.pk, store.name

    # Deletion

    def confirm_deletion(self, request: HttpRequest, row: Store) -> HttpResponse:
        form = StoreDeleteForm(request.POST or None)
        if form.is_valid():
            try:
                return self._delete(request, row, **form.cleaned_data)
            except SpecError as error:
                form.add_problems(error)
            except PanelError as error:
                messages.error(request, format_error(error))
        return self._render_confirmation(request, row, form)

    def _delete(
        self, request: HttpRequest, store: Store, confirm: str, accept: list[str]
    ) -> HttpResponse:
        deleted, name = Store.objects.filter(pk=store.pk), store.name
        len(deleted)  # load before it is deleted
        operation = actions.delete_store(
            get_actor(request), name, confirm=confirm, accept=accept
        )
        self.log_deletions(request, deleted)
        if operation is not None:
            return HttpResponseRedirect(operation_url(operation.pk))
        message = gettext("Removed %s from the panel. The etcd itself was not changed.")
        messages.success(request, message % name)
        return HttpResponseRedirect(reverse("admin:clusters_store_changelist"))

    def _render_confirmation(
        self, request: HttpRequest, store: Store, form: StoreDeleteForm
    ) -> HttpResponse:
        context = {
            **self.admin_site.each_context(request),
            "title": gettext("Delete a discovery store"),
            "opts": self.opts,
            "media": self.media,
            "form": form,
            "store": queries.store_page(store.name),
            "removal": queries.preview_removal(store.name)
            if store.is_managed
            else None,
        }
        template = "admin/clusters/store/delete.html"
        return TemplateResponse(request, template, context)

    # Safeguard: if Django ever calls this, the action rejects the empty confirmation.
    def delete_model(self, request: HttpRequest, obj: Store) -> None:
        actions.delete_store(get_actor(request), obj.name, confirm="")

    # Other actions

    @row_action(_("Check now"), permission="view")
    def look(self, request: HttpRequest, store: Store) -> str:
        actions.check_store(get_actor(request), store.name)
        return gettext("Checking %s.") % store.name

    # List columns

    @admin.display(description=_("explanation"))
    def why(self, store: Store) -> str:
        observation = getattr(store, "observation", None)
        facts = observation.facts if observation else {}
        parts = [format_stored_text(facts.get(name)) for name in ("reason", "cure")]
        return " ".join(message for message in parts if message != "-") or "-"

    @admin.display(description=_("address for members"))
    def for_members(self, store: Store) -> str:
        return queries.store_page(store.name).member_url

    @admin.display(description=_("address for the panel"))
    def for_panel(self, store: Store) -> str:
        return queries.store_page(store.name).panel_url

    @admin.display(description=_("uses credentials"))
    def logged_in(self, store: Store) -> str:
        has_login = store.lost_key is not None or bool(store.access.user)
        return gettext("yes") if has_login else gettext("no")

    @admin.display(description=_("tokens"))
    def tokens_here(self, store: Store) -> str:
        message = gettext("%(count)s tokens") % {"count": store.tokens.count()}
        return list_link(DiscoveryToken, message, store__id__exact=store.pk)

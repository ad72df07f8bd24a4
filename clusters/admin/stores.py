"""Discovery store admin: create, change and delete stores through actions."""

from typing import Any, cast

from django.contrib import admin, messages
from django.contrib.admin.utils import unquote
from django.core.exceptions import PermissionDenied
from django.db.models import QuerySet
from django.forms import ModelForm
from django.http import Http404, HttpRequest, HttpResponse, HttpResponseRedirect
from django.template.response import TemplateResponse
from django.urls import reverse
from django.utils.translation import gettext
from django.utils.translation import gettext_lazy as _

from clusters import actions, queries
from clusters.admin.action_helpers import (
    ActionRequest,
    apply_to_each,
    format_error,
    get_actor,
)
from clusters.admin.form_errors import ActionModelAdmin, form_with_error
from clusters.admin.links import list_link, operation_url, row_link
from clusters.admin.readonly import (
    StatusFilter,
    format_status,
    format_stored_text,
    format_time,
)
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

    list_display = ("name", "status", "protocol", "of_cluster", "anonymous", "created")
    list_filter = (StatusFilter, "protocol", "anonymous")
    search_fields = ("name", "member_url")
    list_select_related = ("cluster", "observation")
    list_per_page = 50
    actions = ("look",)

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

    def get_form(
        self,
        request: HttpRequest,
        obj: Store | None = None,
        change: bool = False,  # noqa: FBT001, FBT002 (Django's signature)
        **kwargs: Any,
    ) -> type[ModelForm]:
        return form_with_error(AnonymousAccessForm if obj else StoreForm, request)

    def render_change_form(
        self, request: HttpRequest, context: dict[str, Any], *args: Any, **kwargs: Any
    ) -> HttpResponse:
        context |= {"show_save_and_add_another": False, "show_save_and_continue": False}
        return super().render_change_form(request, context, *args, **kwargs)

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
        store_request, action_request = (
            form.store_request(),
            cast("ActionRequest", request),
        )
        if store_request.is_external:
            store = actions.add_external_store(get_actor(request), store_request)
        else:
            actor = get_actor(request, key=form.cleaned_data["once"])
            action_request.operation = actions.create_managed_store(
                actor, store_request
            )
            store = Store.objects.get(name=store_request.name)
        obj.pk, obj.name = store.pk, store.name

    def response_add(
        self, request: HttpRequest, obj: Store, post_url_continue: str | None = None
    ) -> HttpResponse:
        operation = getattr(request, "operation", None)
        if operation is None:
            return super().response_add(request, obj, post_url_continue)
        return HttpResponseRedirect(operation_url(operation.pk))

    # Deletion

    def delete_view(
        self,
        request: HttpRequest,
        object_id: str,
        extra_context: dict[str, Any] | None = None,
    ) -> HttpResponse:
        store = self.get_object(request, unquote(object_id))
        if not self.has_delete_permission(request, store):
            raise PermissionDenied
        if store is None:
            raise Http404
        form = StoreDeleteForm(request.POST or None)
        if form.is_valid():
            try:
                return self._delete(request, store, form.cleaned_data["confirm"])
            except SpecError as error:
                form.add_problems(error)
            except PanelError as error:
                messages.error(request, format_error(error))
        return self._render_confirmation(request, store, form)

    def _delete(self, request: HttpRequest, store: Store, confirm: str) -> HttpResponse:
        deleted, name = Store.objects.filter(pk=store.pk), store.name
        len(deleted)  # load before it is deleted
        operation = actions.delete_store(get_actor(request), name, confirm=confirm)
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

    # Safeguard: if Django ever calls these, the action rejects the empty confirmation.
    def delete_model(self, request: HttpRequest, obj: Store) -> None:
        actions.delete_store(get_actor(request), obj.name, confirm="")

    def delete_queryset(self, request: HttpRequest, queryset: QuerySet[Store]) -> None:
        for store in queryset:
            self.delete_model(request, store)

    def get_actions(self, request: HttpRequest) -> dict[str, Any]:
        available = super().get_actions(request)
        available.pop("delete_selected", None)
        return available

    # Other actions

    @admin.action(permissions=["view"], description=_("Check now"))
    def look(self, request: HttpRequest, queryset: QuerySet[Store]) -> None:
        def apply(store: Store) -> str:
            actions.check_store(get_actor(request), store.name)
            return gettext("Checking %s.") % store.name

        apply_to_each(request, queryset, apply)

    # List columns

    @admin.display(description=_("run by the panel"), ordering="cluster__name")
    def of_cluster(self, store: Store) -> str:
        return row_link(store.cluster)

    @admin.display(description=_("status"), ordering="observation__status")
    def status(self, store: Store) -> str:
        return format_status(store)

    @admin.display(description=_("created"), ordering="created_at")
    def created(self, store: Store) -> str:
        return format_time(store.created_at)

    @admin.display(description=_("last seen"))
    def last_seen(self, store: Store) -> str:
        return row_link(getattr(store, "observation", None))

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

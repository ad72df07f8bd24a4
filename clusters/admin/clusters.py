"""Cluster admin: create, delete and change clusters through the actions layer."""

from typing import Any, cast

from django.contrib import admin
from django.db.models import QuerySet
from django.forms import ModelForm
from django.http import HttpRequest, HttpResponse
from django.utils.translation import gettext
from django.utils.translation import gettext_lazy as _

from clusters import actions, queries
from clusters.admin.action_helpers import (
    ActionRequest,
    format_started,
    get_actor,
    row_action,
)
from clusters.admin.cluster_forms import (
    DISCOVERY,
    OPTION,
    AutomationForm,
    ClusterCreateForm,
)
from clusters.admin.columns import created_column, status_column
from clusters.admin.deletion import confirm_many, confirm_one
from clusters.admin.form_errors import ActionModelAdmin
from clusters.admin.links import row_link
from clusters.admin.readonly import (
    HostKindFilter,
    StatusFilter,
    ValuesFilter,
    format_json,
)
from clusters.admin.redirects import action_links, cluster_page_action, page_link
from clusters.core.errors import NotFoundError
from clusters.core.external.metrics_urls import format_metrics_urls
from clusters.core.health.diagnosis.causes import CauseFix
from clusters.core.members.cluster_actions import CLUSTER_ACTIONS
from clusters.core.provisioning.fields import CA_FIELDS, DISCOVERY_FIELDS
from clusters.core.text import say
from clusters.forms import OPTION_FIELDS
from clusters.models import Cluster, Operation
from clusters.models.guards.protection import describe_protection
from clusters.queries.texts import translate

_CREATE_FIELDSETS = (
    (
        None,
        {"fields": ("name", "size", "version", "bootstrap", "hosts", "accept", "key")},
    ),
    (_("Who connects?"), {"fields": ("bind_address",)}),
    ("TLS", {"fields": ("tls", "server_names", *CA_FIELDS)}),
    (
        _("Advanced"),
        {
            "classes": ("collapse",),
            "fields": (
                "cluster_token",
                "member_names",
                "member_aliases",
                "advertised_hosts",
                "client_ports",
                "peer_ports",
                "image",
                "memory",
                "cpus",
                "labels",
                "network",
                "auto_defragment",
                "keep_on_failure",
            ),
        },
    ),
    (
        _("Member discovery"),
        {
            "classes": ("collapse",),
            "fields": (*(f"{DISCOVERY}{n}" for n in DISCOVERY_FIELDS), "extra_members"),
        },
    ),
    (
        _("etcd options"),
        {
            "classes": ("collapse",),
            "fields": tuple(f"{OPTION}{name}" for name in OPTION_FIELDS),
        },
    ),
)
_AUTOMATION_FIELDS = ("hands_off", "replace_after", "free_space_days")
_DEFINITION_FIELDS = (
    "name",
    "purpose",
    "size",
    "version",
    "bootstrap",
    "met",
    "host_kind",
    "token",
    "image",
    "memory",
    "cpus",
    "labels",
    "bind_address",
    "reachability",
    "connections",
    "network",
    "options",
    "accepted",
    "is_protected",
    "generation",
    "created_by",
    "created_at",
)
_EXTERNAL_FIELDS = (
    "name",
    "host_kind",
    "size",
    "version",
    "endpoints",
    "metrics_urls",
    "connections",
    "maintenance",
    "key_writes",
    "is_protected",
    "created_by",
    "created_at",
)


@admin.register(Cluster)
class ClusterAdmin(ActionModelAdmin):
    """Admin for clusters. Only actions write and delete their definitions."""

    form = AutomationForm
    add_form = ClusterCreateForm
    list_display = (
        "name",
        "status",
        "size",
        "version",
        "host_kind",
        "purpose",
        "repair_paused",
        "protected",
        "created",
    )
    list_filter = (
        StatusFilter,
        ("host_kind", HostKindFilter),
        "version",
        "bootstrap",
        ("serves", ValuesFilter),
        "hands_off",
        "is_protected",
    )
    search_fields = ("name", "members__name", "members__host__name")
    date_hierarchy = "created_at"
    actions = (
        "delete_clusters",
        "protect",
        "unprotect",
        page_link("cluster_disconnect", _("Disconnect…"), permissions=["delete"]),
        "create_again",
        "take_hands_off",
        "put_hands_on",
        "accept_ids",
        page_link("cluster", _("Accept a smaller size…"), permissions=["change"]),
        "replace_lost",
        *action_links(CLUSTER_ACTIONS, per_member=False),
        "take_snapshots",
        page_link("cluster_clone", _("Clone…"), permissions=["add"]),
        cluster_page_action("snapshot_schedule", _("Schedule snapshots…")),
        cluster_page_action("cluster_server_names", _("Server names…")),
        cluster_page_action("cluster_login", _("etcd credentials…")),
    )

    status = status_column
    created = created_column

    # Creating a cluster and editing its automation settings

    def get_fieldsets(self, request: HttpRequest, obj: Cluster | None = None) -> Any:
        if obj is None:
            return _CREATE_FIELDSETS
        if not obj.is_managed:
            return ((_("Configuration"), {"fields": _EXTERNAL_FIELDS}),)
        return (
            (None, {"fields": _AUTOMATION_FIELDS}),
            (_("Configuration"), {"fields": _DEFINITION_FIELDS}),
        )

    def has_change_permission(
        self, request: HttpRequest, obj: Cluster | None = None
    ) -> bool:
        """Make an external cluster view-only; it has no automation settings."""
        is_editable = obj is None or obj.is_managed
        return is_editable and super().has_change_permission(request, obj)

    @admin.display(description=_("endpoints"))
    def endpoints(self, cluster: Cluster) -> str:
        return ", ".join(cluster.external.endpoints)

    @admin.display(description=_("metrics URLs"))
    def metrics_urls(self, cluster: Cluster) -> str:
        return ", ".join(format_metrics_urls(cluster.external.metrics_urls)) or "-"

    @admin.display(description=_("maintenance allowed"), boolean=True)
    def maintenance(self, cluster: Cluster) -> bool:
        return cluster.external.allows_maintenance

    @admin.display(description=_("writing keys allowed"), boolean=True)
    def key_writes(self, cluster: Cluster) -> bool:
        return cluster.external.allows_key_writes

    @admin.display(description=_("who connects"))
    def reachability(self, cluster: Cluster) -> str:
        return queries.cluster_page(cluster.name).reachability

    @admin.display(description="TLS")
    def connections(self, cluster: Cluster) -> str:
        return queries.cluster_row(cluster.name).tls_label

    def get_readonly_fields(
        self, request: HttpRequest, obj: Cluster | None = None
    ) -> tuple[str, ...]:
        if obj is None:
            return ()
        return _DEFINITION_FIELDS if obj.is_managed else _EXTERNAL_FIELDS

    def render_change_form(
        self, request: HttpRequest, context: dict[str, Any], *args: Any, **kwargs: Any
    ) -> HttpResponse:
        cluster = context["original"]
        context["page"] = queries.cluster_page(cluster.name) if cluster else None
        return super().render_change_form(request, context, *args, **kwargs)

    def save_model(
        self,
        request: HttpRequest,
        obj: Cluster,
        form: ModelForm,
        change: bool,  # noqa: FBT001 (Django's signature)
    ) -> None:
        if isinstance(form, ClusterCreateForm):
            actor = get_actor(request, key=form.cleaned_data["key"])
            operation = actions.create_cluster(actor, form.cluster_request())
            cast("ActionRequest", request).operation = operation
            obj.pk, obj.name = operation.cluster_id, operation.cluster_name
        elif changed := set(_AUTOMATION_FIELDS).intersection(form.changed_data):
            actions.change_cluster(
                get_actor(request),
                obj.name,
                {name: form.cleaned_data[name] for name in changed},
                obj.generation,
            )

    # Deletion

    def confirm_deletion(self, request: HttpRequest, row: Cluster) -> HttpResponse:
        return confirm_one(self, request, row)

    @admin.action(permissions=["delete"], description=_("Delete the selected clusters"))
    def delete_clusters(
        self, request: HttpRequest, queryset: QuerySet[Cluster]
    ) -> HttpResponse | None:
        return confirm_many(self, request, queryset)

    # Safeguard: if Django ever calls this, the action rejects the empty confirmation.
    def delete_model(self, request: HttpRequest, obj: Cluster) -> None:
        actions.delete_cluster(get_actor(request), obj.name, confirm="")

    @row_action(_("Protect from deletion"), permission="change")
    def protect(self, request: HttpRequest, cluster: Cluster) -> str:
        return self._set_protected(request, cluster, protected=True)

    @row_action(_("Remove the protection"), permission="change")
    def unprotect(self, request: HttpRequest, cluster: Cluster) -> str:
        return self._set_protected(request, cluster, protected=False)

    def _set_protected(
        self, request: HttpRequest, cluster: Cluster, *, protected: bool
    ) -> str:
        actions.set_protected(get_actor(request), cluster.name, protected=protected)
        self.log_change(request, cluster, [{"changed": {"fields": ["protected"]}}])
        return translate(describe_protection(cluster.name, is_protected=protected))

    # Other actions

    @row_action(_("Retry the last operation if it failed"), permission="add")
    def create_again(self, request: HttpRequest, cluster: Cluster) -> str:
        latest = Operation.objects.filter(cluster_name=cluster.name).first()
        if latest is None:
            raise NotFoundError(
                say("This cluster has no operations yet."), code="no_such_operation"
            )
        return format_started(actions.retry_operation(get_actor(request), latest.pk))

    @row_action(_("Pause automatic repair"), permission="change")
    def take_hands_off(self, request: HttpRequest, cluster: Cluster) -> str:
        self._set_repair_paused(request, cluster, hands_off=True)
        return gettext("Automatic repair paused: %s") % cluster

    @row_action(_("Resume automatic repair"), permission="change")
    def put_hands_on(self, request: HttpRequest, cluster: Cluster) -> str:
        self._set_repair_paused(request, cluster, hands_off=False)
        return gettext("Automatic repair resumed: %s") % cluster

    def _set_repair_paused(
        self, request: HttpRequest, cluster: Cluster, *, hands_off: bool
    ) -> None:
        actions.set_repair_paused(
            get_actor(request),
            cluster.name,
            hands_off=hands_off,
            generation=cluster.generation,
        )
        self.log_change(request, cluster, [{"changed": {"fields": ["hands off"]}}])

    @row_action(
        _("Accept the cluster ID and data that all members report now"),
        permission="change",
    )
    def accept_ids(self, request: HttpRequest, cluster: Cluster) -> str:
        accepted = actions.accept_cluster_id(get_actor(request), cluster.name)
        self.log_change(request, cluster, [{"changed": {"fields": ["cluster ID"]}}])
        message = gettext("Cluster ID of %(name)s: %(id)s")
        return message % {"name": cluster, "id": accepted.etcd_id}

    @row_action(_("Take a snapshot"), permission="change")
    def take_snapshots(self, request: HttpRequest, cluster: Cluster) -> str:
        return format_started(actions.take_snapshot(get_actor(request), cluster.name))

    @row_action(_("Replace the lost member"), permission="change")
    def replace_lost(self, request: HttpRequest, cluster: Cluster) -> str:
        members = queries.cluster_page(cluster.name).members
        lost = [m.name for m in members if m.remedy == CauseFix.REPLACE]
        if not lost:
            text = say("No member of this cluster is lost.")
            raise NotFoundError(text, code="no_such_member")
        return format_started(
            actions.replace_member(get_actor(request), cluster.name, lost[0])
        )

    # List columns

    def get_queryset(self, request: HttpRequest) -> QuerySet[Cluster]:
        return super().get_queryset(request).select_related("observation", "store")

    @admin.display(description=_("purpose"), ordering="serves")
    def purpose(self, cluster: Cluster) -> str:
        """Link to the discovery store if this single-member cluster serves as one."""
        if not cluster.is_store:
            return "-"
        message = gettext("discovery store (%s)") % cluster.store_protocol
        return row_link(getattr(cluster, "store", None), message)

    @admin.display(description=_("automatic repair paused"), ordering="hands_off")
    def repair_paused(self, cluster: Cluster) -> str:
        return gettext("yes") if cluster.is_repair_paused else "-"

    @admin.display(description=_("protected"), ordering="is_protected")
    def protected(self, cluster: Cluster) -> str:
        return gettext("yes") if cluster.is_protected else "-"

    @admin.display(description=_("member discovery"))
    def met(self, cluster: Cluster) -> str:
        return format_json({k: v for k, v in cluster.ticket.items() if v})

"""Operation admin: view progress, and retry, pause, resume or cancel."""

from typing import ClassVar

from django.contrib import admin
from django.db.models import QuerySet
from django.http import HttpRequest
from django.template.loader import render_to_string
from django.utils.html import format_html
from django.utils.safestring import SafeString
from django.utils.translation import gettext
from django.utils.translation import gettext_lazy as _

from clusters import actions
from clusters.admin.action_helpers import format_started, get_actor, row_action
from clusters.admin.columns import column, duration_column
from clusters.admin.links import list_link, operation_url, row_link
from clusters.admin.readonly import (
    ReadOnlyAdmin,
    ReadOnlyMixin,
    ValuesFilter,
    format_json,
    format_lines,
    format_stored_text,
    format_time,
)
from clusters.core.errors import PanelError
from clusters.core.operations.kinds import OPERATIONS
from clusters.core.text import say
from clusters.models import Event, Host, Operation, Snapshot, StepRecord
from clusters.models.step import find_final_snapshot
from clusters.queries.codes import format_actor
from clusters.queries.operations.membership import membership_cells, membership_rows
from clusters.queries.step_titles import format_step
from clusters.queries.texts import showing_details, translate_evidence


class StepInline(ReadOnlyMixin, admin.TabularInline):
    """The steps of an operation, in the order of its plan."""

    model = StepRecord
    template = "admin/clusters/tabular.html"
    extra = 0
    show_change_link = True
    fields = (
        "seq",
        "what",
        "where",
        "why",
        "state",
        "result_text",
        "attempts",
        "time",
    )
    readonly_fields = fields

    time = duration_column
    why = column(_("cause"), "cause", format_stored_text)
    result_text = column(_("message"), "message", format_stored_text)

    @admin.display(description=_("step"))
    def what(self, step: StepRecord) -> str:
        return format_step(step.kind, step.target)

    @admin.display(description=_("host"))
    def where(self, step: StepRecord) -> str:
        return list_link(Host, step.host, name=step.host) if step.host else ""


@admin.register(Operation)
class OperationAdmin(ReadOnlyAdmin):
    """Read-only admin showing each operation's request, progress and result."""

    list_display = (
        "what",
        "state",
        "steps_done",
        "by",
        "via",
        "asked_at",
        "watch",
    )
    list_filter = ("state", "kind", "via", ("code", ValuesFilter))
    search_fields = ("cluster_name", "actor_name", "id")
    date_hierarchy = "created_at"
    actions = ("retry", "pause", "resume", "take_back", "cancel")
    inlines: ClassVar = [StepInline]
    fieldsets = (
        (None, {"fields": ("watch", "kind", "of_cluster", "state", "members", "log")}),
        (
            _("Result"),
            {"fields": ("why", "do", "evidence_lines", "code", "final_snapshot")},
        ),
        (
            _("Requested"),
            {"fields": ("by", "via", "created_at", "asked", "keep")},
        ),
        (
            _("Execution"),
            {
                "classes": ("collapse",),
                "fields": (
                    "owner",
                    "fence",
                    "lease_until",
                    "next_run_at",
                    "rung_at",
                    "crashes",
                    "touched",
                    "ending",
                    "started_at",
                    "deadline",
                    "cancel_requested_at",
                    "cancel_actor",
                    "paused_at",
                    "pause_actor",
                    "finished_at",
                    "dismissed_at",
                    "frozen_plan",
                ),
            },
        ),
    )

    by = column(_("by"), "actor_name", format_actor, ordering="actor_name")
    asked_at = column(
        _("requested at"), "created_at", format_time, ordering="created_at"
    )
    why = column(_("explanation"), "explanation", format_stored_text)
    do = column(_("what to do"), "advice", format_stored_text)
    asked = column(_("request"), "request", format_json)
    frozen_plan = column(_("plan"), "plan", format_json)

    @row_action(_("Retry"), permission="ask")
    def retry(self, request: HttpRequest, operation: Operation) -> str:
        _check_permission(request, operation)
        return format_started(actions.retry_operation(get_actor(request), operation.pk))

    @row_action(_("Cancel"), permission="ask")
    def cancel(self, request: HttpRequest, operation: Operation) -> str:
        _check_permission(request, operation)
        actions.cancel_operation(get_actor(request), operation.pk)
        return gettext(
            "Cancelling the operation on %(cluster)s. It stops after the current step."
        ) % {"cluster": operation.cluster_name}

    @row_action(_("Pause"), permission="ask")
    def pause(self, request: HttpRequest, operation: Operation) -> str:
        _check_permission(request, operation)
        actions.pause_operation(get_actor(request), operation.pk)
        message = gettext(
            "%(cluster)s: the operation will pause before the next member."
        )
        return message % {"cluster": operation.cluster_name}

    @row_action(_("Resume"), permission="ask")
    def resume(self, request: HttpRequest, operation: Operation) -> str:
        _check_permission(request, operation)
        actions.resume_operation(get_actor(request), operation.pk)
        message = gettext("%(cluster)s: the operation was resumed.")
        return message % {"cluster": operation.cluster_name}

    @row_action(_("Roll back the latest member"), permission="ask")
    def take_back(self, request: HttpRequest, operation: Operation) -> str:
        _check_permission(request, operation)
        actions.roll_back_member(get_actor(request), operation.pk)
        message = gettext("%(cluster)s: one member is being rolled back.")
        return message % {"cluster": operation.cluster_name}

    def has_ask_permission(self, request: HttpRequest) -> bool:
        return any(map(request.user.has_perm, map(_permission, OPERATIONS)))

    @admin.display(description=_("operation"), ordering="cluster_name")
    def what(self, operation: Operation) -> str:
        return f"{operation.kind_label} {operation.cluster_name}"

    @admin.display(description=_("steps done"))
    def steps_done(self, operation: Operation) -> str:
        states = [step.state for step in operation.steps.all()]
        return f"{states.count('succeeded')} / {len(states)}"

    def get_queryset(self, request: HttpRequest) -> QuerySet[Operation]:
        return super().get_queryset(request).prefetch_related("steps")

    @admin.display(description=_("page"))
    def watch(self, operation: Operation) -> SafeString:
        url = operation_url(operation.pk)
        return format_html('<a href="{}">{}</a>', url, gettext("View progress"))

    @admin.display(description=_("cluster"))
    def of_cluster(self, operation: Operation) -> str:
        if operation.cluster is None:
            return gettext("%(name)s (deleted)") % {"name": operation.cluster_name}
        return row_link(operation.cluster)

    @admin.display(description=_("members"))
    def members(self, operation: Operation) -> str:
        with showing_details():
            members = membership_rows(operation, operation.steps.all())
        if not members:
            return "-"
        headings, *rows = membership_cells(members)
        context = {"headings": headings, "rows": zip(members, rows, strict=True)}
        return render_to_string("admin/clusters/membership.html", context)

    @admin.display(description=_("log"))
    def log(self, operation: Operation) -> SafeString:
        message = gettext("%(count)s lines") % {"count": operation.last_event}
        return list_link(Event, message, operation__id__exact=str(operation.pk))

    @admin.display(description=_("final snapshot"))
    def final_snapshot(self, operation: Operation) -> str:
        found = find_final_snapshot(operation)
        return row_link(Snapshot.objects.filter(pk=found).first() if found else None)

    @admin.display(description=_("evidence"))
    def evidence_lines(self, operation: Operation) -> str:
        return format_lines(translate_evidence(operation.evidence))


def _check_permission(request: HttpRequest, operation: Operation) -> None:
    if not request.user.has_perm(_permission(operation.kind)):
        raise PanelError(
            say("You are not allowed to request this kind of operation."),
            code="not_allowed",
        )


def _permission(kind: str) -> str:
    """Return the permission to request, cancel or retry this kind of operation."""
    return f"clusters.{OPERATIONS[kind].permission}_cluster"

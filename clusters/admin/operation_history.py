"""Read-only admins for the steps and log events of all operations."""

from django.contrib import admin
from django.utils.translation import gettext_lazy as _

from clusters.admin.columns import column, duration_column
from clusters.admin.links import row_link
from clusters.admin.readonly import (
    ReadOnlyAdmin,
    ValuesFilter,
    format_json,
    format_stored_text,
    format_time,
)
from clusters.core.text import say
from clusters.models import Event, Operation, StepRecord
from clusters.queries.texts import translate


def _operation_link(operation: Operation) -> str:
    label = f"{operation.kind_label} {operation.cluster_name}"
    return row_link(operation, label)


@admin.register(StepRecord)
class StepAdmin(ReadOnlyAdmin):
    """Steps of all operations."""

    list_display = (
        "what",
        "of_operation",
        "seq",
        "state",
        "attempts",
        "began",
        "time",
    )
    list_filter = ("state", "kind", ("host", ValuesFilter), "rollback")
    search_fields = ("target", "operation__cluster_name", "operation__id")
    date_hierarchy = "started_at"
    list_select_related = ("operation",)
    fields = (
        "of_operation",
        "seq",
        "kind",
        "target",
        "host",
        "rollback",
        "why",
        "needs",
        "state",
        "result_text",
        "progress_data",
        "result_data",
        "observed_data",
        "fence",
        "attempts",
        "started_at",
        "finished_at",
    )

    of_operation = column(
        _("operation"), "operation", _operation_link, ordering="operation__created_at"
    )
    why = column(_("cause"), "cause", format_stored_text)
    result_text = column(_("message"), "message", format_stored_text)
    began = column(_("started at"), "started_at", format_time, ordering="started_at")
    time = duration_column
    progress_data = column(_("progress"), "progress", format_json)
    result_data = column(_("result"), "result", format_json)
    observed_data = column(_("observed"), "observed", format_json)

    @admin.display(description=_("step"), ordering="kind")
    def what(self, step: StepRecord) -> str:
        planned = step.to_step()
        label = say("{step}: {cause}", step=planned.key, cause=planned.cause)
        return translate(label)


@admin.register(Event)
class EventAdmin(ReadOnlyAdmin):
    """The log of all operations."""

    list_display = ("number", "when", "of_operation", "level", "message", "step")
    list_filter = ("level", "code")
    search_fields = ("code", "operation__cluster_name", "operation__id")
    date_hierarchy = "at"
    list_select_related = ("operation",)
    ordering = ("-at", "-number")
    fields = (
        "of_operation",
        "number",
        "at",
        "level",
        "code",
        "step",
        "message",
        "data_shown",
    )

    when = column(_("at"), "at", format_time, ordering="at")
    of_operation = column(
        _("operation"), "operation", _operation_link, ordering="operation__created_at"
    )
    message = column(_("message"), "text", format_stored_text)
    data_shown = column(_("data"), "data", format_json)

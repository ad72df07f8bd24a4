"""Base classes, filters and formatters for read-only admin pages."""

import json
from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime
from typing import Any
from urllib.parse import urlencode

from django.contrib import admin
from django.db.models import Model, QuerySet
from django.http import HttpRequest
from django.utils.formats import date_format
from django.utils.html import format_html
from django.utils.safestring import SafeString
from django.utils.translation import gettext
from django.utils.translation import gettext_lazy as _

from clusters.core.spec import HostKind
from clusters.queries.codes import translate_code
from clusters.queries.texts import showing_details, translate_stored


class ReadOnlyMixin:
    """Denies add, change and delete on a model admin or an inline."""

    def has_add_permission(
        self, request: HttpRequest, obj: Model | None = None
    ) -> bool:
        return False

    def has_change_permission(
        self, request: HttpRequest, obj: Model | None = None
    ) -> bool:
        return False

    def has_delete_permission(
        self, request: HttpRequest, obj: Model | None = None
    ) -> bool:
        return False


class ReadOnlyAdmin(ReadOnlyMixin, admin.ModelAdmin):
    """A model admin that only displays rows."""

    list_per_page = 50
    show_full_result_count = False


class StatusFilter(admin.SimpleListFilter):
    """Filter by last observed status, listing only the statuses that occur."""

    title = _("status")
    parameter_name = "status"
    path = "observation__status"

    def lookups(
        self, request: HttpRequest, model_admin: admin.ModelAdmin
    ) -> list[tuple[str, str]]:
        rows = model_admin.model._default_manager  # noqa: SLF001 (public)
        statuses = set(rows.values_list(self.path, flat=True)) - {None}
        return [(status, status_label(status)) for status in sorted(statuses)]

    def queryset(self, request: HttpRequest, queryset: QuerySet) -> QuerySet:
        chosen = self.value()
        return queryset.filter(**{self.path: chosen}) if chosen else queryset


class ValuesFilter(admin.AllValuesFieldListFilter):
    """Filter by existing values; an empty value gets a label so its link has text."""

    def choices(self, changelist: Any) -> Iterator[Any]:
        for choice in super().choices(changelist):
            name, space, count = str(choice["display"]).partition(" (")
            yield {**choice, "display": f"{name or gettext('none')}{space}{count}"}


class HostKindFilter(admin.ChoicesFieldListFilter):
    """Filter by the kind of host, without the simulated one of the tests."""

    def choices(self, changelist: Any) -> Iterator[Any]:
        simulated = urlencode({self.lookup_kwarg: HostKind.MEMORY.value})
        for choice in super().choices(changelist):
            if simulated not in choice["query_string"]:
                yield choice


def status_label(status: str) -> str:
    return translate_code(status).replace("_", " ")


def format_time(at: datetime | None) -> str:
    """Format a time to the second, as in logs."""
    return date_format(at, "DATETIME_FORMAT") if at else "-"


def format_stored_text(text: Mapping[str, Any] | None) -> str:
    with showing_details():  # no API token reaches the admin site
        return translate_stored(text) or "-"


# Long content scrolls; tabindex lets keyboard users scroll it too.
_SCROLLABLE_PRE = '<pre tabindex="0">{}</pre>'


def format_json(value: object) -> SafeString | str:
    """Format stored data as indented JSON."""
    if not value:
        return "-"
    text = json.dumps(value, indent=2, ensure_ascii=False, sort_keys=True)
    return format_html(_SCROLLABLE_PRE, text)


def format_lines(lines: Sequence[str]) -> SafeString | str:
    """Format external output verbatim in a scrollable block."""
    if not lines:
        return "-"
    return format_html(_SCROLLABLE_PRE, "\n".join(map(str, lines)))

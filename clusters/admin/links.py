"""Links from the admin site to web UI pages and to other admin pages."""

from django.contrib.admin.utils import quote
from django.db.models import Model
from django.urls import reverse
from django.utils.html import format_html
from django.utils.http import urlencode
from django.utils.safestring import SafeString


def operation_url(operation_id: object) -> str:
    return reverse("operation", args=[operation_id])


def row_link(row: Model | None, label: object = "") -> SafeString | str:
    """Return a link to the row's admin page, or a dash if there is no row."""
    if row is None:
        return "-"
    url = reverse(f"admin:{_admin_url_prefix(type(row))}_change", args=[quote(row.pk)])
    return format_html('<a href="{}">{}</a>', url, label or row)


def list_link(model: type[Model], label: object, **filters: str | int) -> SafeString:
    """Return a link to a filtered admin list."""
    url = reverse(f"admin:{_admin_url_prefix(model)}_changelist")
    return format_html('<a href="{}?{}">{}</a>', url, urlencode(filters), label)


def _admin_url_prefix(model: type[Model]) -> str:
    return f"{model._meta.app_label}_{model._meta.model_name}"  # noqa: SLF001 (public)

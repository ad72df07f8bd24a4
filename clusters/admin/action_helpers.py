"""Helpers to call actions from the admin site and report their results."""

from collections.abc import Callable, Iterable
from functools import partial, wraps
from typing import Any

from django.contrib import admin, messages
from django.core.exceptions import PermissionDenied
from django.db.models import Model, QuerySet
from django.http import HttpRequest
from django.utils.html import format_html
from django.utils.safestring import SafeString
from django.utils.translation import gettext as _

from clusters.actions import Actor
from clusters.admin.links import operation_url
from clusters.core.errors import ConflictError, PanelError, Problem
from clusters.models import Cluster, Operation
from clusters.models.operation import Via
from clusters.queries.advisory import collect_advisory
from clusters.queries.members.client_notes import logged_client_notes
from clusters.queries.texts import translate


class ActionRequest(HttpRequest):
    """An admin request that carries the result or the error of an action."""

    action_error: PanelError | None
    operation: Operation
    token: str


def get_actor(request: HttpRequest, key: str = "") -> Actor:
    if not request.user.is_authenticated:  # no user would mean the panel itself
        raise PermissionDenied
    address = request.META.get("REMOTE_ADDR", "")
    return Actor(user=request.user, via=Via.ADMIN, key=key, address=address)


def format_error(error: PanelError) -> SafeString:
    """Format an error with its advice and any conflicting values or operation."""
    message = " ".join(filter(None, [translate(error.text), translate(error.advice)]))
    extra = error.extra if isinstance(error, ConflictError) else {}
    if "operation" in extra:
        return _with_operation_link(message, extra["operation"])
    return format_html("{} {}", message, _format_difference(extra.get("difference")))


def _format_difference(found: object) -> str:
    """List the fields that changed since the form was loaded.

    Other kinds of difference are already described by the error message.
    """
    if not isinstance(found, dict):
        return ""
    labels = {field.name: field.verbose_name for field in Cluster._meta.fields}  # noqa: SLF001 (public)
    lines = []
    for name, values in found.items():
        shown = {"field": labels[name], "now": _format_value(values["now"])}
        if "yours" in values:
            line = _("%(field)s: %(now)s (on your form: %(yours)s).")
            lines.append(line % {**shown, "yours": _format_value(values["yours"])})
        else:
            lines.append(_("%(field)s: %(now)s.") % shown)
    return " ".join(lines)


def _format_value(value: object) -> str:
    return (_("yes") if value else _("no")) if isinstance(value, bool) else str(value)


def _with_operation_link(message: str, operation_id: object) -> SafeString:
    url = operation_url(operation_id)
    return format_html('{} <a href="{}">{}</a>', message, url, _("View progress"))


def format_started(operation: Operation) -> SafeString:
    message = _("Requested: %(kind)s of %(cluster)s.") % {
        "cluster": operation.cluster_name,
        "kind": operation.kind_label,
    }
    lines = (message, *logged_client_notes(operation))
    return _with_operation_link(" ".join(lines), operation.pk)


def apply_to_each[Row: Model](
    request: HttpRequest,
    rows: Iterable[Row],
    apply: Callable[[Row], SafeString | str],
) -> None:
    """Apply an action to each row; an error in one does not stop the others."""
    for row in rows:
        try:
            with collect_advisory(partial(_show_advisory, request)):
                messages.success(request, apply(row))
        except PanelError as error:
            messages.error(request, format_html("“{}”: {}", row, format_error(error)))


def _show_advisory(request: HttpRequest, warning: Problem) -> None:
    messages.warning(request, translate(warning.text))


def row_action(
    label: Any, *, permission: str | None = None
) -> Callable[[Callable[[Any, HttpRequest, Any], str]], Any]:
    """Make an admin action of a method that handles one row and returns a message."""

    def decorate(method: Callable[[Any, HttpRequest, Any], str]) -> Any:
        @admin.action(
            description=label, permissions=[permission] if permission else None
        )
        @wraps(method)
        def action(model_admin: Any, request: HttpRequest, rows: QuerySet) -> None:
            apply_to_each(request, rows, partial(method, model_admin, request))

        return action

    return decorate

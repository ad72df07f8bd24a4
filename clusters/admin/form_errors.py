"""Show errors raised by actions on the fields of admin forms."""

from collections.abc import Iterator, Mapping
from typing import Any, cast

from django import forms
from django.contrib import admin
from django.http import HttpRequest, HttpResponse

from clusters.admin.action_helpers import ActionRequest, format_error
from clusters.core.errors import PanelError, SpecError
from clusters.queries.texts import translate


class ActionModelAdmin(admin.ModelAdmin):
    """A model admin whose rows are written by actions."""

    def changeform_view(
        self,
        request: HttpRequest,
        object_id: str | None = None,
        form_url: str = "",
        extra_context: dict[str, Any] | None = None,
    ) -> HttpResponse:
        """Show the form again with the error if the action fails; nothing was saved."""
        try:
            return super().changeform_view(request, object_id, form_url, extra_context)
        except PanelError as error:
            cast("ActionRequest", request).action_error = error
            return super().changeform_view(request, object_id, form_url, extra_context)


def form_with_error(form: type[forms.ModelForm], request: HttpRequest) -> type[Any]:
    """Return a subclass of the form that carries the request's action error."""
    error = getattr(request, "action_error", None)
    return type(form.__name__, (form,), {"action_error": error})


def add_action_errors(
    form: forms.ModelForm,
    error: PanelError | None,
    prefixes: Mapping[str, str] | None = None,
) -> None:
    """Add each problem to its field, or else as a non-field error.

    `prefixes` maps prefixes of nested field names to those that the form uses.
    """
    for field, message in _field_errors(error):
        name = field
        for inner, prefix in (prefixes or {}).items():
            name = name.replace(inner, prefix)
        form.add_error(name if name in form.fields else None, message)


def _field_errors(error: PanelError | None) -> Iterator[tuple[str, str]]:
    if isinstance(error, SpecError):
        for problem in error.problems:
            yield problem.field, translate(problem.text)
    elif error is not None:
        yield "", format_error(error)

"""What the desk refused, shown at the fields of the form that asked."""

from collections.abc import Iterator, Mapping
from typing import Any, cast

from django import forms
from django.contrib import admin
from django.http import HttpRequest, HttpResponse

from clusters.admin.asking import ActionRequest, format_error
from clusters.core.errors import PanelError, SpecError
from clusters.queries.texts import translate


class ActionModelAdmin(admin.ModelAdmin):
    """An admin whose rows the desk writes."""

    def changeform_view(
        self,
        request: HttpRequest,
        object_id: str | None = None,
        form_url: str = "",
        extra_context: dict[str, Any] | None = None,
    ) -> HttpResponse:
        """When the desk refuses, nothing was written: the same form comes again."""
        try:
            return super().changeform_view(request, object_id, form_url, extra_context)
        except PanelError as error:
            cast("ActionRequest", request).refusal = error
            return super().changeform_view(request, object_id, form_url, extra_context)


def form_with_error(form: type[forms.ModelForm], request: HttpRequest) -> type[Any]:
    """The form, which knows what the desk said to it before."""
    error = getattr(request, "refusal", None)
    return type(form.__name__, (form,), {"refusal": error})


def add_action_errors(
    form: forms.ModelForm,
    error: PanelError | None,
    prefixes: Mapping[str, str] | None = None,
) -> None:
    """Each complaint of the desk at its field; otherwise above all of them.

    `prefixes` says how the form names the fields within another field.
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

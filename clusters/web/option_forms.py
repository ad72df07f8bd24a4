"""Forms for the etcd options of a new or existing cluster."""

from collections.abc import Iterable, Mapping
from typing import Any

from django import forms
from django.http import QueryDict
from django.utils.translation import gettext as _

from clusters.core.errors import Problem
from clusters.core.etcd.option_input import format_option, option_value
from clusters.core.etcd.option_values import Value
from clusters.core.etcd.options import OPTIONS, OTHER_FIELD, OTHER_OPTIONS
from clusters.core.hosts.container_settings import ContainerChanges
from clusters.core.provisioning.fields import CONTAINER_FIELDS
from clusters.core.reconfiguration.options import OptionChanges
from clusters.form_edits import Edit, Stored, StoredLines
from clusters.forms import (
    OPTION_FIELDS,
    option_fields,
    option_texts,
    refuse_repeated_options,
    request_fields,
)
from clusters.queries.texts import translate

PREFIX = "options."
# The options that are shown first.
COMMON_OPTIONS = (
    "heartbeat_interval",
    "election_timeout",
    "quota_backend_bytes",
    "auto_compaction_mode",
    "auto_compaction_retention",
)


class BaseOptionsForm(forms.Form):
    """A form with one field per etcd option; an empty field means the default."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.fields.update(option_fields())
        self._now: Mapping[str, Value] = {}

    def clean(self) -> None:
        refuse_repeated_options(self, PREFIX, self._now)

    def add_aria_attributes(self) -> None:
        """Link each field to its notes and help text, and turn off autocomplete."""
        for name, field in self.fields.items():
            field.widget.attrs["aria-describedby"] = f"notes-{name} help-{name}"
            field.widget.attrs.setdefault("autocomplete", "off")

    def field_of(self, problem: Problem) -> str:
        """Return the name of the field that shows a problem, or "" if none does."""
        pasted = getattr(self, "cleaned_data", {}).get(OTHER_FIELD, ())
        if problem.field in {PREFIX + name for name in pasted}:
            return OTHER_FIELD
        if problem.field in self.fields:
            return problem.field
        return OTHER_FIELD if problem.field.startswith(PREFIX) else ""

    @property
    def common_options(self) -> list[forms.BoundField]:
        return [self[f"{PREFIX}{name}"] for name in COMMON_OPTIONS]

    @property
    def has_further_options(self) -> bool:
        named = (field.name for field in self.further_options)
        return any(self.errors.get(name) or self.data.get(name) for name in named)

    @property
    def further_options(self) -> list[forms.BoundField]:
        return [self[f"{PREFIX}{n}"] for n in OPTION_FIELDS if n not in COMMON_OPTIONS]


class OptionsForm(BaseOptionsForm):
    """The options of an existing cluster, prefilled with the current values.

    `container` holds the container settings, if the members run in containers.
    """

    def __init__(
        self,
        submitted: QueryDict,
        options: Mapping[str, Value],
        container: Mapping[str, Any],
    ) -> None:
        self.is_asked = any(f"{PREFIX}{name}" in submitted for name in OPTION_FIELDS)
        texts = option_texts({n: format_option(n, v) for n, v in options.items()})
        initial = {f"{PREFIX}{name}": text for name, text in texts.items()}
        initial |= {
            name: format_field_value(value) for name, value in container.items()
        }
        super().__init__(initial)
        rows = {
            name: row for name, row in CONTAINER_FIELDS.items() if name in container
        }
        self.fields.update(request_fields(rows))
        stored = {
            name: (StoredLines if name in {OTHER_FIELD, "labels"} else Stored)(
                field.label, initial.get(name, ""), words={"": _("default")}
            )
            for name, field in self.fields.items()
        }
        self.edit = Edit(submitted if self.is_asked else None, stored)
        sent = self.edit.data
        self.data = initial | {name: sent[name] for name in stored if name in sent}
        self.add_aria_attributes()
        self._now = options
        self._container = container

    @property
    def changes(self) -> OptionChanges:
        """Return the options that differ from the current ones, not yet validated."""
        if not self.is_asked:
            return {}
        values = {name: self._read(name) for name in OPTIONS}
        if OTHER_FIELD not in self.errors:
            values |= dict.fromkeys(OTHER_OPTIONS) | self.cleaned_data[OTHER_FIELD]
        return {n: value for n, value in values.items() if value != self._now.get(n)}

    @property
    def container_changes(self) -> ContainerChanges:
        """Return the changed container settings; deleted labels map to None."""
        if not self.is_asked or not self.is_valid():
            return {}
        cleaned = self.cleaned_data
        changes = {
            name: cleaned[name] or None
            for name, value in self._container.items()
            if name in self.data and cleaned[name] != value
        }
        if labels := changes.get("labels"):
            changes["labels"] = dict.fromkeys(self._container["labels"]) | labels
        return changes

    @property
    def container_fields(self) -> list[forms.BoundField]:
        return [self[name] for name in self._container if name != "labels"]

    def add_problems(self, problems: Iterable[Problem]) -> None:
        invalid = set(self.errors)
        for problem in problems:
            if (field := self.field_of(problem)) and field not in invalid:
                self.add_error(field, translate(problem.text))

    def _read(self, name: str) -> Value | None:
        text = str(self.data.get(f"{PREFIX}{name}", "")).strip()
        return option_value(name, text) if text else None


class SelectedOptionsForm(OptionsForm):
    """Shows only the options `names`, which start with the `proposed` values."""

    def __init__(
        self,
        submitted: QueryDict,
        options: Mapping[str, Value],
        names: Iterable[str],
        proposed: OptionChanges,
    ) -> None:
        self._names = tuple(names)
        if not any(key.startswith(PREFIX) for key in submitted):
            submitted = QueryDict(mutable=True)
            submitted.update({PREFIX + n: str(v or "") for n, v in proposed.items()})
        super().__init__(submitted, options, {})
        self.is_asked = True

    @property
    def changes(self) -> OptionChanges:
        """Include unchanged options: a request without any gets the recommended."""
        return {**super().changes, **{name: self._read(name) for name in self._names}}

    @property
    def common_options(self) -> list[forms.BoundField]:
        return [self[f"{PREFIX}{name}"] for name in self._names]


def format_field_value(value: Any) -> str:
    """Format a value for a form field, with one label per line."""
    if isinstance(value, Mapping):
        return "\n".join(f"{name}={text}" for name, text in value.items())
    return str(value)

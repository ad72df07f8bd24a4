"""Forms to create and delete a cluster."""

from collections import defaultdict
from collections.abc import Iterable
from typing import Any

from django import forms
from django.utils.translation import gettext_lazy as _

from clusters.core.errors import Problem
from clusters.core.provisioning.defaults import DEFAULT_FLAGS, new_cluster_request
from clusters.core.provisioning.fields import (
    CA_FIELDS,
    CLUSTER_FIELDS,
    with_field_defaults,
)
from clusters.core.request import ClusterRequest
from clusters.core.spec import BootstrapMode
from clusters.forms import entered_options, request_fields, show_default_options
from clusters.queries.texts import translate
from clusters.web.fields import MultipleValueField
from clusters.web.option_forms import BaseOptionsForm
from clusters.web.provisioning.discovery_fields import (
    PREFIX,
    discovery_fields,
    discovery_request,
)
from clusters.web.who_connects import ADDRESS, ANSWER, who_connects_fields

# These are hidden and ignored while TLS is off.
_TLS_SETTINGS = ("server_names", *CA_FIELDS)
# The fields that are always visible; the rest are in a collapsed section.
_BASIC_FIELDS = frozenset(
    {"name", "size", "hosts", ANSWER, ADDRESS, "accept", "tls", *_TLS_SETTINGS}
)
# A link to the form gives a flag as UNTICKED, since one that it omits gets its default.
TICKED, UNTICKED = "on", "false"
INITIAL_VALUES = {
    **dict.fromkeys(DEFAULT_FLAGS, TICKED),
    "bootstrap": BootstrapMode.STATIC.value,
}


class ClusterForm(BaseOptionsForm):
    """All settings of a new cluster; most are optional."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.fields.update(request_fields(CLUSTER_FIELDS))
        self.fields.update(who_connects_fields())
        self.fields["auto_defragment"].widget.attrs["value"] = TICKED
        show_default_options(self.fields, "options.")
        self.fields["size"].required = True
        self.fields["size"].error_messages["required"] = _("Choose a size.")
        self.fields["hosts"] = MultipleValueField(label=_("Hosts"), required=False)
        self.fields["accept"] = MultipleValueField(required=False)
        self.fields["other_version"] = forms.CharField(
            label=_("Another version"),
            max_length=40,
            required=False,
            help_text=_("Any etcd version from 3.4 to 3.7. Overrides the list."),
        )
        self.fields.update(discovery_fields())
        self.add_aria_attributes()

    def to_request(self) -> ClusterRequest:
        """Build the request, treating invalid fields as empty."""
        cleaned = defaultdict(str, self.cleaned_data)
        if not cleaned["tls"]:
            cleaned.update(dict.fromkeys(_TLS_SETTINGS, ""))
        values = with_field_defaults(CLUSTER_FIELDS, cleaned)
        return new_cluster_request(
            **{
                **values,
                "size": cleaned["size"] or 0,
                "version": cleaned["other_version"] or cleaned["version"],
            },
            discovery=discovery_request(values["bootstrap"], cleaned),
            options=entered_options(cleaned, "options."),
        )

    def add_problems(self, problems: Iterable[Problem]) -> None:
        """Add each problem to its field, or else as a non-field error."""
        invalid = set(self.errors)
        for problem in problems:
            field = self.field_of(problem)
            if field not in invalid:
                self.add_error(field or None, translate(problem.text))

    def field_of(self, problem: Problem) -> str:
        """Return the name of the field that shows a problem, or "" if none does."""
        if problem.field == "version" and self.data.get("other_version"):
            return "other_version"
        return super().field_of(problem)

    @property
    def static_note_fields(self) -> list[forms.BoundField]:
        """Return the fields whose notes are outside the re-rendered fragments."""
        rerendered = {
            "hosts",
            ANSWER,
            ADDRESS,
            "accept",
            "bootstrap",
            "discovery.store",
            "discovery.dns",
        }
        return [field for field in self if field.name not in rerendered]

    @property
    def discovery_fields(self) -> dict[str, forms.BoundField]:
        return {
            name.removeprefix(PREFIX): self[name]
            for name in self.fields
            if name.startswith(PREFIX)
        }

    @property
    def has_tls_settings(self) -> bool:
        return any(self.data.get(name) for name in _TLS_SETTINGS)

    @property
    def has_own_token(self) -> bool:
        return self._has("token", "url")

    @property
    def has_own_addresses(self) -> bool:
        return self._has("name_servers", "subnet", "addresses")

    def _has(self, *names: str) -> bool:
        fields = [f"{PREFIX}{name}" for name in names]
        return any(self.errors.get(f) or self.data.get(f) for f in fields)

    def is_setting(self, name: str) -> bool:
        """Return whether a field is in the collapsed settings section."""
        return name in self.fields and name not in _BASIC_FIELDS

    @property
    def changed_settings(self) -> tuple[str, ...]:
        """Return the settings that differ from their initial values."""
        return tuple(
            name
            for name in self.fields
            if self.is_setting(name)
            and self.data.get(name, "") not in {"", INITIAL_VALUES.get(name)}
        )


class DeleteForm(forms.Form):
    """Deletion confirmation: the typed name and the generation that was shown."""

    confirm = forms.CharField(required=False, max_length=100)
    snapshot = forms.BooleanField(required=False, initial=True)
    generation = forms.IntegerField(required=False, widget=forms.HiddenInput)
    key = forms.CharField(required=False, max_length=60, widget=forms.HiddenInput)
    cluster = forms.CharField(required=False, widget=forms.HiddenInput)

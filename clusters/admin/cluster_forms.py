"""Admin forms to create a cluster and to edit its automation settings."""

import uuid
from collections.abc import Iterable
from typing import Any, ClassVar

from django import forms
from django.utils.html import format_html, format_html_join
from django.utils.safestring import SafeString
from django.utils.translation import gettext
from django.utils.translation import gettext_lazy as _

from clusters import queries
from clusters.admin.form_errors import ActionForm, add_action_errors
from clusters.core.errors import SpecError
from clusters.core.etcd.releases import MINOR_RELEASES, known_version
from clusters.core.provisioning.defaults import new_cluster_request
from clusters.core.provisioning.fields import (
    CLUSTER_FIELDS,
    DISCOVERY_FIELDS,
    RequestField,
    with_field_defaults,
)
from clusters.core.quantities import DAY, MINUTE
from clusters.core.request import ClusterRequest, DiscoveryRequest
from clusters.form_edits import EditForm
from clusters.forms import (
    DurationField,
    entered_options,
    option_fields,
    refuse_repeated_options,
    request_fields,
    show_default_options,
)
from clusters.models import Cluster
from clusters.queries.codes import translate_code
from clusters.queries.texts import translate

# Prefixes for nested fields, because admin field names cannot contain dots.
OPTION, DISCOVERY = "option_", "discovery_"
_PREVIEW = "_preview"


class AdminCheckboxes(forms.CheckboxSelectMultiple):
    """Vertically stacked checkboxes in the admin site's style."""

    def __init__(self) -> None:
        super().__init__(attrs={"class": "radiolist"})


class AcceptField(forms.MultipleChoiceField):
    """Accepted warning codes; the checkboxes appear once a warning was raised."""

    def __init__(self, **kwargs: Any) -> None:
        super().__init__(widget=forms.MultipleHiddenInput, **kwargs)

    def valid_value(self, value: str) -> bool:
        return True

    def show_warnings(self, warnings: dict[str, str]) -> None:
        if warnings:
            self.widget = AdminCheckboxes()
            self.choices = list(warnings.items())


class DatalistInput(forms.TextInput):
    """A text input with a list of suggested values."""

    def __init__(self, values: Iterable[str]) -> None:
        super().__init__()
        self.values = list(values)

    def render(
        self, name: str, value: Any, attrs: Any = None, renderer: Any = None
    ) -> SafeString:
        options = format_html_join(
            "", '<option value="{}"></option>', ((v,) for v in self.values)
        )
        known = {**(attrs or {}), "list": f"{name}-values"}
        line = super().render(name, value, known, renderer)
        return format_html(
            '{}<datalist id="{}-values">{}</datalist>', line, name, options
        )


class ClusterCreateForm(ActionForm):
    """Form to create a cluster. The action validates it and sets `action_error`.

    The Preview button shows the form again, with its `plan`.
    """

    plan: queries.PlanPreview | None = None
    key = forms.CharField(label="", widget=forms.HiddenInput, initial=uuid.uuid4)

    class Meta:
        """No model fields: the action creates the row."""

        model = Cluster
        fields: ClassVar[list[str]] = []

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.fields.update(request_fields(CLUSTER_FIELDS))
        for name in ("name", "size", "bootstrap"):
            self.fields[name].required = True
        self.fields["size"].initial = CLUSTER_FIELDS["size"].default
        self.fields["bind_address"].initial = CLUSTER_FIELDS["bind_address"].default
        self.fields["bootstrap"] = _choice_field(CLUSTER_FIELDS["bootstrap"])
        self.fields["accept"] = AcceptField(
            label=_("Accept warnings"),
            required=False,
            help_text=_("Accepted warnings stay listed on the cluster."),
        )
        self._add_discovery()
        for name, field in option_fields(OPTION).items():
            if str(field.label).startswith("--"):
                field.label = format_html("<code>{}</code>", field.label)
            self.fields[name] = field
        show_default_options(self.fields, OPTION)
        self._add_hosts()

    def _add_discovery(self) -> None:
        self.fields.update(request_fields(DISCOVERY_FIELDS, DISCOVERY))
        stores = [(s.name, f"{s.name} ({s.protocol})") for s in queries.store_list()]
        self.fields[f"{DISCOVERY}store"] = forms.ChoiceField(
            label=_("Discovery store"),
            choices=[("", _("a store on the same host")), *stores],
            required=False,
            help_text=_("For discovery_v2 and discovery_v3."),
        )
        self.fields[f"{DISCOVERY}dns"] = _choice_field(DISCOVERY_FIELDS["dns"])

    def _add_hosts(self) -> None:
        hosts = queries.host_list()
        installed = {version for host in hosts for version in host.versions}
        known = {version for text in installed if (version := known_version(text))}
        newest = (line.newest for line in reversed(MINOR_RELEASES.values()))
        suggestions = dict.fromkeys(map(str, (*sorted(known, reverse=True), *newest)))
        self.fields["version"].widget = DatalistInput(suggestions)
        usable = [host.name for host in hosts if host.usable]
        self.fields["hosts"] = forms.MultipleChoiceField(
            label=_("Hosts"),
            choices=[(host.name, _host_label(host)) for host in hosts],
            initial=usable if len(usable) == 1 else [],
            required=False,
            widget=AdminCheckboxes,
        )

    def _post_clean(self) -> None:
        """Skip model validation so that the action reports each problem once."""

    def clean(self) -> dict[str, Any]:
        cleaned: dict[str, Any] = super().clean() or {}
        refuse_repeated_options(self, OPTION, {})
        error = self.action_error
        if _PREVIEW in self.data and not self.errors:
            try:
                self.plan = queries.preview_cluster(self.cluster_request())
            except SpecError as refusal:
                error = refusal
        if self.plan or isinstance(error, SpecError):
            self._show_warnings()
        add_action_errors(self, error, {"options.": OPTION, "discovery.": DISCOVERY})
        return cleaned

    def is_valid(self) -> bool:
        """Keep the admin site from saving a preview."""
        return super().is_valid() and _PREVIEW not in self.data

    def cluster_request(self) -> ClusterRequest:
        cleaned = self.cleaned_data
        discovery = {
            name: cleaned.get(f"{DISCOVERY}{name}") for name in DISCOVERY_FIELDS
        }
        return new_cluster_request(
            **{
                **with_field_defaults(CLUSTER_FIELDS, cleaned),
                "accept": tuple(cleaned["accept"]),
            },
            options=entered_options(cleaned, OPTION),
            discovery=DiscoveryRequest(
                **with_field_defaults(DISCOVERY_FIELDS, discovery)
            ),
        )

    def _show_warnings(self) -> None:
        """Show a checkbox for each warning, including those already accepted."""
        found = queries.request_warnings(self.cluster_request())
        warnings = {problem.code: translate(problem.text) for problem in found}
        field = self.fields["accept"]
        if isinstance(field, AcceptField):
            field.show_warnings(warnings)


def _choice_field(row: RequestField) -> forms.ChoiceField:
    """Build a choice field; without a default it offers "automatic"."""
    none = [] if row.default else [("", _("automatic"))]
    return forms.ChoiceField(
        label=translate(row.label),
        choices=[*none, *((word, word) for word in row.choices)],
        required=bool(row.default),
        help_text=translate(row.help),
    )


def _host_label(host: queries.HostView) -> str:
    return f"{host.name} ({translate_code(host.kind)}): {_host_status(host)}"


def _host_status(host: queries.HostView) -> str:
    if host.usable is None:
        return gettext("not checked yet")
    if host.usable and host.pullable and not host.versions:
        return gettext("etcd is downloaded")
    return ", ".join(host.versions) or host.reason or gettext("no etcd installed")


class AutomationForm(EditForm, ActionForm):
    """Form for the automation settings."""

    class Meta:
        """The only editable fields; all others are read-only."""

        model = Cluster
        fields: ClassVar[list[str]] = ["hands_off", "replace_after", "free_space_days"]

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        for name, unit in (("replace_after", MINUTE), ("free_space_days", DAY)):
            field = self.fields[name]
            self.fields[name] = DurationField(
                unit=unit, required=False, label=field.label, help_text=field.help_text
            )

    def clean(self) -> dict[str, Any]:
        cleaned: dict[str, Any] = super().clean() or {}
        add_action_errors(self, self.action_error)
        return cleaned

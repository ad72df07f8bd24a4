"""Admin forms to create, change and delete a discovery store."""

import uuid
from typing import Any, ClassVar, cast

from django import forms
from django.utils.html import format_html
from django.utils.safestring import SafeString
from django.utils.translation import gettext
from django.utils.translation import gettext_lazy as _

from clusters import queries
from clusters.admin.cluster_forms import AcceptField
from clusters.admin.form_errors import ActionForm, add_action_errors
from clusters.core.discovery_config import StoreAccess
from clusters.core.errors import SpecError
from clusters.core.provisioning.fields import (
    ACCESS_FIELDS,
    EXTERNAL_STORE_FIELDS,
    MANAGED_STORE_FIELDS,
    STORE_FIELDS,
    with_field_defaults,
)
from clusters.core.request import StoreRequest
from clusters.form_edits import EditForm
from clusters.forms import request_fields
from clusters.models import Store
from clusters.queries.texts import translate

# The client key is renamed because other forms use `key` as the idempotency key.
_CLIENT_KEY_FIELD = "secret_key"
MANAGED_FIELD_NAMES = tuple(MANAGED_STORE_FIELDS)
EXTERNAL_FIELD_NAMES = (
    *EXTERNAL_STORE_FIELDS,
    *(_CLIENT_KEY_FIELD if name == "key" else name for name in ACCESS_FIELDS),
)


class PemTextarea(forms.Textarea):
    """A write-only text area: its value is never rendered, even after an error."""

    def get_context(self, name: str, value: Any, attrs: Any) -> dict[str, Any]:
        return super().get_context(name, None, attrs)

    def render(
        self, name: str, value: Any, attrs: Any = None, renderer: Any = None
    ) -> SafeString:
        """Mark a value that was left out, so that the form can ask for it again."""
        area = super().render(name, value, attrs, renderer)
        if not value:
            return area
        return format_html(
            '{}<input type="hidden" name="cleared-{}" value="on">', area, name
        )


class StoreForm(ActionForm):
    """Form to create a managed store on a host or register an external one."""

    once = forms.CharField(label="", widget=forms.HiddenInput, initial=uuid.uuid4)

    class Meta:
        """No model fields: the action creates the row."""

        model = Store
        fields: ClassVar[list[str]] = []

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.fields.update(request_fields(STORE_FIELDS | ACCESS_FIELDS))
        self.fields[_CLIENT_KEY_FIELD] = self.fields.pop("key")
        self.fields["name"].required = True
        self.fields["protocol"] = forms.ChoiceField(
            label=_("Protocol"),
            choices=[(word, word) for word in STORE_FIELDS["protocol"].choices],
            help_text=translate(STORE_FIELDS["protocol"].help),
        )
        hosts = [(host.name, host.name) for host in queries.host_list()]
        self.fields["host"] = forms.ChoiceField(
            label=_("Host"), choices=[("", "-"), *hosts], required=False
        )
        for name in ("ca", "cert", _CLIENT_KEY_FIELD):
            self.fields[name].widget = PemTextarea({"rows": 3})
        self.fields["password"] = forms.CharField(
            label=_("Password"),
            required=False,
            strip=False,
            widget=forms.PasswordInput({"autocomplete": "new-password"}),
            help_text=translate(ACCESS_FIELDS["password"].help),
        )

    def _post_clean(self) -> None:
        """Skip model validation so that the action reports each problem once."""

    def clean(self) -> dict[str, Any]:
        cleaned: dict[str, Any] = super().clean() or {}
        if any(cleaned.get(name) for name in EXTERNAL_FIELD_NAMES):
            self._reject_mixed_fields(cleaned)
        for name in self.fields:
            if self.data.get(f"cleared-{name}") and not self.data.get(name):
                self.add_error(name, _CLEARED)
        add_action_errors(self, self.action_error, {"key": _CLIENT_KEY_FIELD})
        return cleaned

    def _reject_mixed_fields(self, cleaned: dict[str, Any]) -> None:
        if not cleaned.get("member_url"):
            message = gettext("Required for an existing store.")
            self.add_error("member_url", message)
        for name in MANAGED_FIELD_NAMES:
            if cleaned.get(name):
                self.add_error(name, _MIXED)

    def store_request(self) -> StoreRequest:
        cleaned = self.cleaned_data
        access = with_field_defaults(
            ACCESS_FIELDS, {**cleaned, "key": cleaned[_CLIENT_KEY_FIELD]}
        )
        return StoreRequest(
            **with_field_defaults(STORE_FIELDS, cleaned), access=StoreAccess(**access)
        )


_CLEARED = _(
    "This value was cleared after the previous error. Enter it again, or save once "
    "more to leave it empty."
)
_MIXED = _(
    "Only for a store that the panel runs. Remove this value, or the address and "
    "credentials of the existing store."
)


class AnonymousAccessForm(EditForm, ActionForm):
    """Form for a store's only editable setting, anonymous access."""

    class Meta:
        """All other fields are read-only."""

        model = Store
        fields: ClassVar[list[str]] = ["anonymous"]

    def clean(self) -> dict[str, Any]:
        cleaned: dict[str, Any] = super().clean() or {}
        add_action_errors(self, self.action_error)
        return cleaned


class StoreDeleteForm(forms.Form):
    """Deletion confirmation: the store's name, validated by the action."""

    confirm = forms.CharField(
        required=False,
        label_suffix="",
        widget=forms.TextInput({"autocomplete": "off", "spellcheck": "false"}),
    )
    accept = AcceptField(required=False, label=_("Accept warnings"))

    def add_problems(self, error: SpecError) -> None:
        warnings = {p.code: translate(p.text) for p in error.problems if p.can_accept}
        cast(AcceptField, self.fields["accept"]).show_warnings(warnings)
        for problem in error.problems:
            if not problem.can_accept:
                self.add_error("confirm", translate(problem.text))

"""Forms for backup destinations."""

from collections.abc import Iterable
from typing import Any

from django import forms
from django.utils.translation import gettext_lazy as _

from clusters.core.audit.redaction import has_azure_secret
from clusters.core.backups.azure_addresses import names_azure, no_container_error
from clusters.core.backups.destination_fields import (
    CREDENTIAL_FIELDS,
    DESTINATION_FIELDS,
    SECRET_FIELDS,
)
from clusters.core.backups.destinations import (
    DestinationRequest,
    build_destination_request,
)
from clusters.core.errors import Problem
from clusters.forms import request_fields
from clusters.queries.texts import translate

FOLDER, BUCKET, AZURE = "folder", "bucket", "azure"
_S3_FIELDS = ("region", "virtual_host", "access_key")
_KEY_FIELDS = ("access_key", "secret_key")
# The page hides these, but the browser still sends what was typed there.
_HIDDEN_FIELDS = {
    FOLDER: ("endpoint", "ca", "account", *_S3_FIELDS, *CREDENTIAL_FIELDS),
    BUCKET: ("account",),
    AZURE: _S3_FIELDS,
}


class _RedactedField(forms.BoundField):
    """Shows its value again without a pasted SAS token or connection string."""

    @property
    def has_secret(self) -> bool:
        return has_azure_secret(str(self.data))

    def value(self) -> Any:
        if not self.has_secret:
            return super().value()
        url = self.data.partition("?")[0]
        return "" if has_azure_secret(url) else url


class _CredentialsForm(forms.Form):
    """A form with a destination's credentials."""

    bound_field_class = _RedactedField

    def get_values(self) -> dict[str, Any]:
        """Return the fields of a destination, treating invalid ones as empty."""
        values = {
            name: self.cleaned_data.get(name) or row.default
            for name, row in DESTINATION_FIELDS.items()
            if name in self.fields
        }
        hidden = _KEY_FIELDS if values["machine_identity"] else ()
        return values | dict.fromkeys(hidden, "")

    def add_problems(self, problems: Iterable[Problem]) -> None:
        """Add each problem to its field."""
        invalid = set(self.errors)
        for problem in problems:
            if problem.field not in invalid:
                self.add_error(problem.field, translate(problem.text))


class DestinationForm(_CredentialsForm):
    """All settings of a new destination; `kind` decides which ones apply."""

    kind = forms.CharField(label=_("Location"), max_length=20, required=False)
    name = forms.CharField(
        label=_("Name"),
        max_length=100,
        required=False,
        help_text=_("Lowercase letters, digits and hyphens."),
    )
    encrypt = forms.CharField(label=_("Encryption"), max_length=20, required=False)
    weekly_drill = forms.BooleanField(
        label=_("Test each cluster's recovery from here once a week"), required=False
    )
    passphrase_again = forms.CharField(
        label=_("Repeat the passphrase"),
        max_length=DESTINATION_FIELDS["passphrase"].max_length,
        required=False,
        strip=False,
        help_text=_(
            "If the passphrase is lost, only this panel can decrypt the copies."
        ),
    )

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.fields.update(request_fields(DESTINATION_FIELDS))
        for name in SECRET_FIELDS:
            self.fields[name].strip = False  # type: ignore[attr-defined]  # a text
        self.fields["passphrase"].help_text = _(
            "Required to decrypt the copies on another panel. It cannot be changed."
        )
        kind = self.data.get("kind", "")
        self.chosen_kind = kind if kind in _HIDDEN_FIELDS else FOLDER

    @property
    def encrypts(self) -> bool:
        """Return whether to encrypt; without a choice, whether a passphrase is
        given.
        """
        choice = self.data.get("encrypt")
        return choice != "no" if choice else bool(self.data.get("passphrase"))

    def clean(self) -> None:
        """Require a passphrase to encrypt: it is never sent back, so empty is not
        "no".
        """
        if not self.encrypts:
            self.cleaned_data["passphrase"] = ""
        elif not self.data.get("passphrase"):
            self.add_error("passphrase", _("Enter a passphrase to encrypt the copies."))
        elif "encrypt" in self.data and self.data["passphrase"] != self.data.get(
            "passphrase_again"
        ):
            self.add_error("passphrase_again", _("The two passphrases differ."))
        if address := self.cleaned_data.get("address"):
            self._check_kind(address)

    def _check_kind(self, address: str) -> None:
        if self.chosen_kind != FOLDER and names_azure(self.to_request()):
            self.chosen_kind = AZURE
        elif self.chosen_kind == AZURE and address.startswith(("http://", "https://")):
            self.add_error("account", _("Enter the storage account of this URL."))
        elif self.chosen_kind == AZURE:
            self.add_problems(no_container_error().problems)
        elif self.chosen_kind == FOLDER and not address.startswith("/"):
            message = _("A folder begins with /. Otherwise, choose S3 or Azure above.")
            self.add_error("address", message)

    def to_request(self) -> DestinationRequest:
        values = self.get_values() | {"name": self.cleaned_data.get("name", "")}
        for name in _HIDDEN_FIELDS[self.chosen_kind]:
            values[name] = DESTINATION_FIELDS[name].default
        return build_destination_request(values)


class AccessKeyForm(_CredentialsForm):
    """New credentials for a bucket."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.fields.update(request_fields(CREDENTIAL_FIELDS))

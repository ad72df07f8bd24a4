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
    ENCRYPTS_BY_DEFAULT,
    DestinationRequest,
    build_destination_request,
)
from clusters.core.errors import PanelError, Problem
from clusters.core.text import say
from clusters.form_edits import EditForm
from clusters.forms import request_fields
from clusters.live_reads import errors as live_read_errors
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
# The field that a failed test points to, by its code. The default is the address.
_FAILED_FIELDS = {
    **dict.fromkeys(("passphrase_wrong", "key_too_costly"), "passphrase"),
    "key_file_differs": "passphrase",  # of a kept key
    **dict.fromkeys(("passphrase_missing", "place_open"), "encrypt"),
    "identity_unavailable": "machine_identity",
    "region_wrong": "region",
}
_SERVER_CODES = (
    *("endpoint_wrong", "place_silent", "place_failed"),
    *("place_unsupported", "place_not_allowed"),
)
# The test itself could not run.
_PANEL_CODES = (
    *live_read_errors.CODES,
    *("live_read_failed", "database_unavailable", "secret_key_lost", "throttled"),
)
# An error's own advice is for a destination that was added, and that the panel retries.
_ADVICE = {
    "folder_missing": say("Correct the path, create the folder, or mount its disk."),
    "passphrase_wrong": say(
        "Enter the passphrase that it was set up with, or choose another folder."
    ),
    "passphrase_missing": say(
        "Choose “Encrypt the copies” and enter their passphrase, or choose another "
        "folder."
    ),
    "place_open": say("Choose “Do not encrypt”, or choose another folder."),
    "place_key_missing": say("Put the file back, or choose another folder."),
    "place_unknown": say("Upgrade the panel, or choose another folder."),
    "key_too_costly": say(
        "Try again. If it keeps failing, the key was locked for a faster machine: "
        "decrypt etcdpanel-key.age with age, and encrypt it again with age -p on this "
        "machine."
    ),
    "region_wrong": say("Enter the bucket's region."),
    "endpoint_wrong": say(
        "Check the location chosen above, and enter the URL of the server's API "
        "without the bucket or container."
    ),
    "place_silent": say(
        "Check the address, and that the panel's workers can reach it."
    ),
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
        choice = self.data.get("encrypt")
        return choice != "no" if choice else ENCRYPTS_BY_DEFAULT

    @property
    def invalid_fields(self) -> list[forms.BoundField]:
        return [field for field in self if field.errors]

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

    def add_test_failure(self, error: PanelError) -> None:
        """Show the error at the field that can correct it, if any can."""
        field, advice = self._find_failed_field(error), _ADVICE.get(error.code)
        if field == "ca":
            advice = say("Enter the certificate of the CA that signed the server's.")
        text = translate(error.text)
        if not text.endswith((".", "。")):  # it ends with a quoted cause
            text += "."
        self.add_error(field, f"{text} {translate(advice or error.advice)}".rstrip())

    def _find_failed_field(self, error: PanelError) -> str | None:
        if error.code in _PANEL_CODES:
            return None
        values = self.get_values()
        if self.chosen_kind != FOLDER and error.code == "place_refused":
            return "machine_identity" if values["machine_identity"] else "secret_key"
        if self.chosen_kind != FOLDER and error.code in _SERVER_CODES:
            if "UnknownIssuer" in str(error):
                return "ca"
            return "endpoint" if values["endpoint"] else "address"
        return _FAILED_FIELDS.get(error.code, "address")

    def to_request(self) -> DestinationRequest:
        values = self.get_values() | {"name": self.cleaned_data.get("name", "")}
        for name in _HIDDEN_FIELDS[self.chosen_kind]:
            values[name] = DESTINATION_FIELDS[name].default
        return build_destination_request(values | {"encryption": self.encrypts})


class AccessKeyForm(EditForm, _CredentialsForm):
    """New credentials for a bucket."""

    # Saving replaces the credentials of either kind.
    strict_fields = ("machine_identity",)

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.fields.update(request_fields(CREDENTIAL_FIELDS))

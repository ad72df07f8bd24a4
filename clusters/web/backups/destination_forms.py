"""Forms for backup destinations."""

from collections import defaultdict
from collections.abc import Iterable
from typing import Any

from django import forms
from django.utils.translation import gettext_lazy as _

from clusters.core.backups.destination_fields import DESTINATION_FIELDS, SECRET_FIELDS
from clusters.core.backups.destinations import (
    DestinationRequest,
    build_destination_request,
)
from clusters.core.errors import Problem
from clusters.forms import request_fields
from clusters.queries.texts import translate

FOLDER, BUCKET = "folder", "bucket"
_BUCKET_FIELDS = (
    *("endpoint", "region", "virtual_host", "ca"),
    *("access_key", "secret_key"),
)


class DestinationForm(forms.Form):
    """All settings of a new destination; `kind` decides which ones apply."""

    kind = forms.CharField(label=_("Location"), max_length=20, required=False)
    name = forms.CharField(
        label=_("Name"),
        max_length=100,
        required=False,
        help_text=_("Lowercase letters, digits and hyphens."),
    )
    encrypt = forms.CharField(label=_("Encryption"), max_length=20, required=False)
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

    @property
    def is_bucket(self) -> bool:
        return self.data.get("kind") == BUCKET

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
        address = self.cleaned_data.get("address", "")
        if not self.is_bucket and address and not address.startswith("/"):
            message = _("A folder begins with /. For a bucket, choose “An S3 bucket”.")
            self.add_error("address", message)

    def to_request(self) -> DestinationRequest:
        """Build the request, treating invalid fields as empty."""
        cleaned = defaultdict(str, self.cleaned_data)
        values = {
            name: cleaned[name] or row.default
            for name, row in DESTINATION_FIELDS.items()
        }
        if not self.is_bucket:
            values |= {
                name: DESTINATION_FIELDS[name].default for name in _BUCKET_FIELDS
            }
        return build_destination_request({**values, "name": cleaned["name"]})

    def add_problems(self, problems: Iterable[Problem]) -> None:
        """Add each problem to its field."""
        invalid = set(self.errors)
        for problem in problems:
            if problem.field not in invalid:
                self.add_error(problem.field, translate(problem.text))


class AccessKeyForm(forms.Form):
    """A new access key for a bucket."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        rows = {name: DESTINATION_FIELDS[name] for name in ("access_key", "secret_key")}
        self.fields.update(request_fields(rows))

    def add_problems(self, problems: Iterable[Problem]) -> None:
        for problem in problems:
            self.add_error(problem.field, translate(problem.text))

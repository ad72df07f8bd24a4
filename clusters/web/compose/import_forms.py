"""The Compose import form."""

from collections import defaultdict
from collections.abc import Iterable
from typing import Any

from django import forms
from django.utils.translation import gettext_lazy as _

from clusters.core.compose.tokens import TokenChoice
from clusters.core.errors import Problem
from clusters.core.provisioning.fields import CLUSTER_FIELDS
from clusters.forms import request_field
from clusters.queries import ProvisioningEnvironment
from clusters.queries.compose.import_preview import ImportView, read_import
from clusters.queries.texts import translate
from clusters.web.fields import MultipleValueField
from clusters.web.who_connects import ADDRESS, ANSWER, who_connects_fields

KEEP = TokenChoice.KEEP.value


class ImportForm(forms.Form):
    """A Compose file, plus the settings that it does not define."""

    compose = forms.CharField(
        label=_("Compose file"),
        required=False,
        help_text=_(
            "Its etcd services become one cluster. Other services are not started."
        ),
    )
    env_file = forms.CharField(
        label=_("Variables (.env)"),
        required=False,
        help_text=_(
            "Needed if the file uses variables such as ${PORT}. Only values that "
            "etcd's services use are read, and a password is never shown again."
        ),
    )
    name = forms.CharField(label=_("Name"), max_length=100, required=False)
    version = forms.CharField(
        label=_("Version"),
        max_length=40,
        required=False,
        help_text=_("Default: the version of the images in the file."),
    )
    service = forms.CharField(
        label=_("Service"),
        max_length=100,
        required=False,
        help_text=_(
            "If the file has several clusters: a service of the one to import."
        ),
    )
    host = forms.CharField(label=_("Host"), max_length=60, required=False)
    discovery = forms.CharField(
        label=_("Discovery token in the file"), max_length=20, required=False
    )
    accept = MultipleValueField(required=False)

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.fields.update(who_connects_fields())
        self.fields["auto_defragment"] = request_field(
            CLUSTER_FIELDS["auto_defragment"]
        )
        for name, field in self.fields.items():
            field.widget.attrs["aria-describedby"] = f"notes-{name} help-{name}"

    @property
    def has_file(self) -> bool:
        return bool(self.data.get("compose", "").strip())

    @property
    def accepted(self) -> tuple[str, ...]:
        return tuple(self.cleaned_data.get("accept") or ())

    def is_setting(self, name: str) -> bool:
        """Return whether a field is in the collapsed settings section."""
        return name in {"env_file", "version", "service"}

    @property
    def changed_settings(self) -> tuple[str, ...]:
        """Return the settings that were filled in."""
        return tuple(n for n in self.fields if self.is_setting(n) and self.data.get(n))

    def read(
        self, environment: ProvisioningEnvironment, bind_address: str = ""
    ) -> ImportView:
        cleaned = defaultdict(str, self.cleaned_data)
        return read_import(
            self.data.get("compose", ""),
            name=cleaned["name"],
            version=cleaned["version"],
            hosts=(cleaned["host"],) if cleaned["host"] else (),
            discovery=cleaned["discovery"] or KEEP,
            env_file=self.data.get("env_file", ""),
            service=cleaned["service"],
            bind_address=bind_address,
            accept=self.accepted,
            auto_defragment=bool(cleaned["auto_defragment"]),
            environment=environment,
        )

    def add_problems(self, problems: Iterable[Problem]) -> None:
        """Add each problem to its field, defaulting to the Compose file field."""
        for problem in problems:
            message = translate(problem.text)
            field = self.field_of(problem)
            if message not in self.errors.get(field, ()):
                self.add_error(field, message)

    def field_of(self, problem: Problem) -> str:
        name = {"hosts": "host"}.get(problem.field, problem.field)
        return name if name in self.fields else "compose"

    @property
    def static_note_fields(self) -> list[forms.BoundField]:
        """Return the fields whose notes are outside the re-rendered fragments."""
        rerendered = {"accept", "discovery", "host", ANSWER, ADDRESS}
        return [field for field in self if field.name not in rerendered]

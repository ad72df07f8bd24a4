"""Forms to create and delete a managed or external discovery store."""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import Any

from django import forms
from django.utils.translation import gettext_lazy as _

from clusters.core.discovery_config import StoreAccess
from clusters.core.errors import Problem
from clusters.core.provisioning.fields import (
    ACCESS_FIELDS,
    EXTERNAL_STORE_FIELDS,
    MANAGED_STORE_FIELDS,
    STORE_FIELDS,
    with_field_defaults,
)
from clusters.core.request import StoreRequest
from clusters.core.spec import LOOPBACK
from clusters.forms import request_fields
from clusters.queries.texts import translate
from clusters.web.fields import MultipleValueField

MANAGED, EXTERNAL = "managed", "external"

# A managed store is a single-member cluster, so its problems use cluster field names.
_FIELD_ALIASES = {
    "hosts": "host",
    "client_ports": "client_port",
    "peer_ports": "peer_port",
    "member_names": "name",
    "key": "client_key",
}
# The collapsed settings of a managed store.
_SETTINGS = tuple(
    name for name in MANAGED_STORE_FIELDS if name not in {"host", "accept"}
)


class StoreForm(forms.Form):
    """All settings of a new store; `kind` decides which ones apply."""

    kind = forms.CharField(label=_("Run by"), max_length=20, required=False)

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.fields.update(request_fields(STORE_FIELDS | ACCESS_FIELDS))
        self.fields["accept"] = MultipleValueField(required=False)
        # Renamed because `key` is the page's idempotency key.
        self.fields["client_key"] = self.fields.pop("key")
        for name, field in self.fields.items():
            field.widget.attrs["aria-describedby"] = f"notes-{name} help-{name}"
            field.widget.attrs.setdefault("autocomplete", "off")

    @property
    def is_external(self) -> bool:
        return self.data.get("kind") == EXTERNAL

    def to_request(self) -> StoreRequest:
        """Build the request, treating invalid fields as empty."""
        cleaned = defaultdict(str, self.cleaned_data)
        if self.is_external:
            return _external_request(cleaned)
        plain = {name: STORE_FIELDS[name] for name in ("name", "protocol")}
        return StoreRequest(
            **with_field_defaults(plain | MANAGED_STORE_FIELDS, cleaned)
        )

    def add_problems(self, problems: Iterable[Problem]) -> None:
        """Add each problem to its field, or else as a non-field error."""
        invalid = set(self.errors)
        for problem in problems:
            field = self.field_of(problem)
            if field not in invalid:
                self.add_error(field or None, translate(problem.text))

    def field_of(self, problem: Problem) -> str:
        name = _FIELD_ALIASES.get(problem.field, problem.field)
        return name if name in self.fields else ""

    @property
    def static_note_fields(self) -> list[forms.BoundField]:
        """Return the fields whose notes are outside the re-rendered fragments."""
        rerendered = {"accept", "host"}
        return [field for field in self if field.name not in rerendered]

    @property
    def changed_settings(self) -> tuple[str, ...]:
        """Return the collapsed settings that were filled in."""
        given = (name for name in _SETTINGS if self.data.get(name))
        return tuple(name for name in given if self.data[name] != LOOPBACK)

    def is_setting(self, name: str) -> bool:
        """Return whether a field is in the collapsed settings section."""
        return name in _SETTINGS

    @property
    def has_access(self) -> bool:
        return self._has("user", "password", "ca", "cert", "client_key")

    def _has(self, *names: str) -> bool:
        return any(self.errors.get(name) or self.data.get(name) for name in names)


def _external_request(cleaned: Mapping[str, Any]) -> StoreRequest:
    plain = {name: STORE_FIELDS[name] for name in ("name", "protocol")}
    access = with_field_defaults(
        ACCESS_FIELDS, {**cleaned, "key": cleaned["client_key"]}
    )
    return StoreRequest(
        **with_field_defaults(plain | EXTERNAL_STORE_FIELDS, cleaned),
        access=StoreAccess(**access),
    )


class RemoveStoreForm(forms.Form):
    """Deletion confirmation by typing the name."""

    confirm = forms.CharField(required=False, max_length=100)

"""The form of a discovery store: one that the panel runs, or one that is there."""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import Any

from django import forms
from django.utils.translation import gettext_lazy as _

from clusters.core.errors import Problem
from clusters.core.meeting import StoreAccess
from clusters.core.request import StoreRequest
from clusters.core.request_fields import (
    ACCESS_FIELDS,
    EXTERNAL_STORE_FIELDS,
    MANAGED_STORE_FIELDS,
    STORE_FIELDS,
    with_field_defaults,
)
from clusters.core.spec import LOOPBACK
from clusters.forms import request_fields
from clusters.queries.texts import translate
from clusters.web.fields import MultipleValueField

MANAGED, EXTERNAL = "managed", "external"

# A store that the panel runs is a cluster of one member; its problems come by the
# names that clusters have.
_FIELD_ALIASES = {
    "hosts": "host",
    "client_ports": "client_port",
    "peer_ports": "peer_port",
    "member_names": "name",
    "key": "client_key",
}
# Of a store that the panel runs: one click away.
_SETTINGS = tuple(
    name for name in MANAGED_STORE_FIELDS if name not in {"host", "accept"}
)


class StoreForm(forms.Form):
    """Everything one can say of a new store; `kind` decides what counts."""

    kind = forms.CharField(label=_("Run by"), max_length=20, required=False)

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self.fields.update(request_fields(STORE_FIELDS | ACCESS_FIELDS))
        self.fields["accept"] = MultipleValueField(required=False)
        # A page that is sent with `key` has asked once: see idempotency.
        self.fields["client_key"] = self.fields.pop("key")
        for name, field in self.fields.items():
            field.widget.attrs["aria-describedby"] = f"notes-{name} help-{name}"
            field.widget.attrs.setdefault("autocomplete", "off")

    @property
    def is_external(self) -> bool:
        return self.data.get("kind") == EXTERNAL

    def to_request(self) -> StoreRequest:
        """The request; what could not be read is as if it had been left empty."""
        cleaned = defaultdict(str, self.cleaned_data)
        if self.is_external:
            return _external_request(cleaned)
        plain = {name: STORE_FIELDS[name] for name in ("name", "protocol")}
        return StoreRequest(
            **with_field_defaults(plain | MANAGED_STORE_FIELDS, cleaned)
        )

    def add_problems(self, problems: Iterable[Problem]) -> None:
        """Show each problem beside its field; what has no field stands at the top."""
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
        """Fields whose notes stand alone, not within a part that is drawn anew."""
        rerendered = {"accept", "host"}
        return [field for field in self if field.name not in rerendered]

    @property
    def changed_settings(self) -> tuple[str, ...]:
        """What was filled in of the settings that are closed at first."""
        given = (name for name in _SETTINGS if self.data.get(name))
        return tuple(name for name in given if self.data[name] != LOOPBACK)

    def is_setting(self, name: str) -> bool:
        """Whether a field is among those settings."""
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
    """The name, typed once more."""

    confirm = forms.CharField(required=False, max_length=100)

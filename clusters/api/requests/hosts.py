"""Request serializers for hosts."""

from typing import Any

from clusters.api.fields import (
    StrictBooleanField,
    StrictCharField,
    StrictSerializer,
    StringListField,
)
from clusters.api.requests.base import text_parameter
from clusters.core.hosts.fields import HOST_FIELDS, SECRET_FIELDS


class _SettingsBody(StrictSerializer):
    """The settings of a host. Null is the same as an empty value."""

    def get_fields(self) -> dict[str, Any]:
        settings = {
            name: StrictCharField(
                required=False,
                allow_blank=True,
                allow_null=True,
                max_length=row.max_input_length,
                write_only=name in SECRET_FIELDS,
                help_text=str(row.help),
            )
            for name, row in HOST_FIELDS.items()
        }
        return super().get_fields() | settings

    def validate(self, attrs: dict[str, Any]) -> dict[str, Any]:
        return {name: "" if value is None else value for name, value in attrs.items()}


class HostBody(_SettingsBody):
    """A machine with SSH and systemd, a Docker engine, or a worker's machine."""

    name = StrictCharField(help_text="Lowercase letters, digits and hyphens.")
    kind = StrictCharField(help_text="systemd (or ssh), docker or process.")


class HostChangeBody(_SettingsBody):
    """The settings to change. The name and the kind cannot be changed."""

    is_drained = StrictBooleanField(
        required=False,
        help_text="False lets the host get new members again. True moves no members.",
    )
    accept = StringListField(
        required=False, help_text="Codes of the warnings that you accept."
    )


class HostDeleteQuery(StrictSerializer):
    """Accepted warnings about removing a host."""

    accept = text_parameter(
        "`host_has_data`, to give up the retained data of former members.",
        max_length=300,
    )

"""Request serializers for the connection to an external cluster."""

from typing import Any

from django.utils.translation import gettext_lazy

from clusters.api.fields import (
    BoundedDictField,
    StrictCharField,
    StrictIntegerField,
    StrictSerializer,
    StringListField,
)
from clusters.api.requests.base import flag_parameter, optional_list
from clusters.core.external.metrics_urls import format_metrics_urls
from clusters.core.external.request import (
    CA_TOO_LONG,
    MAX_ENDPOINT_LENGTH,
    MAX_ENDPOINTS,
    MAX_LOGIN_LENGTH,
    MAX_PEM_LENGTH,
)

_ENDPOINTS = (
    f"Up to {MAX_ENDPOINTS} client URLs. The default port is 2379, and the default "
    "scheme is https if TLS settings are given."
)


def _setting(help_text: str, **options: Any) -> StrictCharField:
    return StrictCharField(
        required=False,
        allow_blank=True,
        allow_null=True,
        help_text=help_text,
        **options,
    )


def _endpoints(*, required: bool) -> StringListField:
    return StringListField(
        max_item_length=MAX_ENDPOINTS * MAX_ENDPOINT_LENGTH,
        required=required,
        help_text=_ENDPOINTS,
    )


class ConnectQuery(StrictSerializer):
    """Parameters for testing the settings of a connection."""

    dry_run = flag_parameter("Return what a worker finds there, and save nothing.")


class _ConnectionBody(StrictSerializer):
    """The settings of a connection. Null is the same as an empty value."""

    ca = _setting(
        "The CA certificates that signed the members' certificates, as PEM. Default: "
        "the system's CAs.",
        error_messages={"max_length": gettext_lazy(CA_TOO_LONG.template)},
        max_length=MAX_PEM_LENGTH,
        write_only=True,
    )
    certificate = _setting(
        "The client certificate and any intermediate CAs, as PEM.",
        max_length=MAX_PEM_LENGTH,
        write_only=True,
    )
    key = _setting(
        "The unencrypted key of the client certificate, as PEM.",
        max_length=MAX_PEM_LENGTH,
        write_only=True,
    )
    user = _setting(
        "An etcd user. Snapshots need the root role.", max_length=MAX_LOGIN_LENGTH
    )
    password = _setting(
        "Kept encrypted, and never shown again.",
        max_length=MAX_LOGIN_LENGTH,
        write_only=True,
    )
    via = _setting("The SSH host to tunnel through. Only an admin can set it.")
    server_name = _setting(
        "The name to expect in the members' certificates. Default: the host of each "
        "endpoint."
    )
    metrics_urls = BoundedDictField(
        child=StrictCharField(max_length=MAX_ENDPOINT_LENGTH, allow_blank=True),
        required=False,
        allow_null=True,
        error_messages={
            "not_a_dict": gettext_lazy(
                "Use an object with endpoints as keys and metrics URLs as values."
            )
        },
        help_text="By endpoint, the scheme, host and port at which its member serves "
        "/metrics, if not at the endpoint. It replaces all stored metrics URLs.",
    )
    accept = optional_list(
        "Codes of warnings to accept: `unencrypted_destination`, `no_snapshots`."
    )

    def validate(self, attrs: dict[str, Any]) -> dict[str, Any]:
        given: dict[str, Any] = {
            name: "" if value is None else value for name, value in attrs.items()
        }
        if "metrics_urls" in given:
            given["metrics_urls"] = format_metrics_urls(attrs["metrics_urls"] or {})
        lists = given.keys() & {"endpoints", "accept"}
        return given | {name: tuple(given[name]) for name in lists}


class ConnectBody(_ConnectionBody):
    """A cluster that already runs, and the credentials to reach it with."""

    name = StrictCharField(help_text="Lowercase letters, digits and hyphens.")
    endpoints = _endpoints(required=True)


class ConnectionChangeBody(_ConnectionBody):
    """The settings to change. An empty value removes one."""

    endpoints = _endpoints(required=False)
    generation = StrictIntegerField(
        required=False,
        help_text="Reject the change if the cluster's generation is no longer this.",
    )

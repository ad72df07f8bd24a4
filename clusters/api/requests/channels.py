"""Request serializers for notification channels and the heartbeat."""

from typing import Any

from clusters.actions.notifications.channels import ChannelRequest
from clusters.api.fields import StrictBooleanField, StrictCharField, StrictSerializer
from clusters.core.network.urls import MAX_URL_LENGTH


class ChannelBody(StrictSerializer):
    """A notification channel."""

    name = StrictCharField(help_text="Up to 60 characters.")
    url = StrictCharField(
        max_length=MAX_URL_LENGTH,
        write_only=True,
        help_text="An http(s) URL for a signed JSON webhook, or an Apprise URL. Stored "
        "encrypted, never shown.",
    )
    min_severity = StrictCharField(
        required=False, help_text="`warning` (the default) or `critical`."
    )
    language = StrictCharField(
        required=False, help_text="The messages' language: `en` (default) or `zh-hans`."
    )
    enabled = StrictBooleanField(required=False, help_text="True by default.")
    send_key_names = StrictBooleanField(
        required=False,
        help_text="Add an alert's `finding`, which may name keys. False by default.",
    )

    def as_request(self) -> ChannelRequest:
        return ChannelRequest(**self.validated_data)


class ChannelChangeBody(ChannelBody):
    """The settings to change; the others are kept."""

    def get_fields(self) -> dict[str, Any]:
        fields = super().get_fields()
        for field in fields.values():
            field.required = False
        return fields


class HeartbeatBody(StrictSerializer):
    """The URL of a service that notifies you when the requests stop."""

    url = StrictCharField(
        max_length=MAX_URL_LENGTH,
        write_only=True,
        help_text="An http(s) URL. Stored encrypted, never shown.",
    )

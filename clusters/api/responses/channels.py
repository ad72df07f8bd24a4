"""Response serializers for notification channels and the heartbeat."""

from rest_framework.serializers import (
    BooleanField,
    CharField,
    DateTimeField,
    IntegerField,
    UUIDField,
)

from clusters.api.responses.base import Answer


class ChannelAnswer(Answer):
    """A notification channel."""

    id = UUIDField()
    name = CharField()
    service = CharField(help_text="`Webhook`, or the name of Apprise's service.")
    redacted_url = CharField(help_text="The scheme and server, without any secret.")
    min_severity = CharField(help_text="`warning` or `critical`.")
    language = CharField()
    enabled = BooleanField()
    state = CharField(help_text="`untested`, `working`, `failing` or `disabled`.")
    error = CharField(help_text="Why the last attempt failed; empty if it succeeded.")
    queued = IntegerField(help_text="The number of alerts that wait to be sent.")
    delivered_at = DateTimeField(allow_null=True, help_text="The last success.")
    failing_since = DateTimeField(allow_null=True)
    created_at = DateTimeField()


class SavedChannelAnswer(ChannelAnswer):
    """A notification channel, with its signing secret if one was just generated."""

    secret = CharField(allow_null=True, help_text="Shown only this once.")


class DeliveryAnswer(Answer):
    """One message to a channel."""

    id = UUIDField(help_text="The `webhook-id` header of every attempt.")
    title = CharField()
    is_test = BooleanField()
    state = CharField(help_text="`pending`, `delivered`, `failed` or `canceled`.")
    alert_count = IntegerField()
    attempts = IntegerField()
    error = CharField(help_text="Why the last attempt failed; empty if it succeeded.")
    created_at = DateTimeField()
    attempted_at = DateTimeField(allow_null=True)
    next_attempt_at = DateTimeField(allow_null=True)


class HeartbeatAnswer(Answer):
    """The heartbeat and its last result."""

    state = CharField(
        help_text="`off`, `waiting`, `working`, `failing`, or `paused` while no worker "
        "evaluates or sends alerts."
    )
    redacted_url = CharField()
    interval_seconds = IntegerField()
    error = CharField(help_text="Why it is failing or paused; otherwise empty.")
    requested_at = DateTimeField(allow_null=True)
    succeeded_at = DateTimeField(allow_null=True)

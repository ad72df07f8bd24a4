"""Response serializers for notification channels and the heartbeat."""

from rest_framework.serializers import CharField

from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described
from clusters.queries.notifications.channels import ChannelRow, DeliveryRow
from clusters.queries.notifications.heartbeat import HeartbeatRow


@derived_from(ChannelRow)
class ChannelAnswer(Answer):
    """A notification channel."""

    service = described("`Webhook`, or the name of Apprise's service.")
    redacted_url = described("The scheme and server, without any secret.")
    min_severity = described("`warning` or `critical`.")
    state = described("`untested`, `working`, `failing` or `disabled`.")
    error = described("Why the last attempt failed; empty if it succeeded.")
    queued = described("The number of alerts that wait to be sent.")
    delivered_at = described("The last success.")


class SavedChannelAnswer(ChannelAnswer):
    """A notification channel, with its signing secret if one was just generated."""

    secret = CharField(allow_null=True, help_text="Shown only this once.")


@derived_from(DeliveryRow)
class DeliveryAnswer(Answer):
    """One message to a channel."""

    id = described("The `webhook-id` header of every attempt.")
    state = described("`pending`, `delivered`, `failed` or `canceled`.")
    error = described("Why the last attempt failed; empty if it succeeded.")


@derived_from(HeartbeatRow)
class HeartbeatAnswer(Answer):
    """The heartbeat and its last result."""

    state = described(
        "`off`, `waiting`, `working`, `failing`, or `paused` while no worker evaluates "
        "or sends alerts."
    )
    error = described("Why it is failing or paused; otherwise empty.")

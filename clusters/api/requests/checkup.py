"""Request serializers for a cluster's check-up."""

from rest_framework.serializers import CharField

from clusters.api.fields import StrictSerializer


class DismissCheckupItemBody(StrictSerializer):
    """The item to dismiss, as the client saw it."""

    fingerprint = CharField(
        required=False,
        max_length=16,
        help_text="The item's fingerprint; refused if it has changed since.",
    )

"""Response serializers for the permission to maintain an external cluster."""

from rest_framework.serializers import BooleanField, CharField, DateTimeField

from clusters.api.responses.base import Answer


class MaintenanceChangeAnswer(Answer):
    """One time that maintenance was allowed or withdrawn."""

    allowed = BooleanField(help_text="Whether maintenance is allowed.")
    actor = CharField(help_text="Who changed the permission.")
    via = CharField(help_text="The interface that they used.")
    at = DateTimeField(help_text="When the permission was changed.")


class MaintenanceAnswer(Answer):
    """The permission to maintain an external cluster."""

    allowed = BooleanField(help_text="Whether maintenance is allowed.")
    changes = MaintenanceChangeAnswer(
        many=True, help_text="The last 20 changes, newest first."
    )

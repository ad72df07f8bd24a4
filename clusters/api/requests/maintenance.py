"""Request serializer for the permission to maintain an external cluster."""

from clusters.api.fields import StrictBooleanField, StrictSerializer


class MaintenanceBody(StrictSerializer):
    """The new permission."""

    allowed = StrictBooleanField(help_text="Whether maintenance is allowed.")

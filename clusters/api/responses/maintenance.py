"""Response serializers for the permission to maintain an external cluster."""

from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described
from clusters.queries.external.maintenance import MaintenanceChangeRow, MaintenanceView


@derived_from(MaintenanceChangeRow)
class MaintenanceChangeAnswer(Answer):
    """One time that maintenance was allowed or withdrawn."""

    allowed = described("Whether maintenance is allowed.")
    actor = described("Who changed the permission.")
    via = described("The interface that they used.")
    at = described("When the permission was changed.")


@derived_from(MaintenanceView)
class MaintenanceAnswer(Answer):
    """The permission to maintain an external cluster."""

    allowed = described("Whether maintenance is allowed.")
    changes = MaintenanceChangeAnswer(
        many=True, help_text="The last 20 changes, newest first."
    )

"""Request serializers for analyses."""

from clusters.api.fields import StrictSerializer
from clusters.api.requests.base import optional_text
from clusters.core.keyspace.limits import MAX_KEY_BYTES


class AnalysisBody(StrictSerializer):
    """What to analyze."""

    snapshot = optional_text(
        "`new`, which needs the Operator role, `latest`, `none` or an ID. By default, "
        "an Operator gets a new one unless the latest is still current."
    )
    compare_with = optional_text("`previous` or a snapshot's ID, to show what grew.")
    prefix = optional_text(
        "Sample only the writes with this prefix.", max_length=4 * MAX_KEY_BYTES
    )

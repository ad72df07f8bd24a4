"""Request serializers for recovery drills."""

from rest_framework.serializers import IntegerField

from clusters.api.fields import StrictBooleanField, StrictSerializer
from clusters.api.requests.audit import ExportQuery, HistoryQuery
from clusters.api.requests.base import (
    MAX_INTEGER,
    PageQuery,
    optional_text,
    text_parameter,
)


class DrillBody(StrictSerializer):
    """The destination to recover from."""

    destination = optional_text(
        "By default, the one whose last drill failed or was longest ago.",
        max_length=100,
    )


class DrillScheduleBody(StrictSerializer):
    """A destination's schedule of drills."""

    weekly_drill = StrictBooleanField(help_text="Drill each cluster once a week.")


class DrillFilterQuery(HistoryQuery):
    """The filters of the results."""

    destination = text_parameter("Only results of this destination.", max_length=100)


class DrillListQuery(DrillFilterQuery, PageQuery):
    """Filters and pagination for the results."""

    before = IntegerField(
        required=False,
        min_value=1,
        max_value=MAX_INTEGER,
        help_text="The cursor in the previous page's `next`.",
    )


class DrillExportQuery(DrillFilterQuery, ExportQuery):
    """The filters and the format of an export."""

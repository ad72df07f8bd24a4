"""Request serializers for operations and their logs."""

from rest_framework import serializers

from clusters.api.fields import StrictSerializer
from clusters.api.requests.base import (
    MAX_INTEGER,
    PageQuery,
    choice_parameter,
    text_parameter,
)
from clusters.models.operation import OperationState

MAX_EVENT_PAGE_SIZE = 1000


class OperationListQuery(PageQuery):
    """Filters and pagination for the operation list."""

    cluster = text_parameter("Only operations of this cluster.", max_length=40)
    state = choice_parameter("Only operations in this state.", OperationState.values)
    before = serializers.UUIDField(
        required=False, help_text="The last operation on the previous page."
    )


class RetryQuery(StrictSerializer):
    """Options for retrying an operation."""

    snapshot = serializers.BooleanField(
        default=True,
        help_text="False: continue without the safety snapshot at which the operation "
        "stopped.",
    )


class EventsQuery(StrictSerializer):
    """The range of log lines to return."""

    after = serializers.IntegerField(
        default=0,
        min_value=0,
        max_value=MAX_INTEGER,
        help_text="Only lines after this number. On a stream, Last-Event-ID takes "
        "precedence.",
    )
    limit = serializers.IntegerField(
        default=500,
        min_value=1,
        max_value=MAX_EVENT_PAGE_SIZE,
        help_text="Maximum number of lines per page. Ignored for streams.",
    )

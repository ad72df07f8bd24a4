"""Query parameter serializers shared by several endpoints."""

from rest_framework import serializers

from clusters.api.fields import StrictSerializer

PAGE_SIZE = 50
MAX_PAGE_SIZE = 200
MAX_INTEGER = 2**31 - 1


class NoQuery(StrictSerializer):
    """No parameters."""


class PageQuery(StrictSerializer):
    """Pagination parameters."""

    limit = serializers.IntegerField(
        default=PAGE_SIZE,
        min_value=1,
        max_value=MAX_PAGE_SIZE,
        help_text="Maximum number of results per page.",
    )

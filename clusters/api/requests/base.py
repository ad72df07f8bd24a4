"""Query serializers and optional fields that several endpoints share.

A `*_parameter` parses the text of a query string; an `optional_*` takes only its own
JSON type.
"""

from collections.abc import Iterable

from rest_framework import serializers

from clusters.api.fields import (
    StrictBooleanField,
    StrictCharField,
    StrictSerializer,
    StringListField,
)

PAGE_SIZE = 50
MAX_PAGE_SIZE = 200
MAX_INTEGER = 2**31 - 1


def text_parameter(help_text: str, *, max_length: int) -> serializers.CharField:
    return serializers.CharField(
        default="", allow_blank=True, max_length=max_length, help_text=help_text
    )


def choice_parameter(help_text: str, choices: Iterable[str]) -> serializers.ChoiceField:
    values = [str(choice) for choice in choices]
    return serializers.ChoiceField(
        values, default="", allow_blank=True, help_text=help_text
    )


def flag_parameter(help_text: str) -> serializers.BooleanField:
    return serializers.BooleanField(default=False, help_text=help_text)


def optional_text(help_text: str, **limits: int) -> StrictCharField:
    return StrictCharField(default="", allow_blank=True, help_text=help_text, **limits)


def optional_list(help_text: str) -> StringListField:
    return StringListField(default=(), help_text=help_text)


def optional_flag(help_text: str) -> StrictBooleanField:
    return StrictBooleanField(default=False, help_text=help_text)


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

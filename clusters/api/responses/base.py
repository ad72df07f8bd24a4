"""Base response serializer and the error format."""

from collections.abc import Iterable
from functools import cache
from typing import Any

from rest_framework import serializers
from rest_framework.serializers import (
    BooleanField,
    CharField,
    DictField,
    IntegerField,
    ListField,
    SerializerMethodField,
)

from clusters.core.errors import Problem
from clusters.queries.texts import translate

WARNINGS_HEADER = "X-Warning-Codes"


class Answer(serializers.Serializer[Any]):
    """Base serializer for a view dataclass of `clusters.queries`.

    Requests share one instance, so a subclass keeps no state.
    """


@cache
def _get_shared(serializer: type[Answer]) -> Answer:
    """Return one instance for all requests: building its fields costs more than use."""
    return serializer()


def serialize(serializer: type[Answer], view: object) -> dict[str, Any]:
    return _get_shared(serializer).to_representation(view)


def serialize_many(
    serializer: type[Answer], views: Iterable[object]
) -> list[dict[str, Any]]:
    return [serialize(serializer, view) for view in views]


class FoundAnswer(Answer):
    """A problem with one field."""

    code = CharField()
    message = CharField()
    can_accept = BooleanField(
        help_text="True for a warning: add its code to `accept` to continue."
    )


def client_notes_field(*, required: bool = True) -> ListField:
    return ListField(
        child=CharField(),
        required=required,
        help_text="What clients must do, and the endpoints that they lose and gain.",
    )


def dry_run_errors(*, required: bool = True) -> Any:
    """Build the `errors` field of a dry run."""
    help_text = "The errors that the real request would return."
    return DictField(
        child=FoundAnswer(many=True), required=required, help_text=help_text
    )


class AdvisoryAnswer(Answer):
    """A warning that does not stop the request."""

    code = CharField()
    message = SerializerMethodField()

    def get_message(self, warning: Problem) -> str:
        return translate(warning.text)


class ProblemAnswer(Answer):
    """An error (RFC 9457). Conflicts have more fields that explain them."""

    type = CharField()
    title = CharField()
    status = IntegerField()
    code = CharField(help_text="Stable error code.")
    detail = CharField(help_text="Explanation of the error.")
    advice = CharField(help_text="What to do.")
    errors = DictField(  # type: ignore[assignment]
        child=FoundAnswer(many=True),
        help_text="Problems by field. Dots join nested fields.",
    )
    warnings = AdvisoryAnswer(
        many=True, required=False, help_text="Advisory warnings, if there are any."
    )
    request_id = CharField(help_text="The same as in the X-Request-ID header.")

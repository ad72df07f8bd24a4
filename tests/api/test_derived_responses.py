"""Response serializers derive their fields from dataclasses, and publish no others."""

from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

import pytest

from clusters.api.responses.base import Answer, serialize
from clusters.api.responses.derived import derived_from, described
from clusters.api.schema import get_openapi_schema

PUBLISHED = Path(__file__).parents[1] / "data" / "response_fields.txt"


@dataclass
class Tool:
    name: str
    is_sharp: bool
    marks: tuple[int, ...]
    labels: dict[str, float]
    bought_at: datetime | None
    password: str


@dataclass
class Box:
    tool: Tool


def test_responses_have_exactly_the_published_fields():
    """To publish a field, add it to the file. Otherwise exclude it from the answer."""
    found = {
        name: sorted(shape["properties"])
        for name, shape in get_openapi_schema()["components"]["schemas"].items()
        if name.endswith("Answer")
    }
    lines = (line.partition(":") for line in PUBLISHED.read_text().splitlines())

    assert found == {name: fields.split() for name, _, fields in lines}


def test_fields_are_derived_renamed_and_excluded():
    @derived_from(Tool, exclude=["password"])
    class ToolAnswer(Answer):
        sharp = described("It cuts.", source="is_sharp")

    tool = Tool(
        name="saw",
        is_sharp=True,
        marks=(1,),
        labels={"a": 1},
        bought_at=datetime(2026, 1, 2, tzinfo=UTC),
        password="secret",
    )

    assert serialize(ToolAnswer, tool) == {
        "name": "saw",
        "sharp": True,
        "marks": [1],
        "labels": {"a": 1.0},
        "bought_at": "2026-01-02T00:00:00Z",
    }
    fields = ToolAnswer().fields
    assert fields["sharp"].help_text == "It cuts."
    assert [name for name in fields if fields[name].allow_null] == ["bought_at"]


def test_a_nested_dataclass_is_not_published_implicitly():
    with pytest.raises(TypeError, match="declare it, or exclude it"):

        @derived_from(Box)
        class BoxAnswer(Answer):
            pass


def test_a_description_of_an_unknown_field_is_an_error():
    with pytest.raises(TypeError, match="Tool has no field for colour"):

        @derived_from(Tool)
        class ToolAnswer(Answer):
            colour = described("Red.")

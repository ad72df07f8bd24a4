"""The REST API stays compatible with clients written for earlier releases."""

import copy

import pytest

from clusters.api.schema import get_openapi_schema
from tests.promises.description import find_breaking_changes
from tests.promises.intended import unintended
from tests.promises.stored import read_recording, recordings


@pytest.mark.parametrize("recording", recordings("openapi"))
def test_api_has_no_breaking_changes(recording):
    changes = find_breaking_changes(read_recording(recording), get_openapi_schema())
    assert unintended(changes) == []


# Tests of the comparison itself, on a small example schema.

TOOL = {
    "type": "object",
    "properties": {
        "name": {"type": "string", "maxLength": 40},
        "kind": {"type": "string", "enum": ["saw", "file"], "default": "saw"},
        "weight": {"type": ["number", "null"]},
        "marks": {"type": "array", "items": {"type": "integer"}},
    },
    "required": ["name"],
}
SMALL = {
    "paths": {
        "/tools/": {
            "post": {
                "parameters": [
                    {"in": "query", "name": "dry", "schema": {"type": "boolean"}}
                ],
                "requestBody": {"content": {"json": {"schema": {"$ref": "#/s/Asked"}}}},
                "responses": {
                    "200": {"content": {"json": {"schema": {"$ref": "#/s/Answered"}}}},
                    "404": {},
                },
                "security": [{"token": []}],
            }
        }
    },
    "components": {"schemas": {"Asked": TOOL, "Answered": copy.deepcopy(TOOL)}},
}


@pytest.fixture
def today():
    """Return a mutable copy of the example schema: one endpoint, two components."""
    return copy.deepcopy(SMALL)


@pytest.fixture
def call(today):
    return today["paths"]["/tools/"]["post"]


@pytest.fixture
def asked(today):
    return today["components"]["schemas"]["Asked"]


@pytest.fixture
def answered(today):
    return today["components"]["schemas"]["Answered"]


def test_additions_are_not_breaking(today, call, asked, answered):
    today["paths"]["/tools/"]["get"] = today["paths"]["/more/"] = call
    call["parameters"].append({"in": "query", "name": "new", "schema": {}})
    call["responses"]["409"] = {}
    for shape in (asked, answered):
        shape["properties"]["colour"] = {"type": "string"}
        shape["properties"]["kind"]["enum"].append("drill")
    asked["properties"]["name"]["maxLength"] = 80
    asked["properties"]["marks"]["items"]["type"] = ["integer", "string"]
    answered["required"].append("colour")

    assert find_breaking_changes(SMALL, today) == []


def test_removed_path_is_reported(today):
    today["paths"] = {"/instruments/": today["paths"]["/tools/"]}

    assert find_breaking_changes(SMALL, today) == ["POST /tools/: gone"]


def test_renamed_component_is_reported(today, call):
    shapes = today["components"]["schemas"]
    shapes["Told"] = shapes.pop("Answered")
    schema = call["responses"]["200"]["content"]["json"]["schema"]
    schema["$ref"] = "#/s/Told"

    assert find_breaking_changes(SMALL, today) == ["shape Answered: gone"]


def test_removed_parameter_status_and_auth_are_reported(today, call):
    call["parameters"].clear()
    call["security"].clear()
    del call["responses"]["404"]

    assert find_breaking_changes(SMALL, today) == [
        "POST /tools/ query dry: gone",
        "POST /tools/ 404: gone",
        "POST /tools/: login by token gone",
    ]


def test_newly_required_parameter_is_reported(today, call):
    call["parameters"][0]["required"] = True
    new = {"in": "query", "name": "new", "schema": {}, "required": True}
    call["parameters"].append(new)

    assert find_breaking_changes(SMALL, today) == [
        "POST /tools/ query dry: needed now",
        "POST /tools/ query new: needed now",
    ]


def test_removed_request_and_response_fields_are_reported(today, asked, answered):
    del asked["properties"]["marks"], answered["properties"]["weight"]

    assert find_breaking_changes(SMALL, today) == [
        "POST /tools/ body.marks: gone",
        "POST /tools/ 200.weight: gone",
    ]


def test_newly_required_field_is_reported(today, asked):
    asked["required"].append("kind")

    assert find_breaking_changes(SMALL, today) == ["POST /tools/ body.kind: needed now"]


def test_newly_optional_response_field_is_reported(today, answered):
    answered["required"].clear()

    assert find_breaking_changes(SMALL, today) == [
        "POST /tools/ 200.name: may be missing now"
    ]


def test_removed_enum_value_is_reported(today, asked, answered):
    for shape in (asked, answered):
        shape["properties"]["kind"]["enum"].remove("file")

    assert find_breaking_changes(SMALL, today) == [
        "POST /tools/ body.kind: 'file' gone",
        "POST /tools/ 200.kind: 'file' gone",
    ]


def test_stricter_request_validation_is_reported(today, asked):
    fields = asked["properties"]
    fields["name"] |= {"maxLength": 20, "minLength": 1, "pattern": "^a"}
    fields["weight"]["type"] = "integer"
    fields["marks"]["items"] = {"type": "integer", "enum": [1]}

    assert find_breaking_changes(SMALL, today) == [
        "POST /tools/ body.name: pattern ^a, was any",
        "POST /tools/ body.name: maxLength 20, was 40",
        "POST /tools/ body.name: minLength 1, was any",
        "POST /tools/ body.weight: number no longer taken",
        "POST /tools/ body.weight: null no longer taken",
        "POST /tools/ body.marks[]: only [1], was any",
    ]


def test_changed_response_type_is_reported(today, answered):
    fields = answered["properties"]
    fields["name"]["type"] = ["string", "null"]
    fields["weight"]["type"] = ["string", "null"]
    fields["marks"] = {"$ref": "#/s/Asked"}

    assert find_breaking_changes(SMALL, today) == [
        "POST /tools/ 200.name: may be null now",
        "POST /tools/ 200.weight: may be string now",
        "POST /tools/ 200.weight: never number now",
        "POST /tools/ 200.marks: may be object now",
        "POST /tools/ 200.marks: never array now",
    ]


def test_changed_default_is_reported(today, asked):
    asked["properties"]["kind"]["default"] = "file"

    assert find_breaking_changes(SMALL, today) == [
        "POST /tools/ body.kind: default 'file', was 'saw'"
    ]

"""OpenAPI schema generation."""

from functools import cache
from http import HTTPStatus
from typing import Any

from django.utils import translation
from drf_spectacular.extensions import OpenApiAuthenticationExtension
from drf_spectacular.generators import SchemaGenerator
from drf_spectacular.openapi import AutoSchema
from drf_spectacular.plumbing import (
    ResolvedComponent,
    build_bearer_security_scheme_object,
)
from rest_framework import serializers

from clusters.api.errors import CONTENT_TYPE
from clusters.api.responses.base import WARNINGS_HEADER, AdvisoryAnswer, ProblemAnswer
from clusters.core.old_names import OLD_ROUTES

_COMMON_ERRORS = (400, 401, 403, 406, 429, 500, 503)
_PATH_ERRORS = (404,)
_WRITE_ERRORS = (409, 413, 415)


class PanelSchema(AutoSchema):
    """Adds errors and warnings to each call, and marks old routes as deprecated."""

    def get_description(self, *_: Any) -> str:
        """Ignore view docstrings; descriptions come only from `extend_schema`."""
        return ""

    def get_operation(self, *args: Any, **kwargs: Any) -> dict[str, Any] | None:
        operation = super().get_operation(*args, **kwargs)
        if operation is None:
            return None
        if old := OLD_ROUTES.get(self.path.removeprefix("/api/v1/")):
            operation["operationId"] = old.operation_ids[self.method]
            operation["description"] = f"Use `/api/v1/{old.path}` instead."
            operation["deprecated"] = True
        responses: dict[str, Any] = operation["responses"]
        for code, response in responses.items():
            if self.method != "GET" and code.startswith("2"):
                self._add_warnings(response)
        for status in self._problems(operation):
            responses.setdefault(str(status), self._problem(status))
        operation["responses"] = dict(sorted(responses.items()))
        return operation

    def _add_warnings(self, response: dict[str, Any]) -> None:
        """Describe the advisory warnings that `ApiView` adds to any change."""
        response.setdefault("headers", {})[WARNINGS_HEADER] = {
            "description": "The codes of advisory warnings, separated by commas.",
            "schema": {"type": "string"},
        }
        body = response.get("content", {}).get("application/json", {})
        if reference := body.get("schema", {}).get("$ref"):
            name = reference.rpartition("/")[2]
            shape = self.registry[name, ResolvedComponent.SCHEMA].schema
            warnings = {
                "type": "array",
                "items": self.resolve_serializer(AdvisoryAnswer, "response").ref,
                "description": "Only if a change or its dry run has advisory warnings.",
            }
            shape["properties"].setdefault("warnings", warnings)

    def _problems(self, operation: dict[str, Any]) -> tuple[int, ...]:
        locations = {each["in"] for each in operation.get("parameters", ())}
        return (
            *_COMMON_ERRORS,
            *(_PATH_ERRORS if "path" in locations else ()),
            *(() if self.method == "GET" else _WRITE_ERRORS),
            *((409,) if getattr(self.view, "reads_can_conflict", False) else ()),
            *((422,) if "header" in locations and self.method != "GET" else ()),
        )

    def _problem(self, status: int) -> dict[str, Any]:
        component = self.resolve_serializer(ProblemAnswer, "response")
        return {
            "description": HTTPStatus(status).phrase,
            "content": {CONTENT_TYPE: {"schema": component.ref}},
        }


class PlainSchema(PanelSchema):
    """Schema for an endpoint whose errors are plain text."""

    def _problem(self, status: int) -> dict[str, Any]:
        return {
            "description": HTTPStatus(status).phrase,
            "content": {"text/plain": {"schema": {"type": "string"}}},
        }


class BearerScheme(OpenApiAuthenticationExtension):  # type: ignore[no-untyped-call]
    """Describes bearer token authentication in the schema."""

    target_class = "clusters.api.authentication.BearerAuthentication"
    name = "token"

    def get_security_definition(self, _: AutoSchema) -> dict[str, Any]:
        return build_bearer_security_scheme_object("Authorization", "Bearer")


def page_serializer(serializer: type[serializers.Serializer[Any]]) -> Any:
    """Build the serializer for one page of a list."""
    name = serializer.__name__.removesuffix("Answer") + "Page"
    fields = {
        "__doc__": "One page of a list.",
        "results": serializer(many=True),
        "next": serializers.CharField(
            allow_null=True, help_text="URL of the next page."
        ),
    }
    return type(name, (serializers.Serializer,), fields)


@cache
def get_openapi_schema() -> dict[str, Any]:
    """Return the OpenAPI schema, cached for the life of the process."""
    with translation.override("en"):
        generator = SchemaGenerator()  # type: ignore[no-untyped-call]
        return dict(generator.get_schema(request=None, public=True))  # type: ignore[no-untyped-call]

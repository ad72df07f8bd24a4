"""Views that serve the OpenAPI schema and render it as an HTML page."""

import json
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from django.contrib.auth.views import redirect_to_login
from django.urls import reverse
from drf_spectacular.renderers import OpenApiJsonRenderer, OpenApiYamlRenderer2
from drf_spectacular.utils import extend_schema
from rest_framework import exceptions
from rest_framework.renderers import JSONRenderer, TemplateHTMLRenderer
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.token_scope import TokenScope
from clusters.api.base import ApiView
from clusters.api.quick_start import format_quick_start
from clusters.api.schema import get_openapi_schema
from clusters.core.old_names import OLD_ROUTES
from clusters.queries.provisioning.names import free_name

# Half of all calls are below a cluster, so these get groups of their own.
_CLUSTER_PARTS = {"auth", "certificates", "keys", "members", "snapshots"}


@extend_schema(exclude=True)
class Schema(ApiView):
    """The OpenAPI schema, as JSON or YAML."""

    token_scope = TokenScope.UNRESTRICTED
    renderer_classes = (OpenApiJsonRenderer, JSONRenderer, OpenApiYamlRenderer2)

    def get(self, _: Request) -> Response:
        return Response(get_openapi_schema())


@extend_schema(exclude=True)
class Docs(ApiView):
    """The API reference as an HTML page."""

    token_scope = TokenScope.UNRESTRICTED
    renderer_classes = (TemplateHTMLRenderer,)

    def get(self, request: Request) -> Response:
        description = get_openapi_schema()
        api_url = request.build_absolute_uri(reverse("api:clusters"))
        # A limited token may not learn which names are taken.
        name = "app" if self.get_actor().scope.is_limited else free_name("app")
        context = {
            "quick_start": format_quick_start(api_url.removesuffix("clusters/"), name),
            "groups": group_endpoints(description),
            "shapes": list(list_components(description)),
            "old_routes": OLD_ROUTES.items(),
        }
        return Response(context, template_name="api/docs.html")

    def handle_exception(self, exc: Exception) -> Any:
        """Redirect unauthenticated users to the login page."""
        if isinstance(exc, exceptions.NotAuthenticated):
            return redirect_to_login(self.request.get_full_path())
        return super().handle_exception(exc)


@dataclass(frozen=True, kw_only=True, slots=True)
class FieldRow:
    """A parameter or a field."""

    name: str
    kind: str
    text: str
    place: str = ""
    is_needed: bool = False


@dataclass(frozen=True, kw_only=True, slots=True)
class Component:
    """A named schema of a request or response body."""

    name: str
    text: str
    rows: tuple[FieldRow, ...]


@dataclass(frozen=True, kw_only=True, slots=True)
class ResponseRow:
    """One status that an endpoint can return."""

    status: str
    text: str
    media_type: str
    kind: str

    @property
    def is_shape(self) -> bool:
        """Return whether the type is a named component rather than a JSON type."""
        return self.kind[:1].isupper()


@dataclass(frozen=True, kw_only=True, slots=True)
class Endpoint:
    """One HTTP method on one path."""

    name: str
    method: str
    path: str
    summary: str
    text: str
    parameters: tuple[FieldRow, ...]
    body: str
    examples: tuple[str, ...]
    answers: tuple[ResponseRow, ...]
    problems: ResponseRow


def group_endpoints(description: Mapping[str, Any]) -> dict[str, list[Endpoint]]:
    """Group the calls by their resource, clusters first; skip deprecated ones."""
    found: dict[str, list[Endpoint]] = {}
    for path, methods in description["paths"].items():
        segment, *rest = path.removeprefix("/api/v1/").split("/")
        if segment == "clusters" and (part := "".join(rest[1:2])) in _CLUSTER_PARTS:
            segment = f"clusters/{part}"
        for method, operation in methods.items():
            if not operation.get("deprecated"):
                found.setdefault(segment, []).append(_endpoint(path, method, operation))
    names = sorted(found, key=lambda name: (not name.startswith("clusters"), name))
    return {name: found[name] for name in names}


def _endpoint(path: str, method: str, operation: Mapping[str, Any]) -> Endpoint:
    content = operation.get("requestBody", {}).get("content", {})
    body = next(
        (_body_type(media, each["schema"]) for media, each in content.items()), ""
    )
    return Endpoint(
        name=operation["operationId"],
        method=method.upper(),
        path=path,
        summary=operation.get("summary", ""),
        text=operation.get("description", ""),
        parameters=tuple(map(_parameter_row, operation.get("parameters", ()))),
        body=body,
        examples=tuple(
            json.dumps(example["value"], indent=2)
            for each in content.values()
            for example in each.get("examples", {}).values()
        ),
        answers=tuple(_response_rows(operation["responses"])),
        problems=_error_row(operation["responses"]),
    )


def _body_type(media: str, schema: Mapping[str, Any]) -> str:
    """Return the body's component name, or the media type for a file."""
    return media if schema.get("format") == "binary" else _type_name(schema)


def _is_problem(status: str) -> bool:
    return status >= "400"


def _error_row(responses: Mapping[str, Any]) -> ResponseRow:
    """Merge an endpoint's error responses, which differ only in status."""
    found = [status for status in responses if _is_problem(status)]
    ((media_type, content),) = responses[found[0]]["content"].items()
    return ResponseRow(
        status=" ".join(found),
        text="",
        media_type=media_type,
        kind=_type_name(content["schema"]),
    )


def _parameter_row(found: Mapping[str, Any]) -> FieldRow:
    return FieldRow(
        name=found["name"],
        place=found["in"],
        kind=_type_name(found["schema"]),
        text=found.get("description", ""),
        is_needed=found.get("required", False),
    )


def _response_rows(responses: Mapping[str, Any]) -> Iterator[ResponseRow]:
    for status, response in responses.items():
        if _is_problem(status):
            continue
        if "content" not in response:
            text = response["description"]
            yield ResponseRow(status=status, text=text, media_type="", kind="")
        for media_type, content in response.get("content", {}).items():
            yield ResponseRow(
                status=status,
                text=response["description"],
                media_type=media_type,
                kind=_type_name(content["schema"]),
            )


def list_components(description: Mapping[str, Any]) -> Iterator[Component]:
    for name, component in description["components"]["schemas"].items():
        required = component.get("required", ())
        rows = tuple(
            FieldRow(
                name=field,
                kind=_type_name(found),
                text=found.get("description", ""),
                is_needed=field in required,
            )
            for field, found in component.get("properties", {}).items()
        )
        yield Component(name=name, text=component.get("description", ""), rows=rows)


def _type_name(schema: Mapping[str, Any]) -> str:
    """Format a type as a component name or a JSON type."""
    match schema:
        case {"$ref": reference}:
            alternatives = [reference.rsplit("/", 1)[-1]]
        case {"enum": values}:
            alternatives = [str(value) for value in values if value]
        case {"oneOf": inner} | {"allOf": inner} | {"anyOf": inner}:
            alternatives = [_type_name(each) for each in inner]
        case {"type": "array", "items": items}:
            alternatives = [f"[{_type_name(items)}]"]
        case {"additionalProperties": dict(inside)}:
            alternatives = [f"{{name: {_type_name(inside)}}}"]
        case {"type": [*names]}:
            alternatives = names
        case _:
            alternatives = [schema.get("type", "any")]
    return " | ".join(alternatives)

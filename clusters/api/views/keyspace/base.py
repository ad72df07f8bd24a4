"""The shared parts of the views for keys."""

from dataclasses import fields
from typing import Any

from rest_framework.request import Request
from rest_framework.response import Response

from clusters.api.errors import CONTENT_TYPE
from clusters.api.responses.base import Answer, ProblemAnswer, serialize
from clusters.api.views.changes import ClusterApiView
from clusters.core.keyspace.parameters import check_query_encoding

NEEDS_OPERATOR = "Needs the Operator role, and is recorded in the audit log."
FORBIDDEN = {(403, CONTENT_TYPE): ProblemAnswer}


class KeysApiView(ClusterApiView):
    """Base view that has keys in its query, and whose responses no cache may store."""

    reads_can_conflict = True

    def initial(self, request: Request, *args: Any, **kwargs: Any) -> None:
        super().initial(request, *args, **kwargs)
        check_query_encoding(request.META.get("QUERY_STRING", ""))

    def finalize_response(
        self, request: Request, response: Response, *args: Any, **kwargs: Any
    ) -> Response:
        response.headers.setdefault("Cache-Control", "no-store")
        return super().finalize_response(request, response, *args, **kwargs)


def respond(answer: type[Answer], result: Any, **more: object) -> Response:
    """Serialize the fields of a dataclass together with `more`."""
    own = {field.name: getattr(result, field.name) for field in fields(result)}
    return Response(serialize(answer, own | more))


def next_url(request: Request, parameter: str, position: str | int) -> str | None:
    if not position:
        return None
    parameters = request.query_params.copy()
    parameters[parameter] = str(position)
    return f"{request.path}?{parameters.urlencode()}"

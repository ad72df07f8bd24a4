"""Base view and helpers shared by all API views."""

import re
import uuid
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from typing import Any, ClassVar, cast

from django.contrib.auth.models import User
from django.http import HttpRequest, HttpResponseBase
from rest_framework.authentication import SessionAuthentication
from rest_framework.fields import ListField
from rest_framework.parsers import BaseParser
from rest_framework.permissions import BasePermission, IsAuthenticated
from rest_framework.renderers import BaseRenderer, JSONRenderer
from rest_framework.request import Request
from rest_framework.response import Response
from rest_framework.views import APIView

from clusters.actions import Actor
from clusters.actions.audit.entries import get_interface
from clusters.actions.policy import EntryPoint
from clusters.actions.token_scope import (
    TARGET_PARAMETERS,
    TokenScope,
    require_token_scope,
)
from clusters.api.authentication import BearerAuthentication
from clusters.api.fields import StrictSerializer
from clusters.api.parsers import JsonParser
from clusters.api.responses.base import WARNINGS_HEADER, AdvisoryAnswer, serialize_many
from clusters.api.schema import PanelSchema
from clusters.api.throttles import ChangeThrottle, CheckThrottle
from clusters.core.errors import Problem
from clusters.models import ApiToken
from clusters.queries.advisory import collect_advisory
from clusters.queries.texts import showing_details

READ_METHODS = ("GET", "HEAD")
_REQUEST_ID = re.compile(r"[A-Za-z0-9._-]{1,64}")


class ApiView(EntryPoint, APIView):
    """Base JSON view: requires a session or token and adds a request ID."""

    # How a token that is limited to clusters applies: one rule, or one for each method,
    # as in `{"GET": TokenScope.FILTERED}`. A method without a rule is refused.
    # `performs` sets it from an action, which checks the role itself.
    token_scope: ClassVar[TokenScope | Mapping[str, TokenScope]] = TokenScope.REFUSED
    # For the schema: a GET answers 409 for an object to which the URL does not apply.
    reads_can_conflict = False
    authentication_classes = (BearerAuthentication, SessionAuthentication)
    permission_classes: tuple[type[BasePermission], ...] = (IsAuthenticated,)
    parser_classes: tuple[type[BaseParser], ...] = (JsonParser,)
    renderer_classes: tuple[type[BaseRenderer], ...] = (JSONRenderer,)
    http_method_names: tuple[str, ...] = ("get", "head", "post", "patch", "delete")
    # Errors are always JSON, whatever the client accepts.
    problem_renderer: type[BaseRenderer] = JSONRenderer
    schema = PanelSchema()
    request_id = ""
    advisory: Sequence[Problem] = ()

    def setup(self, request: HttpRequest, *args: Any, **kwargs: Any) -> None:
        super().setup(request, *args, **kwargs)
        given = request.headers.get("X-Request-ID", "")
        self.request_id = given if _REQUEST_ID.fullmatch(given) else uuid.uuid4().hex

    def dispatch(
        self, request: HttpRequest, *args: Any, **kwargs: Any
    ) -> HttpResponseBase:
        with collect_advisory() as self.advisory, ExitStack() as self._contexts:
            return super().dispatch(request, *args, **kwargs)

    def check_permissions(self, request: Request) -> None:
        super().check_permissions(request)
        if isinstance(request.auth, ApiToken):
            rule = self.get_token_scope(request.method or "")
            parameter = TARGET_PARAMETERS.get(rule)
            target = self.kwargs[parameter] if parameter else ""
            require_token_scope(self.get_actor(), rule, target)
        is_limited = isinstance(request.auth, ApiToken) and request.auth.is_limited
        self._contexts.enter_context(showing_details(is_allowed=not is_limited))

    @classmethod
    def get_token_scope(cls, method: str) -> TokenScope:
        if isinstance(cls.token_scope, TokenScope):
            return cls.token_scope
        method = "GET" if method == "HEAD" else method
        return cls.token_scope.get(method, TokenScope.REFUSED)

    def get_throttles(self) -> list[Any]:
        """Throttle dry runs separately so that previews do not block real changes."""
        if self.request.method in READ_METHODS:
            return []
        return [CheckThrottle() if "dry_run" in self.request.GET else ChangeThrottle()]

    def finalize_response(
        self, request: Request, response: Response, *args: Any, **kwargs: Any
    ) -> Response:
        response.headers["X-Request-ID"] = self.request_id
        if getattr(response, "exception", False):
            request.accepted_renderer = self.problem_renderer()
            request.accepted_media_type = self.problem_renderer.media_type
        if self.advisory:
            _add_warnings(response, self.advisory)
        return super().finalize_response(request, response, *args, **kwargs)

    def get_actor(self, key: str = "") -> Actor:
        user = cast(User, self.request.user)  # ensured by IsAuthenticated
        token = self.request.auth if isinstance(self.request.auth, ApiToken) else None
        address = self.request.META.get("REMOTE_ADDR", "")
        via = get_interface(self.request.method, token)
        return Actor(user=user, via=via, key=key, address=address, token=token)


def _add_warnings(response: Response, warnings: Sequence[Problem]) -> None:
    """Add the codes as a header, and the list to a body that has none of its own."""
    codes = dict.fromkeys(warning.code for warning in warnings)
    response.headers[WARNINGS_HEADER] = ", ".join(codes)
    if isinstance(getattr(response, "data", None), dict):
        response.data.setdefault("warnings", serialize_many(AdvisoryAnswer, warnings))


def parse_query(request: Request, query: type[StrictSerializer]) -> dict[str, Any]:
    """Validate and return the query parameters, rejecting unknown ones."""
    given = request.query_params
    lists = {
        name for name, field in query().fields.items() if isinstance(field, ListField)
    }
    parameters = query(
        data={
            name: given.getlist(name) if name in lists else given[name]
            for name in given
        }
    )
    parameters.is_valid(raise_exception=True)
    return dict(parameters.validated_data)


def page_response(
    request: Request, results: list[dict[str, Any]], **cursor: str | int | None
) -> Response:
    """Return one page of results with the URL of the next page."""
    ((name, last),) = cursor.items()
    next_url = None
    if last is not None:
        parameters = request.query_params.copy()
        parameters[name] = str(last)
        next_url = f"{request.path}?{parameters.urlencode()}"
    return Response({"results": results, "next": next_url})

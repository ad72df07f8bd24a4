"""The `/new` endpoint: a drop-in replacement for the public discovery service."""

from collections.abc import Mapping
from typing import Any

from django.contrib.auth.models import User
from django.utils.translation import gettext_lazy as _
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework import exceptions
from rest_framework.authentication import BaseAuthentication, SessionAuthentication
from rest_framework.negotiation import BaseContentNegotiation
from rest_framework.parsers import FormParser
from rest_framework.renderers import BaseRenderer
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import actions, queries
from clusters.actions import Actor
from clusters.actions.policy import authorize_action
from clusters.api.authentication import BearerAuthentication
from clusters.api.base import ApiView
from clusters.api.host_header import get_request_host, validate_request_host
from clusters.api.requests.discovery import NewQuery
from clusters.api.schema import PlainSchema
from clusters.api.throttles import NewByAddressThrottle, NewByUserThrottle
from clusters.core.discovery_config import StoreProtocol
from clusters.models.operation import Via
from clusters.queries import StoreRow
from clusters.queries.texts import translate

PLAIN_TEXT = "text/plain"
TOKEN = OpenApiResponse(OpenApiTypes.STR, "The discovery URL as plain text.")
_TEXT = (
    "Works like the public discovery service, so a script needs only another host "
    "name. Also available at the root, as `/new`. Without a login, only stores that "
    "are open to everyone give tokens. Errors are plain text."
)


class PlainRenderer(BaseRenderer):
    """Renders data as plain text."""

    media_type = PLAIN_TEXT
    format = "txt"
    charset = "utf-8"

    def render(self, data: Any, *_: Any) -> bytes:
        return str(data).encode()


class PlainTextNegotiation(BaseContentNegotiation):
    """Always selects plain text, as the public discovery service does."""

    def select_renderer(self, _: Request, renderers: Any, *__: Any) -> Any:
        return renderers[0], renderers[0].media_type

    def select_parser(self, request: Request, parsers: Any) -> Any:
        named = (request.content_type or "").partition(";")[0]
        return next((each for each in parsers if each.media_type == named), None)


class NewDiscoveryUrl(ApiView):
    """Create a discovery URL for members started by hand or by script."""

    permission_classes = ()  # a store may allow anonymous access
    parser_classes = (FormParser,)
    renderer_classes = (PlainRenderer,)
    problem_renderer = PlainRenderer
    content_negotiation_class = PlainTextNegotiation
    http_method_names = ("get", "put")
    schema = PlainSchema()

    def get_authenticators(self) -> list[BaseAuthentication]:
        """Accept sessions only for methods with CSRF protection.

        A GET creates a token here, and another site can make a browser send one with
        its cookie.
        """
        found: list[BaseAuthentication] = [BearerAuthentication()]
        if getattr(self.request, "method", "") != "GET":
            found.append(SessionAuthentication())
        return found

    def get_throttles(self) -> list[Any]:
        return [NewByUserThrottle(), NewByAddressThrottle()]

    @extend_schema(
        operation_id="new_discovery_url",
        summary="Create a discovery URL, like the public service",
        description=_TEXT,
        parameters=[NewQuery],
        responses={(200, PLAIN_TEXT): TOKEN},
    )
    def get(self, request: Request) -> Response:
        return self._new(request, request.query_params.dict())

    @extend_schema(
        operation_id="put_new_discovery_url",
        summary="Create a discovery URL, like the public service",
        description=_TEXT,
        parameters=[NewQuery],
        request=None,
        responses={(200, PLAIN_TEXT): TOKEN},
    )
    def put(self, request: Request) -> Response:
        form: Any = request.data  # the parsed form body
        given = {name: form[name] for name in form}
        return self._new(request, {**request.query_params.dict(), **given})

    def handle_exception(self, exc: Exception) -> Response:
        """Return the error and its advice as plain text."""
        response = super().handle_exception(exc)
        parts = filter(None, [response.data["detail"], response.data["advice"]])
        response.data = " ".join(parts) + "\n"
        response.content_type = None
        return response

    def _new(self, request: Request, given: Mapping[str, str]) -> Response:
        user = request.user if request.user.is_authenticated else None
        address = request.META.get("REMOTE_ADDR", "")
        anonymous = Actor(user=None, via=Via.REST, address=address)
        actor = anonymous if user is None else self.get_actor()
        authorize_action(actor, actions.new_token)
        stores = _stores_available_to(user)
        query = NewQuery(data={name: value for name, value in given.items() if value})
        query.is_valid(raise_exception=True)
        if problem := validate_request_host(request):
            raise exceptions.ValidationError({"Host": [translate(problem)]})
        token = actions.new_token(
            actor,
            size=query.validated_data["size"],
            store=_validate_store_name(stores, query.validated_data["store"]),
            anonymous=user is None,
            reached_as=get_request_host(request),
        )
        return Response(token.address)


@extend_schema(exclude=True)
class NewDiscoveryUrlAlias(NewDiscoveryUrl):
    """The same view at its other URLs, excluded from the schema."""


def _stores_available_to(user: User | None) -> list[StoreRow]:
    """Return the stores that issue tokens to this user, or to anonymous callers."""
    stores = [
        store
        for store in queries.store_list()
        if store.is_managed and store.protocol == StoreProtocol.V2
    ]
    if user is not None:
        return stores
    found = [store for store in stores if store.anonymous]
    if not found:
        raise exceptions.NotAuthenticated(
            _(
                "Log in to get a discovery URL: send an API token in the "
                "Authorization header (Authorization: Bearer TOKEN), or ask an admin "
                "to open a discovery store to everyone."
            )
        )
    return found


def _validate_store_name(stores: list[StoreRow], name: str) -> str:
    """Return `name`; raise if it is not in `stores` or there are no stores."""
    if name and name not in {store.name for store in stores}:
        message = _(
            "There is no v2 discovery store of this name that gives you tokens."
        )
        raise exceptions.ValidationError({"store": [message]})
    if not stores:
        raise NoStoreError
    return name


class NoStoreError(exceptions.APIException):
    """The panel runs no store that can issue tokens."""

    status_code = 503
    default_detail = _("This panel runs no v2 discovery store yet. Create one first.")
    default_code = "no_such_store"

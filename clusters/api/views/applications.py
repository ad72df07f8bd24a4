"""The API view that adds an application."""

from django.urls import reverse
from django.views.decorators.debug import sensitive_variables
from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework import status
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.applications import add_application
from clusters.api.base import parse_query
from clusters.api.requests.authentication import NewApplicationBody
from clusters.api.requests.base import NoQuery
from clusters.api.responses.applications import ApplicationAnswer
from clusters.api.responses.base import serialize
from clusters.api.views.changes import ClusterApiView
from clusters.core.auth.applications import ApplicationRequest
from clusters.queries.applications import application_view


class Applications(ClusterApiView):
    """Add an application to a cluster."""

    performs = add_application

    @extend_schema(
        operation_id="add_application",
        summary="Add an application: a role, a user, credentials and examples",
        description="The password and the key are returned only this once. To "
        "complete an interrupted request or get new credentials, repeat it with "
        "`application_exists` in `accept`. It then keeps its permissions.",
        request=NewApplicationBody,
        responses={201: OpenApiResponse(ApplicationAnswer, "The new application.")},
    )
    @sensitive_variables()
    def post(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        body = NewApplicationBody(data=request.data)
        body.is_valid(raise_exception=True)
        fields = body.validated_data | {"accept": tuple(body.validated_data["accept"])}
        added = add_application(self.get_actor(), name, ApplicationRequest(**fields))
        location = reverse("api:etcd_user", args=[name, added.application.name])
        return Response(
            serialize(ApplicationAnswer, application_view(name, added)),
            status.HTTP_201_CREATED,
            headers={"Location": location, "Cache-Control": "no-store"},
        )

"""An example client for one location and language."""

from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import queries
from clusters.actions.applications import read_client_example
from clusters.api.base import parse_query
from clusters.api.fields import StrictSerializer
from clusters.api.requests.base import optional_text
from clusters.api.responses.applications import ClientExampleAnswer
from clusters.api.responses.base import serialize
from clusters.api.views.changes import ManagedClusterApiView
from clusters.queries.clusters.connection_examples import (
    CLIENTS,
)


class ClientExampleQuery(StrictSerializer):
    """Which example to show."""

    language = optional_text(f"{', '.join(CLIENTS)}. Default: etcdctl.")
    location = optional_text(
        "Where the client runs: machine, container or remote. Default: where the "
        "cluster's `endpoints` work."
    )
    application = optional_text("Fill in this application's user and prefix.")


class ClientExample(ManagedClusterApiView):
    """What Connect shows."""

    reads_can_conflict = True

    @extend_schema(
        operation_id="show_client_example",
        summary="Show an example client",
        parameters=[ClientExampleQuery],
        responses=ClientExampleAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        query = parse_query(request, ClientExampleQuery)
        cluster = queries.cluster_page(name)
        example = read_client_example(self.get_actor(), cluster, **query)
        return Response(serialize(ClientExampleAnswer, example))

"""An example client for one location and language."""

from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import queries
from clusters.api.base import parse_query
from clusters.api.fields import StrictSerializer
from clusters.api.requests.base import optional_text
from clusters.api.responses.base import Answer, serialize
from clusters.api.responses.derived import derived_from, described
from clusters.api.views.changes import ClusterApiView
from clusters.queries.clusters.connection_examples import (
    CLIENTS,
    Example,
    find_example,
)


class ClientExampleQuery(StrictSerializer):
    """Which example to show."""

    language = optional_text(f"{', '.join(CLIENTS)}. Default: etcdctl.")
    location = optional_text(
        "Where the client runs: machine, container or remote. Default: where the "
        "cluster's `endpoints` work."
    )


@derived_from(Example, exclude={"uses_gateway"})
class ClientExampleAnswer(Answer):
    """A program that writes and reads a key, or the settings of a service."""

    language = described("As in the request.", source="key")
    help = described("Where it works, and what it needs.")


class ClientExample(ClusterApiView):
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
        example = find_example(queries.cluster_page(name), **query)
        return Response(serialize(ClientExampleAnswer, example))

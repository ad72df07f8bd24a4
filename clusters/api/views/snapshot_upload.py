"""API view to upload a snapshot file as the request body."""

from collections.abc import Mapping
from typing import IO, Any

from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import extend_schema
from rest_framework import status
from rest_framework.parsers import BaseParser
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import actions, queries
from clusters.api.base import parse_query
from clusters.api.requests.snapshots import UploadQuery
from clusters.api.responses.base import serialize
from clusters.api.responses.snapshots import SnapshotAnswer
from clusters.api.views import snapshots

CHUNK_BYTES = 1 << 18


class PassthroughParser(BaseParser):
    """Accepts any content type and leaves the body for the view to read.

    curl labels every body as a form by default.
    """

    media_type = "*/*"

    def parse(
        self,
        stream: IO[Any],  # noqa: ARG002
        media_type: str | None = None,  # noqa: ARG002
        parser_context: Mapping[str, Any] | None = None,  # noqa: ARG002
    ) -> Any:
        return {}


class Snapshots(snapshots.Snapshots):
    """The snapshot list, extended with upload."""

    parser_classes = (PassthroughParser,)

    @extend_schema(
        operation_id="upload_snapshot",
        summary="Upload a snapshot that was made elsewhere",
        description="The body is the file that `etcdctl snapshot save` has written, as "
        "it is or in gzip, zstd, xz, bzip2, zip or tar (at most 32 GB unpacked). "
        "It can be restored as a new cluster.",
        parameters=[UploadQuery],
        request={"application/octet-stream": OpenApiTypes.BINARY},
        responses={201: SnapshotAnswer},
    )
    def post(self, request: Request) -> Response:
        query = parse_query(request, UploadQuery)
        name = query["name"]
        size = int(request.META.get("CONTENT_LENGTH") or 0)
        with actions.upload_snapshot(self.get_actor(), name=name, size=size) as upload:
            while chunk := request.read(CHUNK_BYTES):
                upload.write(chunk)
            row = upload.keep(accept=query["accept"].split(","))
        body = serialize(SnapshotAnswer, queries.snapshot_row(row.pk))
        return Response(body, status=status.HTTP_201_CREATED)

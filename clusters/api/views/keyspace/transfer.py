"""API views that export, import, copy and rename keys."""

from dataclasses import fields
from functools import partial
from typing import Any

from django.http import StreamingHttpResponse
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.keyspace import staging
from clusters.actions.keyspace.export import empty_export_warning, export_prefix
from clusters.actions.keyspace.imports import (
    find_repeated_copy,
    import_keys,
    preview_import,
)
from clusters.actions.submission import Actor
from clusters.api.base import parse_query
from clusters.api.errors import group_by_field
from clusters.api.requests import keyspace as queries
from clusters.api.requests.members import DryRunQuery
from clusters.api.responses.keyspace import KeyImportPreviewAnswer
from clusters.api.streaming import (
    DOWNLOADS,
    STREAM_HEADERS,
    iterate_in_thread,
    stream_response,
)
from clusters.api.views.changes import (
    ACCEPTED,
    IDEMPOTENCY_KEY,
    accepted_response,
    idempotency_key,
)
from clusters.api.views.import_export import FileRenderer, JsonOrFile
from clusters.api.views.keyspace.base import (
    FORBIDDEN,
    NEEDS_OPERATOR,
    KeysApiView,
    respond,
)
from clusters.api.views.snapshot_upload import CHUNK_BYTES, PassthroughParser
from clusters.connection_limit import current_client
from clusters.core.backups.key_import import ImportOptions
from clusters.core.keyspace.export_formats import ExportFormat
from clusters.core.keyspace.import_formats import ReadOptions
from clusters.core.provisioning.validation import unaccepted_problems
from clusters.queries.advisory import report_advisory

_STARTED_OR_PREVIEWED = {
    202: ACCEPTED,
    200: OpenApiResponse(KeyImportPreviewAnswer, "The result of a dry run."),
}


class Export(KeysApiView):
    """The keys with a prefix, as a file."""

    renderer_classes = (*KeysApiView.renderer_classes, FileRenderer)
    content_negotiation_class = JsonOrFile

    @extend_schema(
        operation_id="export_keys",
        summary="Download the keys with a prefix, at one revision",
        description=f"{NEEDS_OPERATOR} Without keys, the header `X-Warning-Codes` has "
        "`export_empty`. A later error aborts the connection.",
        parameters=[queries.KeyExportQuery],
        responses={
            (200, "application/json"): OpenApiTypes.OBJECT,
            (200, "application/yaml"): OpenApiTypes.STR,
            **FORBIDDEN,
        },
    )
    def get(self, request: Request, name: str) -> StreamingHttpResponse:
        query = parse_query(request, queries.KeyExportQuery)
        chosen = ExportFormat(query["format"])
        export = export_prefix(self.get_actor(), name, query["prefix"], chosen)
        if not export.total:
            report_advisory([empty_export_warning(query["prefix"])])
        file_name = f"{name}-keys-r{export.revision}.{chosen.suffix}"
        return stream_response(
            DOWNLOADS.acquire(request.user.pk),
            iterate_in_thread(export.download(), current_client()),
            content_type=f"application/{chosen.suffix}",
            headers={
                **STREAM_HEADERS,
                "Content-Disposition": f'attachment; filename="{file_name}"',
            },
        )


class Import(KeysApiView):
    """The import of a file of keys."""

    parser_classes = (PassthroughParser,)

    @extend_schema(
        operation_id="import_keys",
        summary="Import the keys of a file",
        description="The body is an export of the panel, of etcd-workbench or of "
        "`etcdctl get -w json`, up to 256 MiB. No key is deleted.",
        parameters=[queries.KeyImportQuery, IDEMPOTENCY_KEY],
        request={"application/octet-stream": OpenApiTypes.BINARY},
        responses=_STARTED_OR_PREVIEWED,
    )
    def post(self, request: Request, name: str) -> Response:
        query = parse_query(request, queries.KeyImportQuery)
        query["accept"] = query["accept"].split(",")
        actor = self.get_actor(idempotency_key(request))
        size = int(request.META.get("CONTENT_LENGTH") or 0)
        with staging.receive_keys(actor, name, size=size) as incoming:
            chunks = iter(partial(request.read, CHUNK_BYTES), b"")
            file_id = incoming.stage(chunks, ReadOptions.select(query))
        return _start(actor, name, file_id, **query)


class Copy(KeysApiView):
    """A copy of keys, within this cluster or into another."""

    @extend_schema(
        operation_id="copy_keys",
        summary="Copy or rename a key, or the keys with a prefix",
        parameters=[DryRunQuery, IDEMPOTENCY_KEY],
        request=queries.KeyCopyBody,
        responses=_STARTED_OR_PREVIEWED,
    )
    def post(self, request: Request, name: str) -> Response:
        body = queries.KeyCopyBody(data=request.data)
        body.is_valid(raise_exception=True)
        given = parse_query(request, DryRunQuery) | body.validated_data
        actor, key = self.get_actor(idempotency_key(request)), given.pop("key", "")
        target, prefix = given.pop("cluster") or name, given.setdefault("prefix", key)
        if not given["dry_run"] and (
            earlier := find_repeated_copy(actor, name, target, _to_options(given))
        ):
            return accepted_response(earlier)
        file_id = staging.stage_copy(actor, name, target, prefix, is_key=bool(key))
        return _start(actor, target, file_id, **given)


def _to_options(given: dict[str, Any]) -> ImportOptions:
    names = {field.name for field in fields(ImportOptions)} & given.keys()
    return ImportOptions(**{name: given[name] for name in names})


def _start(actor: Actor, name: str, file_id: str, **given: Any) -> Response:
    is_dry_run, revision, accept = map(
        given.__getitem__, ("dry_run", "revision", "accept")
    )
    subjects = (actor, name, file_id, _to_options(given))
    try:
        if not is_dry_run:
            return accepted_response(
                import_keys(*subjects, revision=revision, accept=accept)
            )
        found = preview_import(*subjects, revision, accept=accept)
    finally:
        staging.discard_file(actor, name, file_id)
    errors = unaccepted_problems(report_advisory(found.problems), accept)
    return respond(KeyImportPreviewAnswer, found, errors=group_by_field(errors))

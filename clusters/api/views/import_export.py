"""API views for cluster export and Compose import."""

import io
import zipfile
from dataclasses import replace
from typing import Any

from django.http import HttpResponse
from django.http.response import HttpResponseBase
from django.urls import reverse
from drf_spectacular.types import OpenApiTypes
from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework.negotiation import BaseContentNegotiation, DefaultContentNegotiation
from rest_framework.renderers import BaseRenderer, JSONRenderer
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import actions, queries
from clusters.actions.provisioning.dependents import export_for_clients
from clusters.actions.tls.key_export import export_ca_keys, export_keys
from clusters.api.base import ApiView, parse_query
from clusters.api.errors import group_by_field
from clusters.api.requests.clusters import CreateQuery, create_body
from clusters.api.requests.import_export import ExportQuery, ImportBody
from clusters.api.responses.base import serialize
from clusters.api.responses.import_export import (
    CheckedImportAnswer,
    FilesAnswer,
    ImportAnswer,
)
from clusters.api.responses.plans import PlanAnswer
from clusters.api.views.changes import (
    ACCEPTED,
    IDEMPOTENCY_KEY,
    ManagedClusterApiView,
    accepted_response,
    idempotency_key,
)
from clusters.core.errors import SpecError
from clusters.queries import PlanPreview
from clusters.queries.compose.import_preview import ImportView
from clusters.queries.exports import Export as Exported

ZIP = "application/zip"
_NO_STORE = {"Cache-Control": "no-store"}
_FILE = OpenApiResponse(OpenApiTypes.STR, "The file.")


class FileRenderer(BaseRenderer):
    """Placeholder that lets content negotiation select a file download."""

    media_type = "*/*"
    format = "file"

    def render(self, data: Any, *_: Any) -> bytes:
        raise NotImplementedError  # pragma: no cover (a file is no rendering)


class JsonOrFile(BaseContentNegotiation):
    """Selects JSON if the Accept header names it, otherwise a file."""

    def select_renderer(self, request: Request, renderers: Any, *_: Any) -> Any:
        is_named = JSONRenderer.media_type in request.headers.get("Accept", "")
        chosen = next(r for r in renderers if isinstance(r, JSONRenderer) == is_named)
        return chosen, chosen.media_type

    def select_parser(self, request: Request, parsers: Any) -> Any:
        return DefaultContentNegotiation().select_parser(request, parsers)


class Export(ManagedClusterApiView):
    """An exported cluster, which runs without the panel."""

    renderer_classes = (JSONRenderer, FileRenderer)
    content_negotiation_class = JsonOrFile

    @extend_schema(
        operation_id="export_cluster",
        summary="Export a cluster as a Compose file, commands, systemd units or DNS "
        "records",
        description=(
            "Returns one file as it is and several as a zip. With `Accept: "
            "application/json`, returns JSON with the contents by file name."
        ),
        parameters=[ExportQuery],
        responses={
            (200, "application/json"): FilesAnswer,
            (200, "application/yaml"): _FILE,
            (200, "text/x-shellscript"): _FILE,
            (200, "text/plain"): _FILE,
            (200, ZIP): OpenApiResponse(OpenApiTypes.BINARY, "Several files."),
        },
    )
    def get(self, request: Request, name: str) -> HttpResponseBase:
        query = parse_query(request, ExportQuery)
        if query["ca_keys"]:
            exported = export_ca_keys(self.get_actor(), name)
        elif query["keys"]:
            exported = export_keys(self.get_actor(), name, query["format"])
        else:
            exported = export_for_clients(self.get_actor(), name, query["format"])
        if isinstance(request.accepted_renderer, JSONRenderer):
            body = {"format": exported.format, "files": dict(exported.files)}
            return Response(serialize(FilesAnswer, body), headers=_NO_STORE)
        return _download_response(name, exported)


class Import(ApiView):
    """Create a cluster from a Compose file."""

    @extend_schema(
        operation_id="import_cluster",
        summary="Create a cluster from a Compose file, or preview the result",
        parameters=[CreateQuery, IDEMPOTENCY_KEY],
        request=ImportBody,
        responses={
            202: ACCEPTED,
            200: OpenApiResponse(CheckedImportAnswer, "The result of a dry run."),
        },
    )
    def post(self, request: Request) -> Response:
        dry_run = parse_query(request, CreateQuery)["dry_run"]
        key = idempotency_key(request)
        body = ImportBody(data=request.data)
        body.is_valid(raise_exception=True)
        view = body.read()
        accept = tuple(body.validated_data["accept"])
        if dry_run:
            return Response(self._dry_run(view, accept))
        return accepted_response(
            actions.import_cluster(self.get_actor(key), view, accept=accept)
        )

    def _dry_run(self, view: ImportView, accept: tuple[str, ...]) -> dict[str, Any]:
        """Return the import result, even if the cluster cannot be created from it."""
        problems, preview, cluster_request = view.problems, None, view.request
        if cluster_request is not None:
            cluster_request = replace(
                cluster_request, accept=(*cluster_request.accept, *accept)
            )
            try:
                preview = queries.preview_cluster(cluster_request)
                cluster_request = replace(
                    cluster_request, hosts=cluster_request.hosts or preview.spec.hosts
                )
            except SpecError as error:
                problems = (*problems, *error.problems)
        return {
            **serialize(ImportAnswer, view),
            "problems": group_by_field(problems),
            "request": create_body(cluster_request)
            if cluster_request and not cluster_request.wants_auth
            else None,
            "plan": preview and serialize(PlanAnswer, preview),
            "check": preview and self._start_check(preview),
        }

    def _start_check(self, preview: PlanPreview) -> str:
        check = actions.start_check(
            self.get_actor(), preview.spec, ports_may_move=preview.ports_may_move
        )
        return reverse("api:check", args=[check.pk])


def _download_response(name: str, exported: Exported) -> HttpResponse:
    if len(exported.files) == 1:
        ((file, text),) = exported.files
        content, media = text.encode(), f"{exported.media}; charset=utf-8"
    else:
        file, content, media = (
            f"{name}-{exported.format}.zip",
            _zip_files(exported),
            ZIP,
        )
    headers = {"Content-Disposition": f'attachment; filename="{file}"', **_NO_STORE}
    return HttpResponse(content, content_type=media, headers=headers)


def _zip_files(exported: Exported) -> bytes:
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED) as archive:
        for file, text in exported.files:
            # No timestamp, so that the same cluster gives the same bytes.
            archive.writestr(zipfile.ZipInfo(file), text)
    return buffer.getvalue()

"""API views for the audit log."""

from django.http import StreamingHttpResponse
from django.urls import URLPattern, path
from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.audit_export import export_audit_log
from clusters.actions.token_scope import TokenScope
from clusters.api.base import ApiView, page_response, parse_query
from clusters.api.requests.audit import AuditExportQuery, AuditListQuery
from clusters.api.responses.audit import AuditEntryAnswer
from clusters.api.responses.base import serialize_many
from clusters.api.schema import page_serializer
from clusters.api.views.table_export import EXPORT_RESPONSES, TableExportView
from clusters.queries.audit.entries import audit_list
from clusters.queries.audit.filters import parse_filter

_ACCESS = (
    "Admins get all entries, operators those about clusters and their own, and viewers "
    "their own."
)


class AuditLog(ApiView):
    """The entries that the user may read."""

    token_scope = TokenScope.FILTERED

    @extend_schema(
        operation_id="list_audit_entries",
        summary="List the audit log, newest first",
        description=_ACCESS,
        parameters=[AuditListQuery],
        responses=page_serializer(AuditEntryAnswer),
    )
    def get(self, request: Request) -> Response:
        query = parse_query(request, AuditListQuery)
        rows, cursor = audit_list(
            self.get_actor(),
            parse_filter(query),
            before=query.get("before", ""),
            limit=query["limit"],
        )
        results = serialize_many(AuditEntryAnswer, rows)
        return page_response(request, results, before=cursor)


class AuditExport(TableExportView):
    """All matching entries as one file."""

    @extend_schema(
        operation_id="export_audit_log",
        summary="Download the audit log as CSV or JSON Lines",
        description=_ACCESS,
        parameters=[AuditExportQuery],
        responses=EXPORT_RESPONSES,
    )
    def get(self, request: Request) -> StreamingHttpResponse:
        query = parse_query(request, AuditExportQuery)
        name = query["format"]
        chunks = export_audit_log(self.get_actor(), parse_filter(query), name)
        return self.download(chunks, "audit", name)


def routes() -> list[URLPattern]:
    return [
        path("audit/", AuditLog.as_view(), name="audit"),
        path("audit/export/", AuditExport.as_view(), name="audit_export"),
    ]

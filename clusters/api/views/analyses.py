"""API views for the analyses of a cluster."""

import uuid

from django.urls import URLPattern, path, reverse
from drf_spectacular.utils import extend_schema, extend_schema_view
from rest_framework import status
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.analysis import read_analysis, request_analysis
from clusters.api.base import parse_query
from clusters.api.requests.analyses import AnalysisBody
from clusters.api.requests.base import NoQuery
from clusters.api.responses.analyses import AnalysisAnswer
from clusters.api.responses.base import serialize
from clusters.api.views.keyspace.base import KeysApiView


class Analyses(KeysApiView):
    """Requests an analysis, or joins the unfinished one."""

    @extend_schema(
        operation_id="analyze_cluster",
        summary="Analyze what fills and loads a cluster",
        request=AnalysisBody,
        responses={202: AnalysisAnswer},
    )
    def post(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        body = AnalysisBody(data=request.data)
        body.is_valid(raise_exception=True)
        view = request_analysis(self.get_actor(), name, **body.validated_data)
        headers = {"Location": reverse("api:analysis", args=[name, view.id])}
        answer = serialize(AnalysisAnswer, view.as_json())
        return Response(answer, status.HTTP_202_ACCEPTED, headers=headers)


class OneAnalysis(KeysApiView):
    """An analysis, with its result so far."""

    reads_can_conflict = False

    @extend_schema(
        operation_id="show_analysis",
        summary="Show an analysis",
        responses=AnalysisAnswer,
    )
    def get(
        self, request: Request, name: str, analysis_id: uuid.UUID | None = None
    ) -> Response:
        parse_query(request, NoQuery)
        view = read_analysis(self.get_actor(), name, analysis_id)
        return Response(serialize(AnalysisAnswer, view.as_json()))


@extend_schema_view(
    get=extend_schema(
        operation_id="show_latest_analysis", summary="Show the newest analysis"
    )
)
class LatestAnalysis(OneAnalysis):
    """The newest analysis, which may still run."""


def routes() -> list[URLPattern]:
    return [
        path(f"clusters/<str:name>/analyses/{rest}", view.as_view(), name=name)
        for rest, name, view in (
            ("", "analyses", Analyses),
            ("latest/", "latest_analysis", LatestAnalysis),
            ("<uuid:analysis_id>/", "analysis", OneAnalysis),
        )
    ]

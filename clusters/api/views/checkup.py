"""API views for a cluster's check-up."""

from django.urls import URLPattern, path
from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import actions
from clusters.api.base import parse_query
from clusters.api.requests.base import NoQuery
from clusters.api.requests.checkup import DismissCheckupItemBody
from clusters.api.responses.base import serialize
from clusters.api.responses.checkup import CheckupAnswer
from clusters.api.views.changes import ClusterApiView
from clusters.queries.checkup.report import checkup_report


class Checkup(ClusterApiView):
    """The risks of a managed or external cluster."""

    @extend_schema(
        operation_id="show_checkup",
        summary="Show the check-up of a cluster",
        responses=CheckupAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        return _report(name)


class DismissItem(ClusterApiView):
    """Dismisses one item until its evidence changes."""

    @extend_schema(
        operation_id="dismiss_checkup_item",
        summary="Dismiss an item of the check-up",
        request=DismissCheckupItemBody,
        responses=CheckupAnswer,
    )
    def post(self, request: Request, name: str, code: str) -> Response:
        parse_query(request, NoQuery)
        body = DismissCheckupItemBody(data=request.data)
        body.is_valid(raise_exception=True)
        actions.dismiss_checkup_item(
            self.get_actor(), name, code, **body.validated_data
        )
        return _report(name)


class RestoreItem(ClusterApiView):
    """Ends the dismissal of one item."""

    @extend_schema(
        operation_id="restore_checkup_item",
        summary="Restore a dismissed item of the check-up",
        request=None,
        responses=CheckupAnswer,
    )
    def post(self, request: Request, name: str, code: str) -> Response:
        parse_query(request, NoQuery)
        actions.restore_checkup_item(self.get_actor(), name, code)
        return _report(name)


def routes() -> list[URLPattern]:
    return [
        path(f"clusters/<str:name>/checkup/{rest}", view.as_view(), name=name)
        for rest, name, view in (
            ("", "checkup", Checkup),
            ("<str:code>/dismiss/", "dismiss_checkup_item", DismissItem),
            ("<str:code>/restore/", "restore_checkup_item", RestoreItem),
        )
    ]


def _report(name: str) -> Response:
    return Response(serialize(CheckupAnswer, checkup_report(name)))

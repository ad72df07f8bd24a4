"""API views for maintenance windows and automatic defragmentation."""

from django.urls import URLPattern, path
from drf_spectacular.utils import extend_schema, extend_schema_view
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions import automatic_maintenance as maintenance
from clusters.actions.token_scope import TokenScope
from clusters.api.base import ApiView, parse_query
from clusters.api.fields import (
    StrictBooleanField,
    StrictCharField,
    StrictIntegerField,
    StrictSerializer,
)
from clusters.api.requests.base import NoQuery, optional_list
from clusters.api.responses.base import Answer, serialize
from clusters.api.responses.derived import derived_from, described
from clusters.api.views.changes import ClusterApiView
from clusters.queries import maintenance as queries


class WindowBody(StrictSerializer):
    """A weekly window. It ends on the next day unless `end` is after `start`."""

    days = optional_list("The days on which it opens, such as sat. Default: all.")
    start = StrictCharField(help_text="Such as 22:00.")
    end = StrictCharField(help_text="Such as 22:00.")
    time_zone = StrictCharField(
        default="UTC", help_text="Such as Europe/Berlin or UTC+8."
    )


class AutoDefragmentBody(StrictSerializer):
    """Whether and when to defragment. An omitted threshold stays as it is."""

    enabled = StrictBooleanField()
    percent = StrictIntegerField(
        required=False, help_text="The unused share of the database."
    )
    min_size = StrictCharField(
        required=False, help_text="The smallest database, such as 100MB."
    )
    accept = optional_list("Codes of warnings to accept.")


@derived_from(queries.WindowView)
class WindowAnswer(Answer):
    """A weekly window, and its present or next opening."""

    warning = described(
        "Why the window never opens, or empty. With a warning, its opening and closing "
        "times are placeholders in the year 9999."
    )


class AppliedWindowAnswer(Answer):
    """The window that applies."""

    window = WindowAnswer(allow_null=True, help_text="Null: any time is allowed.")


@derived_from(queries.DefragmentationView)
class AutoDefragmentAnswer(Answer):
    """Automatic defragmentation."""

    held_by = described("What keeps it from starting, or empty.")


class _Window(ApiView):
    http_method_names = ("get", "head", "put", "delete")

    @extend_schema(responses=AppliedWindowAnswer)
    def get(self, request: Request, name: str = "") -> Response:
        parse_query(request, NoQuery)
        window = queries.maintenance_window(name)
        return Response(serialize(AppliedWindowAnswer, {"window": window}))

    @extend_schema(request=WindowBody, responses=AppliedWindowAnswer)
    def put(self, request: Request, name: str = "") -> Response:
        body = WindowBody(data=request.data)
        body.is_valid(raise_exception=True)
        return self._set(
            request, name, maintenance.WindowRequest(**body.validated_data)
        )

    @extend_schema(responses={200: AppliedWindowAnswer})
    def delete(self, request: Request, name: str = "") -> Response:
        return self._set(request, name, None)

    def _set(
        self, request: Request, name: str, window: maintenance.WindowRequest | None
    ) -> Response:
        parse_query(request, NoQuery)
        if name:
            maintenance.set_window(self.get_actor(), name, window)
        else:
            maintenance.set_default_window(self.get_actor(), window)
        return self.get(request, name)


@extend_schema_view(
    get=extend_schema(
        "show_default_window", summary="Show the default maintenance window"
    ),
    put=extend_schema(
        "set_default_window", summary="Set the default maintenance window"
    ),
    delete=extend_schema(
        "remove_default_window", summary="Remove the default maintenance window"
    ),
)
class DefaultWindow(_Window):
    """The window of clusters that have none of their own."""

    token_scope = {"GET": TokenScope.UNRESTRICTED}  # noqa: RUF012


@extend_schema_view(
    get=extend_schema("show_window", summary="Show a cluster's maintenance window"),
    put=extend_schema("set_window", summary="Set a cluster's maintenance window"),
    delete=extend_schema(
        "remove_window", summary="Let a cluster follow the default window"
    ),
)
class ClusterWindow(_Window, ClusterApiView):
    """The window of one cluster."""


class AutoDefragment(ClusterApiView):
    """Automatic defragmentation of one cluster."""

    http_method_names = ("get", "head", "put")

    @extend_schema(
        operation_id="show_auto_defragment",
        summary="Show automatic defragmentation, and whether it is due",
        responses=AutoDefragmentAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        return Response(
            serialize(AutoDefragmentAnswer, queries.auto_defragmentation(name))
        )

    @extend_schema(
        operation_id="set_auto_defragment",
        summary="Turn automatic defragmentation on or off",
        request=AutoDefragmentBody,
        responses=AutoDefragmentAnswer,
    )
    def put(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        body = AutoDefragmentBody(data=request.data)
        body.is_valid(raise_exception=True)
        maintenance.set_auto_defragmentation(
            self.get_actor(), name, **body.validated_data
        )
        return self.get(request, name)


def routes() -> list[URLPattern]:
    cluster = "clusters/<str:name>"
    return [
        path("maintenance-window/", DefaultWindow.as_view(), name="default_window"),
        path(f"{cluster}/maintenance-window/", ClusterWindow.as_view(), name="window"),
        path(
            f"{cluster}/auto-defragment/",
            AutoDefragment.as_view(),
            name="auto_defragment",
        ),
    ]

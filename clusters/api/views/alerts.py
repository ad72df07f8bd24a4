"""API views for alerts, their rules and silences."""

import uuid
from typing import ClassVar

from django.urls import URLPattern, path, reverse
from drf_spectacular.utils import extend_schema
from rest_framework import status
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import actions
from clusters.actions.token_scope import TokenScope
from clusters.api.base import ApiView, page_response, parse_query
from clusters.api.requests.alerts import (
    AlertListQuery,
    AlertRuleBody,
    SilenceBody,
    SilenceListQuery,
)
from clusters.api.requests.base import NoQuery
from clusters.api.responses.alerts import AlertAnswer, AlertRuleAnswer, SilenceAnswer
from clusters.api.responses.base import serialize, serialize_many
from clusters.api.schema import page_serializer
from clusters.queries.alerts.listing import AlertFilter, alert_list, alert_row
from clusters.queries.alerts.rule_rows import alert_rule_list, alert_rule_row
from clusters.queries.alerts.silences import silence_list, silence_row


class Alerts(ApiView):
    """Current or past alerts."""

    token_scope = TokenScope.FILTERED

    @extend_schema(
        operation_id="list_alerts",
        summary="List alerts, newest first",
        parameters=[AlertListQuery],
        responses=page_serializer(AlertAnswer),
    )
    def get(self, request: Request) -> Response:
        query = parse_query(request, AlertListQuery)
        before, limit = query.pop("before", ""), query.pop("limit")
        selection = AlertFilter(**query, scope=self.get_actor().scope)
        rows, cursor = alert_list(selection, before=before, limit=limit)
        return page_response(request, serialize_many(AlertAnswer, rows), before=cursor)


class AlertDetail(ApiView):
    """One alert."""

    token_scope = TokenScope.FILTERED

    @extend_schema(
        operation_id="show_alert", summary="Show an alert", responses=AlertAnswer
    )
    def get(self, request: Request, alert_id: uuid.UUID) -> Response:
        parse_query(request, NoQuery)
        alert = alert_row(alert_id, scope=self.get_actor().scope)
        return Response(serialize(AlertAnswer, alert))


class AlertRules(ApiView):
    """All alert rules."""

    token_scope = TokenScope.UNRESTRICTED

    @extend_schema(
        operation_id="list_alert_rules",
        summary="List the alert rules",
        responses=page_serializer(AlertRuleAnswer),
    )
    def get(self, request: Request) -> Response:
        parse_query(request, NoQuery)
        rules = serialize_many(AlertRuleAnswer, alert_rule_list())
        return page_response(request, rules, after=None)


class AlertRuleDetail(ApiView):
    """One alert rule."""

    token_scope: ClassVar = {"GET": TokenScope.UNRESTRICTED}

    @extend_schema(
        operation_id="show_alert_rule",
        summary="Show an alert rule",
        responses=AlertRuleAnswer,
    )
    def get(self, request: Request, rule: str) -> Response:
        parse_query(request, NoQuery)
        return Response(serialize(AlertRuleAnswer, alert_rule_row(rule)))

    @extend_schema(
        operation_id="change_alert_rule",
        summary="Change an alert rule for all clusters",
        request=AlertRuleBody,
        responses=AlertRuleAnswer,
    )
    def patch(self, request: Request, rule: str) -> Response:
        parse_query(request, NoQuery)
        body = AlertRuleBody(data=request.data)
        body.is_valid(raise_exception=True)
        actions.change_alert_rule(self.get_actor(), rule, **body.validated_data)
        return Response(serialize(AlertRuleAnswer, alert_rule_row(rule)))


class ResetAlertRule(ApiView):
    """Returns a rule to its defaults."""

    @extend_schema(
        operation_id="reset_alert_rule",
        summary="Turn an alert rule on, with its default settings",
        request=None,
        responses=AlertRuleAnswer,
    )
    def post(self, request: Request, rule: str) -> Response:
        parse_query(request, NoQuery)
        actions.reset_alert_rule(self.get_actor(), rule)
        return Response(serialize(AlertRuleAnswer, alert_rule_row(rule)))


class Silences(ApiView):
    """Current or expired silences."""

    token_scope = TokenScope.FILTERED

    @extend_schema(
        operation_id="list_silences",
        summary="List silences, the latest start first",
        parameters=[SilenceListQuery],
        responses=page_serializer(SilenceAnswer),
    )
    def get(self, request: Request) -> Response:
        query = parse_query(request, SilenceListQuery)
        rows, cursor = silence_list(**query, scope=self.get_actor().scope)
        return page_response(
            request, serialize_many(SilenceAnswer, rows), before=cursor
        )

    @extend_schema(
        operation_id="create_silence",
        summary="Suppress the notifications of matching alerts",
        description="Without `rule`, `cluster` and `host`, it matches every alert.",
        request=SilenceBody,
        responses={201: SilenceAnswer},
    )
    def post(self, request: Request) -> Response:
        parse_query(request, NoQuery)
        body = SilenceBody(data=request.data)
        body.is_valid(raise_exception=True)
        silence = actions.create_silence(self.get_actor(), **body.validated_data)
        return Response(
            serialize(SilenceAnswer, silence_row(silence.pk)),
            status.HTTP_201_CREATED,
            headers={"Location": reverse("api:silence", args=[silence.pk])},
        )


class SilenceDetail(ApiView):
    """One silence."""

    token_scope = TokenScope.FILTERED

    @extend_schema(
        operation_id="show_silence", summary="Show a silence", responses=SilenceAnswer
    )
    def get(self, request: Request, silence_id: uuid.UUID) -> Response:
        parse_query(request, NoQuery)
        silence = silence_row(silence_id, scope=self.get_actor().scope)
        return Response(serialize(SilenceAnswer, silence))


class ExpireSilence(ApiView):
    """Ends a silence."""

    performs = actions.expire_silence

    @extend_schema(
        operation_id="expire_silence",
        summary="End a silence now",
        request=None,
        responses=SilenceAnswer,
    )
    def post(self, request: Request, silence_id: uuid.UUID) -> Response:
        parse_query(request, NoQuery)
        actions.expire_silence(self.get_actor(), silence_id)
        return Response(serialize(SilenceAnswer, silence_row(silence_id)))


def routes() -> list[URLPattern]:
    return [
        path(route, view.as_view(), name=name)
        for route, name, view in (
            ("alerts/", "alerts", Alerts),
            ("alerts/<uuid:alert_id>/", "alert", AlertDetail),
            ("alert-rules/", "alert_rules", AlertRules),
            ("alert-rules/<str:rule>/", "alert_rule", AlertRuleDetail),
            ("alert-rules/<str:rule>/reset/", "reset_alert_rule", ResetAlertRule),
            ("silences/", "silences", Silences),
            ("silences/<uuid:silence_id>/", "silence", SilenceDetail),
            ("silences/<uuid:silence_id>/expire/", "expire_silence", ExpireSilence),
        )
    ]

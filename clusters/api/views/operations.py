"""API views to list, show and control operations."""

import uuid

from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters import actions, queries
from clusters.actions.token_scope import TokenScope
from clusters.api.base import ApiView, page_response, parse_query
from clusters.api.requests.base import NoQuery
from clusters.api.requests.operations import OperationListQuery, RetryQuery
from clusters.api.responses.base import serialize, serialize_many
from clusters.api.responses.operations import OperationAnswer, OperationRowAnswer
from clusters.api.schema import page_serializer
from clusters.api.views.changes import (
    ACCEPTED,
    IDEMPOTENCY_KEY,
    accepted_response,
    idempotency_key,
)
from clusters.core.errors import NotFoundError, Problem, SpecError


class Operations(ApiView):
    """All operations, newest first."""

    token_scope = TokenScope.FILTERED

    @extend_schema(
        operation_id="list_operations",
        summary="List operations, newest first",
        parameters=[OperationListQuery],
        responses=page_serializer(OperationRowAnswer),
    )
    def get(self, request: Request) -> Response:
        query = parse_query(request, OperationListQuery)
        try:
            rows, before = queries.operation_list(
                cluster_name=query["cluster"],
                state=query["state"],
                before=str(query.get("before", "")),
                limit=query["limit"],
                scope=self.get_actor().scope,
            )
        except NotFoundError as error:
            gone = Problem(field="before", code=error.code, text=error.text)
            raise SpecError([gone]) from error
        results = serialize_many(OperationRowAnswer, rows)
        return page_response(request, results, before=before)


class OneOperation(ApiView):
    """One operation and its progress."""

    token_scope = TokenScope.OPERATION

    @extend_schema(
        operation_id="show_operation",
        summary="Show an operation and its steps",
        responses=OperationAnswer,
    )
    def get(self, request: Request, operation_id: uuid.UUID) -> Response:
        parse_query(request, NoQuery)
        progress = queries.operation_progress(operation_id)
        return Response(serialize(OperationAnswer, progress))


class Cancel(ApiView):
    """Cancel an operation at its next step."""

    performs = actions.cancel_operation

    @extend_schema(
        operation_id="cancel_operation",
        summary="Cancel an operation",
        request=None,
        responses={202: ACCEPTED},
    )
    def post(self, request: Request, operation_id: uuid.UUID) -> Response:
        parse_query(request, NoQuery)
        return accepted_response(
            actions.cancel_operation(self.get_actor(), operation_id)
        )


class Pause(ApiView):
    """Pause an operation before the next member."""

    performs = actions.pause_operation

    @extend_schema(
        operation_id="pause_operation",
        summary="Pause an operation before the next member",
        description="For operations that change one member after the other: upgrade, "
        "downgrade, configure, bind, restart, resize, move, defragment, free_space and "
        "fix_space. It waits "
        "without a time limit; until it ends, the cluster takes no other operation.",
        request=None,
        responses={202: ACCEPTED},
    )
    def post(self, request: Request, operation_id: uuid.UUID) -> Response:
        parse_query(request, NoQuery)
        return accepted_response(
            actions.pause_operation(self.get_actor(), operation_id)
        )


class Resume(ApiView):
    """Resume a paused operation."""

    performs = actions.resume_operation

    @extend_schema(
        operation_id="resume_operation",
        summary="Resume a paused operation",
        description="A member that failed to start is retried.",
        request=None,
        responses={202: ACCEPTED},
    )
    def post(self, request: Request, operation_id: uuid.UUID) -> Response:
        parse_query(request, NoQuery)
        return accepted_response(
            actions.resume_operation(self.get_actor(), operation_id)
        )


class RollBackMember(ApiView):
    """Roll back the most recently changed member of a paused operation."""

    performs = actions.roll_back_member

    @extend_schema(
        operation_id="roll_back_member",
        summary="Roll back one member in a paused operation",
        description="Returns `latest_member` to its previous options or version; the "
        "operation then stays paused. To roll back all members, cancel the operation.",
        request=None,
        responses={202: ACCEPTED},
    )
    def post(self, request: Request, operation_id: uuid.UUID) -> Response:
        parse_query(request, NoQuery)
        return accepted_response(
            actions.roll_back_member(self.get_actor(), operation_id)
        )


class Dismiss(ApiView):
    """Dismiss a failed operation from the overview page."""

    performs = actions.dismiss_failure

    @extend_schema(
        operation_id="dismiss_operation",
        summary="Dismiss a failed operation from the home page",
        request=None,
        responses=OperationAnswer,
    )
    def post(self, request: Request, operation_id: uuid.UUID) -> Response:
        parse_query(request, NoQuery)
        dismissed = actions.dismiss_failure(self.get_actor(), operation_id)
        return Response(
            serialize(OperationAnswer, queries.operation_progress(dismissed.pk))
        )


class Retry(ApiView):
    """Retry an operation as a new one."""

    performs = actions.retry_operation

    @extend_schema(
        operation_id="retry_operation",
        summary="Retry an operation that did not succeed",
        parameters=[IDEMPOTENCY_KEY, RetryQuery],
        request=None,
        responses={202: ACCEPTED},
    )
    def post(self, request: Request, operation_id: uuid.UUID) -> Response:
        snapshot = parse_query(request, RetryQuery)["snapshot"]
        actor = self.get_actor(idempotency_key(request))
        return accepted_response(
            actions.retry_operation(actor, operation_id, snapshot=snapshot)
        )

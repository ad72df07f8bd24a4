"""Handlers for errors outside views, such as a bad host or unreadable session."""

import sys
import uuid

from django.db import InterfaceError, OperationalError
from django.http import HttpRequest, HttpResponse, JsonResponse
from django.template.loader import render_to_string
from django.utils.translation import gettext
from django.views import defaults

from clusters.api.errors import CONTENT_TYPE, ProblemDetails, to_problem
from clusters.connection_limit import NoFreeConnectionError
from clusters.core.errors import LimitError

API_ROOT = "/api/"
# `/new` mimics the public discovery service, which responds in plain text.
PLAIN_TEXT = "text/plain; charset=utf-8"
NEW_TOKEN_PATHS = ("/new", "/new/")


def bad_request(request: HttpRequest, exception: Exception) -> HttpResponse:
    """Return a 400: problem JSON for the API, plain text for `/new`, else HTML."""
    detail = gettext("The request is malformed.")
    if request.path_info in NEW_TOKEN_PATHS:
        return HttpResponse(f"{detail}\n", status=400, content_type=PLAIN_TEXT)
    if not request.path_info.startswith(API_ROOT):
        return defaults.bad_request(request, exception)
    return problem_response(
        ProblemDetails(status=400, code="bad_request", detail=detail)
    )


def server_error(request: HttpRequest) -> HttpResponse:
    """Return problem JSON for an API server error, else an error page."""
    error = sys.exc_info()[1]
    if request.path_info.startswith(API_ROOT):
        return problem_response(
            to_problem(error if isinstance(error, Exception) else Exception())
        )
    if isinstance(error, NoFreeConnectionError):
        return too_many_requests(request, error.refusal)
    if not isinstance(error, OperationalError | InterfaceError):
        return defaults.server_error(request)
    problem = to_problem(error)
    page = render_to_string("503.html", {"problem": problem})
    return HttpResponse(page, status=problem.status, headers=problem.headers)


def too_many_requests(request: HttpRequest, error: LimitError) -> HttpResponse:
    """Return a 429 without using the database."""
    problem = to_problem(error)
    if request.path_info.startswith(API_ROOT):
        return problem_response(problem)
    context = {"status": problem.status, "code": problem.code}
    page = render_to_string(
        "429.html", context | {"what": problem.detail, "do": problem.advice}
    )
    return HttpResponse(page, status=problem.status, headers=problem.headers)


def problem_response(problem: ProblemDetails) -> JsonResponse:
    request_id = uuid.uuid4().hex
    return JsonResponse(
        problem.as_json(request_id),
        status=problem.status,
        headers={"X-Request-ID": request_id, **problem.headers},
        content_type=CONTENT_TYPE,
    )

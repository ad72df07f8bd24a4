"""Map every exception to an RFC 9457 problem response."""

import logging
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from http import HTTPStatus
from typing import Any

from django.core.exceptions import (
    PermissionDenied,
    RequestDataTooBig,
    TooManyFieldsSent,
)
from django.db import InterfaceError, OperationalError
from django.http import Http404, UnreadablePostError
from django.utils.translation import gettext
from rest_framework import exceptions
from rest_framework.response import Response
from rest_framework.settings import api_settings

from clusters.connection_limit import NoFreeConnectionError
from clusters.core.errors import (
    MAX_PROBLEMS,
    ConflictError,
    IdempotencyError,
    LimitError,
    NotFoundError,
    PanelError,
    SpecError,
)
from clusters.core.errors import Problem as FieldProblem
from clusters.core.keyspace import errors as keyspace_errors
from clusters.live_reads import errors as live_read_errors
from clusters.queries.advisory import report_advisory
from clusters.queries.texts import translate

CONTENT_TYPE = "application/problem+json"
RETRY_SECONDS = 2
MAX_NAME_LENGTH = 100
MAX_FIELDS = 50
# Disk-full messages from SQLite, and the OS message that PostgreSQL passes on.
_DISK_FULL = ("disk is full", "disk I/O error", "No space left on device")
_UNAVAILABLE_CODES = (
    "token_not_ready",
    "database_unavailable",
    "live_read_failed",
    "web_process_unreachable",
    *live_read_errors.CODES,
    *keyspace_errors.UNAVAILABLE_CODES,
)
# Python has newer phrases for these, but programs may compare the title.
_TITLES = {413: "Request Entity Too Large", 422: "Unprocessable Entity"}
_NON_FIELD_KEYS = ("", api_settings.NON_FIELD_ERRORS_KEY)

Errors = dict[str, list[dict[str, Any]]]

log = logging.getLogger(__name__)


@dataclass(frozen=True, kw_only=True, slots=True)
class ProblemDetails:
    """An API error: status and code for programs, messages for people."""

    status: int
    code: str
    detail: str
    advice: str = ""
    errors: Errors = field(default_factory=dict)
    extra: Mapping[str, Any] = field(default_factory=dict)
    headers: Mapping[str, str] = field(default_factory=dict)

    def as_json(self, request_id: str) -> dict[str, Any]:
        return {
            **self.extra,
            "type": f"urn:etcdpanel:problem:{self.code}",
            "title": _TITLES.get(self.status, HTTPStatus(self.status).phrase),
            "status": self.status,
            "code": self.code,
            "detail": self.detail,
            "advice": self.advice,
            "errors": self.errors,
            "request_id": request_id,
        }


class TokenRefusedError(exceptions.AuthenticationFailed):
    """A 401 with the code and the advice of its reason."""

    def __init__(self, reason: PanelError) -> None:
        super().__init__(translate(reason.text), reason.code)
        self.advice = translate(reason.advice)


def handle(error: Exception, context: dict[str, Any]) -> Response:
    """Return the problem response. Only internal errors log a traceback."""
    request_id = getattr(context.get("view"), "request_id", "")
    problem = to_problem(error)
    if problem.status == HTTPStatus.INTERNAL_SERVER_ERROR:
        log.error("Request %s failed", request_id, exc_info=error)
    elif problem.status > HTTPStatus.INTERNAL_SERVER_ERROR:
        log.warning("Request %s: %s", request_id, error)
    return Response(
        problem.as_json(request_id),
        status=problem.status,
        headers=dict(problem.headers),
        content_type=CONTENT_TYPE,
    )


def to_problem(error: Exception) -> ProblemDetails:
    for kind, convert in _CONVERTERS:
        if isinstance(error, kind):
            return convert(error)
    return ProblemDetails(
        status=500,
        code="internal_error",
        detail=gettext("Internal error in the panel."),
        advice=gettext("Search the panel's log for the request ID."),
    )


def _spec_error(error: SpecError) -> ProblemDetails:
    return _field_errors_problem(error.code, group_by_field(error.problems))


def group_by_field(problems: Iterable[FieldProblem]) -> Errors:
    """Group validation problems by field name; advisory ones go to `warnings`."""
    errors: Errors = {}
    for problem in report_advisory(problems)[:MAX_PROBLEMS]:
        errors.setdefault(problem.field[:MAX_NAME_LENGTH], []).append(
            {
                "code": problem.code,
                "message": translate(problem.text),
                "can_accept": problem.can_accept,
            }
        )
    return errors


def _validation_error(error: exceptions.ValidationError) -> ProblemDetails:
    errors: Errors = {}
    for name, found in _flatten(error.get_full_details()):
        if name in errors or len(errors) < MAX_FIELDS:
            entry = {**found, "message": str(found["message"]), "can_accept": False}
            errors.setdefault(name, []).append(entry)
    return _field_errors_problem("invalid", errors)


def _flatten(found: Any, path: str = "") -> Iterator[tuple[str, Mapping[str, Any]]]:
    """Yield each problem with its field, joining nested field names with dots."""
    if isinstance(found, Sequence):
        for each in found:
            yield from _flatten(each, path)
    elif found.keys() == {"message", "code"} and isinstance(found["code"], str):
        yield path if path not in _NON_FIELD_KEYS else "body", found
    else:
        for name, inner in found.items():
            joined = (
                f"{path}.{name}"
                if path and name not in _NON_FIELD_KEYS
                else path or name
            )
            yield from _flatten(inner, str(joined)[:MAX_NAME_LENGTH])


def _field_errors_problem(code: str, errors: Errors) -> ProblemDetails:
    first, *others = [found for at_field in errors.values() for found in at_field]
    if others:
        template = gettext("The request has {count} problems, listed by field.")
        detail = template.format(count=1 + len(others))
    else:
        detail = first["message"]
    return ProblemDetails(status=400, code=code, detail=detail, errors=errors)


def _conflict(error: ConflictError) -> ProblemDetails:
    return _from_panel_error(409, error, error.extra)


def _not_found(error: NotFoundError) -> ProblemDetails:
    return _from_panel_error(404, error)


def _key_reused(error: IdempotencyError) -> ProblemDetails:
    return _from_panel_error(422, error)


def _limit_reached(error: LimitError) -> ProblemDetails:
    retry_after = {"Retry-After": str(error.retry_seconds)}
    return replace(_from_panel_error(429, error), headers=retry_after)


def _panel_error(error: PanelError) -> ProblemDetails:
    match error.code:
        case code if code in _UNAVAILABLE_CODES:
            retry_after = {"Retry-After": str(RETRY_SECONDS)}
            return replace(_from_panel_error(503, error), headers=retry_after)
        case "login_needed":
            challenge = {"WWW-Authenticate": "Bearer"}
            return replace(_from_panel_error(401, error), headers=challenge)
        case _:
            return _from_panel_error(403, error)


def _from_panel_error(
    status: int, error: PanelError, extra: Mapping[str, Any] | None = None
) -> ProblemDetails:
    return ProblemDetails(
        status=status,
        code=error.code,
        detail=translate(error.text),
        advice=translate(error.advice),
        extra=extra or {},
    )


def _api_exception(error: exceptions.APIException) -> ProblemDetails:
    """Convert a DRF error: method, media type, authentication, rate limit, etc."""
    headers = {}
    if auth_header := getattr(error, "auth_header", None):
        headers["WWW-Authenticate"] = auth_header
    if wait := getattr(error, "wait", None):
        headers["Retry-After"] = str(max(1, round(wait)))
    return ProblemDetails(
        status=error.status_code,
        code=str(error.get_codes()),
        detail=str(error.detail),
        advice=error.advice if isinstance(error, TokenRefusedError) else "",
        headers=headers,
    )


def _http_404(_: Exception) -> ProblemDetails:
    return _api_exception(exceptions.NotFound())


def _denied(_: Exception) -> ProblemDetails:
    return _api_exception(exceptions.PermissionDenied())


def _too_large(_: Exception) -> ProblemDetails:
    return ProblemDetails(
        status=413,
        code="body_too_large",
        detail=gettext("The request body is larger than 1 MiB."),
    )


def _incomplete_body(_: Exception) -> ProblemDetails:
    """Treat a dropped connection as a client error; nobody reads the response."""
    return ProblemDetails(
        status=400,
        code="body_incomplete",
        detail=gettext("The connection ended before the whole body had arrived."),
    )


def _too_many_fields(_error: TooManyFieldsSent) -> ProblemDetails:
    detail = gettext("The request has too many parameters.")
    return ProblemDetails(status=400, code="invalid", detail=detail)


def _database_unavailable(error: Exception) -> ProblemDetails:
    if any(message in str(error) for message in _DISK_FULL):
        return ProblemDetails(
            status=503,
            code="database_disk",
            detail=gettext("The disk of the panel's database is full or broken."),
            advice=gettext("Free some disk space, then try again."),
            headers={"Retry-After": str(RETRY_SECONDS)},
        )
    return ProblemDetails(
        status=503,
        code="database_unavailable",
        detail=gettext("The panel's database does not respond."),
        advice=gettext("Try again in a moment."),
        headers={"Retry-After": str(RETRY_SECONDS)},
    )


# The first matching exception type wins.
_CONVERTERS: tuple[tuple[type[Exception], Callable[[Any], ProblemDetails]], ...] = (
    (SpecError, _spec_error),
    (ConflictError, _conflict),
    (NotFoundError, _not_found),
    (IdempotencyError, _key_reused),
    (LimitError, _limit_reached),
    (PanelError, _panel_error),
    (exceptions.ValidationError, _validation_error),
    (exceptions.APIException, _api_exception),
    (Http404, _http_404),
    (PermissionDenied, _denied),
    (RequestDataTooBig, _too_large),
    (TooManyFieldsSent, _too_many_fields),
    (UnreadablePostError, _incomplete_body),
    (NoFreeConnectionError, lambda error: _limit_reached(error.refusal)),
    (OperationalError, _database_unavailable),
    (InterfaceError, _database_unavailable),
)

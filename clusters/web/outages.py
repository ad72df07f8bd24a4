"""The notices about outages of the panel, on pages and in their live updates."""

from collections.abc import Callable
from http import HTTPStatus

from django.http import HttpRequest, HttpResponse, HttpResponseBase
from django.template.loader import render_to_string

from clusters.queries.outages import describe_outages

# The script of an open page sends this when it polls (connection.js).
_REQUEST_HEADER = "X-Outage-Notices"


def outages(_request: HttpRequest) -> dict[str, object]:
    """Add `panel_outages`, a function that only the templates that show them call."""
    return {"panel_outages": describe_outages}


class OutageNotices:
    """Adds the notices to the live update of any page."""

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponseBase]) -> None:
        self.get_response = get_response

    def __call__(self, request: HttpRequest) -> HttpResponseBase:
        response = self.get_response(request)
        if (
            _REQUEST_HEADER in request.headers
            and isinstance(response, HttpResponse)
            and response.get("Content-Type", "").startswith("text/html")
            and response.status_code == HTTPStatus.OK
        ):
            response.write(render_to_string("_outages.html", request=request))
        return response

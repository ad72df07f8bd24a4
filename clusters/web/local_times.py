"""Tell pages, whose times the browser converts, from responses for programs."""

from collections.abc import Callable

from django.http import HttpRequest, HttpResponseBase

from clusters.queries.message_times import marking_times

_FOR_PROGRAMS = frozenset({"api", "healthz", "metrics", "new"})


class MarkTimes:
    """Marks the times in the messages of all pages, including the admin site's."""

    def __init__(self, get_response: Callable[[HttpRequest], HttpResponseBase]) -> None:
        self.get_response = get_response

    def __call__(self, request: HttpRequest) -> HttpResponseBase:
        section = request.path_info.removeprefix("/").partition("/")[0]
        with marking_times(is_page=section not in _FOR_PROGRAMS):
            return self.get_response(request)

"""Static file middleware: WhiteNoise without streaming responses."""

from typing import Any

from django.http import HttpRequest, HttpResponse
from whitenoise.middleware import (  # type: ignore[import-untyped]  # ships no types
    WhiteNoiseMiddleware,
)


class StaticFiles(WhiteNoiseMiddleware):  # type: ignore[misc]  # the same
    """Serves a static file as one in-memory response.

    WhiteNoise returns a synchronous iterator, which under ASGI is read completely in a
    thread first, with a warning. The files are small.
    """

    @staticmethod
    def serve(static_file: Any, request: HttpRequest) -> HttpResponse:
        found = static_file.get_response(request.method, request.META)
        response = HttpResponse(status=int(found.status))
        if found.file is not None:
            with found.file as file:
                response.content = file.read()
        del response["Content-Type"]
        for name, value in found.headers:
            response[name] = value
        return response

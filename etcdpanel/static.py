"""The static files of a web process: collected into its home, served by WhiteNoise."""

import logging
from typing import Any

from django.contrib.staticfiles.storage import staticfiles_storage
from django.core.exceptions import ImproperlyConfigured
from django.http import HttpRequest, HttpResponse
from whitenoise.middleware import (  # type: ignore[import-untyped]  # ships no types
    WhiteNoiseMiddleware,
)

from etcdpanel.home import Home
from etcdpanel.up.prepare import collect_static, static_is_stale


def collect_if_stale(home: Home) -> None:
    """Collect the files unless this home has them; each machine has its own home."""
    if not static_is_stale(home):
        return
    try:
        home.create()
        collect_static(home)
    except (OSError, ImproperlyConfigured) as error:
        # The REST API works without them.
        logging.getLogger(__name__).warning("Could not collect static files: %s", error)


def has_static_files() -> bool:
    """Return whether pages can link to their files, which needs the manifest."""
    try:
        staticfiles_storage.url("admin/css/base.css")
    except ValueError:
        return False
    return True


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

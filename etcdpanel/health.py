"""Is this web process fit to serve? The only page without a login."""

import shutil

from django.contrib.auth.decorators import login_not_required
from django.db import DatabaseError, connection
from django.http import HttpRequest, JsonResponse

from etcdpanel import home

# Below that hardly a row and hardly a line of a log can be written.
MIN_FREE_BYTES = 1024 * 1024


@login_not_required
def healthz(_request: HttpRequest) -> JsonResponse:
    """Names what is missing and nothing else: strangers may read it."""
    if _disk_is_full():
        return JsonResponse({"status": "unavailable", "why": "disk"}, status=503)
    try:
        with connection.cursor() as cursor:
            cursor.execute("SELECT 1 FROM django_migrations LIMIT 1")
    except DatabaseError:
        return JsonResponse({"status": "unavailable", "why": "database"}, status=503)
    return JsonResponse({"status": "ok"})


def _disk_is_full() -> bool:
    """Where the home is; on PostgreSQL a web process may do without one."""
    try:
        return shutil.disk_usage(home.from_environment().path).free < MIN_FREE_BYTES
    except OSError:
        return False

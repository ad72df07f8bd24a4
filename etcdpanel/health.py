"""The /healthz readiness endpoint of a web process, which needs no login."""

import shutil

from django.contrib.auth.decorators import login_not_required
from django.db import DatabaseError, connection
from django.http import HttpRequest, JsonResponse

from clusters.connection_limit import NoFreeConnectionError
from etcdpanel import home
from etcdpanel.static import has_static_files

# With less free space, database and log writes start to fail.
MIN_FREE_BYTES = 1024 * 1024


@login_not_required
def healthz(_request: HttpRequest) -> JsonResponse:
    """Report only which dependency is failing, because the endpoint is public."""
    if _disk_is_full():
        return JsonResponse({"status": "unavailable", "why": "disk"}, status=503)
    try:
        with connection.cursor() as cursor:
            cursor.execute("SELECT 1 FROM django_migrations LIMIT 1")
    except NoFreeConnectionError as error:
        headers = {"Retry-After": str(error.refusal.retry_seconds)}
        return JsonResponse({"status": "busy"}, status=429, headers=headers)
    except DatabaseError:
        return JsonResponse({"status": "unavailable", "why": "database"}, status=503)
    if not has_static_files():
        return JsonResponse({"status": "unavailable", "why": "static"}, status=503)
    return JsonResponse({"status": "ok"})


def _disk_is_full() -> bool:
    """Check the home's disk; with PostgreSQL, a web process may have no home."""
    try:
        return shutil.disk_usage(home.from_environment().path).free < MIN_FREE_BYTES
    except OSError:
        return False

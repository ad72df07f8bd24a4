"""The request's host name, which members may also use to reach managed stores."""

from rest_framework.request import Request

from clusters.core.network.urls import parse_url, url_problem
from clusters.core.text import Text


def get_request_host(request: Request) -> str:
    """Return the lowercase host name, or "" if etcd could not dial it."""
    address = parse_url(_origin(request))
    return address.host if address else ""


def validate_request_host(request: Request) -> Text | None:
    """Return why the host cannot be used in a discovery URL, or None."""
    return url_problem(_origin(request))


def _origin(request: Request) -> str:
    return f"http://{request.get_host()}"

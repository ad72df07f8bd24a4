"""Error pages for requests that a cluster or a worker could not answer."""

from functools import wraps
from http import HTTPStatus

from django.http import HttpRequest, HttpResponse
from django.shortcuts import render

from clusters.core.errors import BackendError, PanelError
from clusters.web.responses import Params, View, error_context, error_status


def key_error_status(error: PanelError) -> int:
    """Report the state of a cluster as a conflict, not as a lack of permission."""
    is_cluster_state = isinstance(error, BackendError)
    return HTTPStatus.CONFLICT.value if is_cluster_state else error_status(error)


def handle_key_errors(view: View[Params]) -> View[Params]:
    """Decorate a view to render any PanelError as an error page."""

    @wraps(view)
    def wrapper(
        request: HttpRequest, /, *args: Params.args, **kwargs: Params.kwargs
    ) -> HttpResponse:
        try:
            return view(request, *args, **kwargs)
        except PanelError as error:
            status = key_error_status(error)
            context = error_context(error) | {"status": status}
            return render(request, "error.html", context, status=status)

    return wrapper

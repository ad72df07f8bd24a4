"""The Logs tab. Its script reads the lines from the REST API."""

from django.http import HttpRequest

from clusters.actions.logs.reader import authorize_logs
from clusters.core.logs.request import MAX_TEXT_LENGTH
from clusters.models.roles import is_viewer
from clusters.queries import ClusterPage
from clusters.web.responses import get_actor


def authorize(request: HttpRequest, name: str) -> None:
    authorize_logs(get_actor(request), name)


def is_offered(request: HttpRequest, cluster: ClusterPage) -> bool:
    return not cluster.external and not is_viewer(request.user)


def tab_context(_request: HttpRequest, _cluster: ClusterPage) -> dict[str, object]:
    return {"max_text_length": MAX_TEXT_LENGTH}

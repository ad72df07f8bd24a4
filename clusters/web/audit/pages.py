"""The page of the audit log, and its card on a cluster's Activity tab."""

from collections.abc import Mapping
from http import HTTPStatus
from typing import Any
from urllib.parse import urlencode

from django.http import HttpRequest, HttpResponse
from django.shortcuts import render
from django.views.decorators.http import require_safe

from clusters.core.errors import SpecError
from clusters.models import Cluster
from clusters.models.audit import Outcome
from clusters.queries.audit.entries import audit_list
from clusters.queries.audit.filters import (
    FILTER_NAMES,
    INTERFACES,
    MAX_FILTER_LENGTH,
    AuditFilter,
    parse_filter,
)
from clusters.queries.audit.retention import get_retention_days
from clusters.queries.texts import translate
from clusters.web.parameters import text_param
from clusters.web.responses import get_actor

_CARD_ROWS = 10


@require_safe
def audit_log(request: HttpRequest) -> HttpResponse:
    """List the entries that the user may read. An invalid filter lists none."""
    actor, before = get_actor(request), text_param(request.GET, "before")
    given = {
        name: text_param(request.GET, name, MAX_FILTER_LENGTH) for name in FILTER_NAMES
    }
    context: dict[str, object] = {
        "given": given,
        "query": urlencode({name: value for name, value in given.items() if value}),
        "before": before,
        "reader": actor,
        "outcomes": Outcome.choices,
        "interfaces": [(name, via.label) for name, via in INTERFACES.items()],
        "retention_days": get_retention_days(),
    }
    try:
        context["selection"] = selection = parse_filter(given)
    except SpecError as error:
        context |= {"error": translate(error.text), "invalid": error.problems[0].field}
        status = HTTPStatus.UNPROCESSABLE_ENTITY
        return render(request, "audit/list.html", context, status=status)
    context["entries"], context["more"] = audit_list(actor, selection, before=before)
    return render(request, "audit/list.html", context)


def cluster_card(context: Mapping[str, Any], name: str) -> dict[str, object]:
    """Return the context of the card with a cluster's newest entries."""
    ids = Cluster.objects.filter(name=name).values_list("pk", flat=True)
    if (cluster_id := ids.first()) is None:
        return {}
    selection = AuditFilter(cluster=str(cluster_id))
    entries, _ = audit_list(get_actor(context["request"]), selection, limit=_CARD_ROWS)
    return {"entries": entries, "cluster_id": cluster_id}

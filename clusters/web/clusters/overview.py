"""The overview page: clusters, worst first, and failed operations."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from django.http import HttpRequest, HttpResponse
from django.shortcuts import render
from django.utils.translation import gettext as _
from django.utils.translation import gettext_lazy
from django.views.decorators.http import require_safe

from clusters import queries
from clusters.queries.alerts.listing import alert_counts
from clusters.queries.alerts.marks import alert_marks
from clusters.queries.clusters.overviews import SORTS, STATES
from clusters.queries.rollouts.views import find_waiting
from clusters.web.clusters.space_charts import build_usage_bar
from clusters.web.clusters.tabs import tab_url
from clusters.web.labels import LazyText
from clusters.web.parameters import choice_param, parse_number, text_param
from clusters.web.responses import handle_panel_errors, is_partial_request

_MATCHES = 12
# Each column's sort key, its title, and whether the first click sorts descending.
_COLUMNS: tuple[tuple[str, LazyText, bool], ...] = (
    ("name", gettext_lazy("Name"), False),
    ("state", gettext_lazy("State"), False),
    ("", gettext_lazy("Usage or problem"), False),
    ("size", gettext_lazy("Members"), True),
    ("version", gettext_lazy("Version"), False),
    ("host", gettext_lazy("Host"), False),
    ("database", gettext_lazy("Database"), True),
    ("backup", gettext_lazy("Verified backup"), False),
    ("since", gettext_lazy("In this state"), True),
)


@dataclass(frozen=True, slots=True)
class Column:
    """A column header: `sort` is what a click requests, `order` the current order."""

    title: LazyText
    sort: str
    order: str


@require_safe
@handle_panel_errors
def cluster_list(request: HttpRequest) -> HttpResponse:
    """List all clusters with cause and next step, counted by state."""
    search = text_param(request.GET, "q")
    state = choice_param(request.GET, "state", STATES)
    sort = choice_param(request.GET, "sort", [*SORTS, *(f"-{key}" for key in SORTS)])
    found = queries.overview(
        search=search,
        state=state,
        sort=sort or SORTS[0],
        page=parse_number(request.GET.get("page", "")),
    )
    if request.GET.get("part") == "switcher":
        # Enter opens the first, so a name that was typed in full comes before others.
        rows = sorted(found.rows, key=lambda row: row.name != search.lower())
        tab = text_param(request.GET, "tab")
        matches = [(row, tab_url(row, tab)) for row in rows[:_MATCHES]]
        shown = {"found": found, "matches": matches, "search": search}
        return render(request, "clusters/_switcher_matches.html", shown)
    counts = alert_counts()
    is_firing = counts.critical or counts.warning
    alerts = alert_marks([row.name for row in found.rows]) if is_firing else {}
    waiting = find_waiting(found.in_rollouts)
    context: dict[str, Any] = {
        "found": found,
        "alert_counts": counts,
        "rows": [
            (
                row,
                alerts.get(row.name),
                build_usage_bar(row.space) if row.space else None,
                waiting.get(row.name),
            )
            for row in found.rows
        ],
        "search": search,
        "state": state,
        "sort": sort,
        "columns": list(_columns(sort or SORTS[0])),
        "failures": None if search else queries.open_failures(),
        "tab": f"({found.ill}) {_('Clusters')}" if found.ill else _("Clusters"),
    }
    template = (
        "clusters/_list.html" if is_partial_request(request) else "clusters/list.html"
    )
    return render(request, template, context)


def _columns(sort: str) -> Iterator[Column]:
    for key, title, descending_first in _COLUMNS:
        first, second = (f"-{key}", key) if descending_first else (key, f"-{key}")
        order = {key: "ascending", f"-{key}": "descending"}.get(sort, "") if key else ""
        yield Column(title, (second if sort == first else first) if key else "", order)

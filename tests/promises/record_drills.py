"""Adds a drill's result and a metrics URL to a recorded home, and describes them."""

from typing import Any

from tests.promises import external
from tests.promises.home import change
from tests.scenarios.panels import PanelClient

FIGURES = (
    *("id", "finished_at", "cluster", "destination", "passed", "snapshot", "revision"),
    *("keys", "recovery_seconds", "estimated_restore_seconds", "lost_revisions"),
)


def run_drill(driven: PanelClient) -> list[dict[str, Any]]:
    """Return all results, the new one first."""
    operation = change(driven, "POST", "/clusters/orders/drill/", {})["operation"]
    driven.succeeded(operation)
    return drill_results(driven)


def drill_results(driven: PanelClient) -> list[dict[str, Any]]:
    rows = driven.get("/drills/")["results"]
    return [{name: row[name] for name in FIGURES} for row in rows]


def record_metrics_urls(driven: PanelClient) -> dict[str, str]:
    urls = {external.URL: external.METRICS_URL}
    change(driven, "PATCH", "/clusters/legacy/connection/", {"metrics_urls": urls})
    assert metrics_urls(driven) == urls
    return urls


def metrics_urls(driven: PanelClient) -> Any:
    return driven.get("/clusters/legacy/")["external"]["metrics_urls"]

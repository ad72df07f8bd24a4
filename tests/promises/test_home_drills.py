"""A recorded home keeps its drills and metrics URLs, and its copies pass a drill."""

import pytest

from tests.promises.opening import homes_with
from tests.promises.record_drills import drill_results, metrics_urls, run_drill
from tests.scenarios.panels import is_healthy

pytestmark = pytest.mark.real

HOMES = homes_with("access")


def test_earlier_results_are_kept_and_a_new_drill_passes(opened):
    opened.await_check("orders", is_healthy)
    assert drill_results(opened) == opened.recorded.get("drills", [])

    assert run_drill(opened)[0]["passed"]


def test_the_metrics_urls_are_kept(opened):
    assert metrics_urls(opened) == opened.recorded.get("metrics_urls", {})

"""One real panel for the alert scenarios, with short times for every rule."""

import os

import pytest

from clusters.core.alerts.rules import RuleName
from tests.faults.outside.hold_points import HoldPoints
from tests.scenarios.alerts.injection import own_disk
from tests.scenarios.alerts.on_call import receiving_alerts, shorten_rules
from tests.scenarios.conftest import environment
from tests.scenarios.panels import home_of, remove_members, unique
from tests.sequences.rest import Rest
from tests.support import dependencies
from tests.support.ports import free_port
from tests.up.panels import Panel


@pytest.fixture(scope="package")
def hold_points(tmp_path_factory):
    points = ("start_member.before_call", "stop_member.after_call")
    return HoldPoints(tmp_path_factory.mktemp("failpoints"), *points)


@pytest.fixture(scope="package")
def panel(tmp_path_factory, hold_points):
    """The panel's REST client. Its host's disk is neither slow nor full."""
    settings = {
        **environment(),
        **hold_points.environment,
        # The time windows of the rules about metrics shrink with this interval.
        "ETCDPANEL_METRICS_INTERVAL": "1",
    }
    is_root = os.geteuid() == 0 or None
    dependencies.require(is_root, "only root can mount a disk", "sudo make test-ci")
    started = Panel(home_of(tmp_path_factory.mktemp("alerts")), free_port(), **settings)
    with own_disk(started.home.path / "hosts/local"):
        try:
            client = Rest(started.start())
            shorten_rules(client, RuleName)
            yield client
        finally:
            started.end()
            remove_members(started)


@pytest.fixture
def on_call(panel):
    with receiving_alerts(panel) as receiving:
        yield receiving


@pytest.fixture
def name(panel):
    """A unique name; clusters whose names begin with it are deleted afterwards."""
    chosen = unique("alert")
    yield chosen
    for row in panel.get("/clusters/")["results"]:
        if row["name"].startswith(chosen):
            path = f"/clusters/{row['name']}/?confirm={row['name']}&snapshot=false"
            panel.run("DELETE", path).require_success()

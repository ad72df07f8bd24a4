"""One real panel with a process host, shared by the scenarios of external clusters."""

import pytest

from tests.scenarios.conftest import driven_panel
from tests.scenarios.panels import unique

KILL_POINTS = (
    *("examine_cluster.before_intent", "examine_cluster.after_intent"),
    *("examine_cluster.after_record", "forget_cluster.after_record"),
)


@pytest.fixture(scope="package")
def kill_switches(tmp_path_factory):
    """Files by failpoint; the worker that reaches one whose file exists is killed."""
    folder = tmp_path_factory.mktemp("failpoints")
    return {point: folder / point for point in KILL_POINTS}


@pytest.fixture(scope="package")
def panel(tmp_path_factory, kill_switches):
    """The panel's REST and command-line client."""
    armed = ";".join(f"{point}=kill@{file}" for point, file in kill_switches.items())
    folder = tmp_path_factory.mktemp("external")
    yield from driven_panel(folder, {"ETCDPANEL_FAILPOINTS": armed})


@pytest.fixture
def name(panel):
    """A unique name; clusters whose names begin with it are deleted afterwards."""
    chosen = unique("external")
    yield chosen
    for row in panel.get("/clusters/")["results"]:
        if row["name"].startswith(chosen):
            panel.succeeded(panel.delete(row["name"]))

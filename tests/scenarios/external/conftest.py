"""One real panel with a process host, shared by the scenarios of external clusters."""

import pytest

from tests.scenarios.conftest import driven_panel
from tests.scenarios.panels import unique


@pytest.fixture(scope="package")
def panel(tmp_path_factory):
    """The panel's REST and command-line client."""
    yield from driven_panel(tmp_path_factory.mktemp("external"), {})


@pytest.fixture
def name(panel):
    """A unique name; clusters whose names begin with it are deleted afterwards."""
    chosen = unique("external")
    yield chosen
    for row in panel.get("/clusters/")["results"]:
        if row["name"].startswith(chosen):
            panel.succeeded(panel.delete(row["name"]))

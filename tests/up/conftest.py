import pytest

from tests.ports import free_port
from tests.up.panels import Panel


@pytest.fixture(scope="module")
def panel(tmp_path_factory):
    """One panel shared by a module's tests, because a start takes seconds."""
    panel = Panel(tmp_path_factory.mktemp("panel") / "var", free_port())
    yield panel
    panel.end()


@pytest.fixture
def stranger(tmp_path):
    """A second panel with its own home."""
    stranger = Panel(tmp_path / "var", free_port())
    yield stranger
    stranger.end()

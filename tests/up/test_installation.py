"""The data folder of a checkout and an installed package."""

from pathlib import Path

import pytest

from etcdpanel import home, installation
from etcdpanel.home import ROOT


@pytest.fixture
def package(monkeypatch):
    """Simulate an installed package instead of a checkout."""
    monkeypatch.delenv("ETCDPANEL_HOME", raising=False)
    monkeypatch.setattr(installation, "IS_PACKAGE", True)
    monkeypatch.setattr(installation.sys, "platform", "linux")
    monkeypatch.setenv("HOME", "/home/ann")


def test_a_checkout_keeps_its_data_beside_the_code(monkeypatch):
    monkeypatch.delenv("ETCDPANEL_HOME")

    assert home.from_environment().path == ROOT / "var"


@pytest.mark.usefixtures("package")
@pytest.mark.parametrize(
    ("platform", "data", "folder"),
    [
        ("linux", "", "/home/ann/.local/share/etcdpanel"),
        ("linux", "/srv/data", "/srv/data/etcdpanel"),
        ("linux", "relative", "/home/ann/.local/share/etcdpanel"),
        ("darwin", "", "/home/ann/Library/Application Support/etcdpanel"),
    ],
)
def test_package_uses_the_user_data_directory(monkeypatch, platform, data, folder):
    monkeypatch.setattr(installation.sys, "platform", platform)
    monkeypatch.setenv("XDG_DATA_HOME", data)

    assert home.from_environment().path == Path(folder)


@pytest.mark.usefixtures("package")
def test_explicit_home_takes_precedence(monkeypatch):
    monkeypatch.setenv("ETCDPANEL_HOME", "/srv/panel")

    assert home.from_environment().path == Path("/srv/panel")

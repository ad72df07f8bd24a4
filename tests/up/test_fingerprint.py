"""What must be equal for the panel to run a local command."""

import os
import sys

import pytest

from etcdpanel.home import Home
from etcdpanel.remote import fingerprint
from etcdpanel.remote.fingerprint import compute_fingerprint

pytestmark = pytest.mark.quick


@pytest.fixture
def home(tmp_path, monkeypatch):
    """A home, with `tmp_path` as the checkout."""
    (tmp_path / "clusters/__pycache__").mkdir(parents=True)
    (tmp_path / "clusters/apps.py").write_text("first")
    monkeypatch.setattr(fingerprint, "ROOT", tmp_path)
    monkeypatch.setenv("DJANGO_SETTINGS_MODULE", "etcdpanel.settings")
    made = Home(tmp_path / "var")
    made.create()
    return made


@pytest.mark.parametrize(
    ("file", "matters"),
    [
        ("clusters/apps.py", True),
        ("clusters/django.mo", True),
        ("var/secret_key", True),
        ("var/secret_key.previous", True),
        ("var/run/broker_url", True),
        ("clusters/__pycache__/apps.pyc", False),
        ("clusters/.apps.py.swp", False),
    ],
)
def test_code_and_the_settings_in_the_home_matter(home, tmp_path, file, matters):
    before = compute_fingerprint(home)

    (tmp_path / file).write_text("edited")

    assert (compute_fingerprint(home) != before) == matters


@pytest.mark.parametrize(
    ("name", "matters"),
    [
        ("ETCDPANEL_DATABASE_URL", True),
        ("PGDATABASE", True),
        ("DJANGO_COLORS", True),
        ("ETCDPANEL_ADMIN_PASSWORD", False),
        ("ETCDPANEL_TOKEN", False),
        ("LANG", False),
        ("PATH", False),
    ],
)
def test_only_variables_that_change_a_command_matter(home, monkeypatch, name, matters):
    before = compute_fingerprint(home)

    monkeypatch.setenv(name, "other")

    assert (compute_fingerprint(home) != before) == matters


def test_secret_file_counts_by_its_content(home, tmp_path, monkeypatch):
    monkeypatch.setenv("ETCDPANEL_SECRET_KEY_FILE", str(tmp_path / "key"))
    (tmp_path / "key").write_text("first")
    before = compute_fingerprint(home)

    (tmp_path / "key").write_text("second")

    assert compute_fingerprint(home) not in {before, ""}


def test_secret_in_a_pipe_is_left_for_the_command(home, tmp_path, monkeypatch):
    os.mkfifo(tmp_path / "pipe")
    monkeypatch.setenv("ETCDPANEL_SECRET_KEY_FILE", str(tmp_path / "pipe"))

    assert compute_fingerprint(home) == ""


@pytest.mark.parametrize(
    ("name", "value", "matters"),
    [
        ("ETCDPANEL_DATABASE_URL", "sqlite:///panel.sqlite3", True),
        ("ETCDPANEL_ETCD_DIRS", "/opt/etcd:bin", True),
        ("ETCDPANEL_ETCD_DIRS", "/opt/etcd:", False),
    ],
)
def test_relative_path_depends_on_the_folder(home, monkeypatch, name, value, matters):
    monkeypatch.setenv(name, value)
    before = compute_fingerprint(home)

    monkeypatch.chdir(home.path)

    assert (compute_fingerprint(home) != before) == matters


def test_python_environment_matters(home, tmp_path, monkeypatch):
    before = compute_fingerprint(home)

    monkeypatch.setattr(sys, "prefix", str(tmp_path))

    assert compute_fingerprint(home) != before


def test_another_settings_module_has_no_fingerprint(home, monkeypatch):
    monkeypatch.setenv("DJANGO_SETTINGS_MODULE", "tests.settings")

    assert compute_fingerprint(home) == ""

"""Printed command lines run in a new shell, in any folder, against the right home."""

import shlex
import shutil
import subprocess

import pytest

from clusters.core.printed_commands import has_commands
from etcdpanel import installation, invocation
from etcdpanel.help_page import OWN_COMMANDS
from etcdpanel.home import Home


@pytest.fixture
def home(tmp_path, monkeypatch):
    home = Home(tmp_path / "ann's home")
    monkeypatch.setenv("ETCDPANEL_HOME", str(home.path))
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.delenv("ETCDPANEL_COMMAND")
    monkeypatch.delenv("ETCDPANEL_DATABASE_URL", raising=False)
    return home


def run_in_new_shell(line, folder):
    return subprocess.run(
        ["/bin/sh", "-c", line],
        env={"PATH": "/nonexistent"},
        cwd=folder,
        capture_output=True,
        text=True,
        check=False,
    )


@pytest.mark.parametrize("has_run", [True, False])
def test_a_line_reaches_its_home_from_another_folder(home, tmp_path, has_run):
    if has_run:
        invocation.write_script(home)
    done = run_in_new_shell(invocation.format_invocation("help"), tmp_path)
    assert f"Home of this panel: {home.path}\n" in done.stdout
    assert (f"{shlex.quote(str(home.script))} cluster " in done.stdout) == has_run


def test_the_script_has_the_settings_but_no_secret(home, tmp_path, monkeypatch):
    monkeypatch.setenv("ETCDPANEL_PORT", "8123")
    monkeypatch.setenv("ETCDPANEL_ETCD_DIRS", "etcd")
    monkeypatch.setenv("ETCDPANEL_ETCD_RELEASES", "https://ann:hidden@example.org")
    for name in ("ADMIN_PASSWORD", "OIDC_CLIENT_SECRET", "TOKEN", "DATABASE_URL"):
        monkeypatch.setenv(f"ETCDPANEL_{name}", "hidden")
    invocation.write_script(home)
    script = home.script.read_text()
    assert "hidden" not in script
    assert "ETCDPANEL_PORT=8123" in script
    assert str(installation.ROOT / "etcd") in script
    done = run_in_new_shell(invocation.format_invocation("help"), tmp_path)
    assert done.returncode != 0
    assert "ETCDPANEL_DATABASE_URL: set it as for the panel" in done.stderr


def test_the_script_of_a_copy_leaves_the_original_alone(home, tmp_path):
    invocation.write_script(home)
    shutil.copytree(home.path, tmp_path / "copy")
    done = run_in_new_shell("copy/bin/etcdpanel stop", tmp_path)
    assert (done.returncode, done.stdout) == (1, "")
    assert "moved or copied" in done.stderr


def test_only_a_link_to_the_script_makes_a_checkout_plain(home, tmp_path):
    invocation.write_script(home)
    on_path = tmp_path / "etcdpanel"
    on_path.touch(mode=0o755)
    assert invocation.find_program() == shlex.quote(str(home.script))
    on_path.unlink()
    on_path.symlink_to(home.script)
    assert invocation.find_program() == "etcdpanel"
    assert run_in_new_shell("./etcdpanel help", tmp_path).returncode == 0


@pytest.mark.parametrize("is_on_path", [True, False])
def test_a_package_on_the_path_is_plain(home, tmp_path, monkeypatch, is_on_path):
    monkeypatch.setattr(installation, "IS_PACKAGE", True)
    if is_on_path:
        (tmp_path / "etcdpanel").touch(mode=0o755)
    invocation.write_script(home)
    assert (invocation.format_invocation("stop") == "etcdpanel stop") == is_on_path
    assert home.script.exists() != is_on_path


def test_every_command_is_recognized_in_a_text():
    assert [
        name for name in OWN_COMMANDS if not has_commands(f"etcdpanel {name}")
    ] == []

"""The build of `make etcd` and the demo, with a script in place of Go."""

import os
import re
import shutil

import pytest

from etcdpanel.home import Home
from etcdpanel.up import etcd_build
from etcdpanel.up.console import LaunchError

WORKING_GO = """
case "$1 $2" in
  "list -m") ;;
  "list -deps") printf 'go: downloading example.org/raft v3\\nraft\\nserver\\n' ;;
  *) while [ "$1" != -o ]; do shift; done; echo raft
     printf '#!/bin/sh\\n' >"$2/server"; chmod +x "$2/server" ;;
esac
"""
FAILING_GO = '[ "$1" = list ] || { echo "no space left"; exit 1; }'


@pytest.fixture
def home(tmp_path):
    (tmp_path / "my home").mkdir()
    return Home(tmp_path / "my home")


@pytest.fixture
def install_go(tmp_path, monkeypatch):
    """Leave only the script on the PATH, and allow the demo to build."""
    folder = tmp_path / "bin"
    folder.mkdir()
    (folder / "chmod").symlink_to(shutil.which("chmod"))
    monkeypatch.setenv("PATH", str(folder))
    monkeypatch.delenv("ETCDPANEL_BUILD_ETCD")

    def install(script):
        (folder / "go").write_text(f"#!/bin/sh\n{script}\n")
        (folder / "go").chmod(0o755)

    return install


def test_the_demo_builds_once_and_shows_the_progress(home, install_go, capsys):
    install_go(WORKING_GO)
    assert etcd_build.build_once(home)
    output = capsys.readouterr().out
    assert "downloading example.org/raft" in output
    assert "10/20  compiling" in output
    assert (home.path / "releases" / etcd_build.VERSION / ".keep").exists()
    install_go("exit 1")
    assert etcd_build.build_once(home)


def test_only_make_etcd_repeats_a_failed_build(home, install_go, capsys):
    install_go(FAILING_GO)
    assert not etcd_build.build_once(home)
    assert "no space left" in capsys.readouterr().out
    assert list((home.path / "releases").iterdir()) == []
    install_go(WORKING_GO)
    assert not etcd_build.build_once(home)
    assert "failed before" in capsys.readouterr().out
    etcd_build.build(home)
    assert etcd_build.build_once(home)


def test_the_demo_builds_as_soon_as_go_is_installed(home, install_go):
    assert not etcd_build.build_once(home)
    install_go(WORKING_GO)
    assert etcd_build.build_once(home)


@pytest.mark.parametrize("has_old_go", [False, True])
def test_the_build_names_the_go_that_it_needs(home, install_go, has_old_go):
    if has_old_go:
        install_go("exit 1")
    needs = rf"etcd {re.escape(etcd_build.VERSION)} needs Go 1\.\d+"
    with pytest.raises(LaunchError, match=needs):
        etcd_build.build(home)
    assert list(home.path.iterdir()) == []


@pytest.mark.usefixtures("install_go")
def test_a_downloaded_release_is_kept_instead_of_being_built(home):
    folder = home.path / "releases" / etcd_build.VERSION
    folder.mkdir(parents=True)
    (folder / "etcd").write_text("#!/bin/sh\n")
    (folder / "etcd").chmod(0o755)
    etcd_build.build(home)
    assert (folder / ".keep").exists()


def test_no_test_starts_the_build(home):
    assert os.environ["ETCDPANEL_BUILD_ETCD"] == "False"
    assert not etcd_build.build_once(home)
    assert list(home.path.iterdir()) == []

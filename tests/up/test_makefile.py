import shutil
import subprocess

import pytest

from etcdpanel.home import ROOT

TOOLS = ("make", "awk", "sh", "uname", "touch", "mkdir")


@pytest.fixture
def bare(tmp_path):
    """Return a folder with the Makefile and a PATH that has no Python."""
    path = tmp_path / "bin"
    path.mkdir()
    for tool in TOOLS:
        (path / tool).symlink_to(shutil.which(tool))
    for name in ("Makefile", "requirements.txt"):
        shutil.copy(ROOT / name, tmp_path)
    return tmp_path


def make(bare, *arguments):
    return subprocess.run(
        ["make", *arguments],
        env={"PATH": str(bare / "bin")},
        cwd=bare,
        capture_output=True,
        text=True,
        check=False,
    )


def program(bare, name, script):
    (bare / "bin" / name).write_text(f"#!/bin/sh\n{script}\n")
    (bare / "bin" / name).chmod(0o755)


def test_make_without_a_target_lists_the_targets(bare):
    done = make(bare)

    for target in ("run", "demo", "stop", "demo-clean", "test", "check", "bench"):
        assert f"  make {target} " in done.stdout


def test_missing_python_prints_the_install_command(bare):
    program(bare, "apt-get", "exit 0")

    done = make(bare, "run")

    assert done.returncode != 0
    assert "needs Python 3.15 or newer" in done.stdout
    assert done.stdout.splitlines()[-1].startswith("  uv ")


def test_python_without_venv_gets_its_own_message(bare):
    program(bare, "apt-get", "exit 0")
    program(bare, "python3.15", 'case "$2" in *ensurepip*) exit 1;; *) exit 0;; esac')

    done = make(bare, "run")

    assert "python3.15 cannot make a virtual environment" in done.stdout
    assert "sudo apt-get install python3.15-venv" in done.stdout


def test_an_environment_of_an_older_python_is_replaced(bare):
    (bare / ".venv/bin").mkdir(parents=True)
    program(bare, "../.venv/bin/python", "exit 1")
    (bare / ".venv/.installed-requirements").touch()
    program(bare, "python3.15", '[ "$1" = -m ] && echo "python3.15 $*"; exit 0')

    assert "python3.15 -m venv --clear .venv" in make(bare, "run").stdout


def test_apt_is_not_told_to_install_the_python_that_is_too_old(bare):
    program(bare, "apt-get", "exit 0")
    program(bare, "python3", "exit 1")

    advice = make(bare, "run").stdout.splitlines()[-1]

    assert advice.startswith("  uv ")


def test_older_python_is_skipped(bare):
    program(bare, "python3.15", "exit 1")
    program(bare, "python3", '[ "$1" = -m ] && echo "python3 $*"; exit 0')

    done = make(bare, "run")

    assert "python3 -m venv --clear .venv" in done.stdout


def test_uv_is_used_if_installed(bare):
    program(bare, "uv", 'echo "uv $1 $2"; [ "$1" = pip ] && exit 9; exit 0')

    done = make(bare, "run")

    assert "uv venv --quiet" in done.stdout
    assert "uv pip install" in done.stdout
    assert done.returncode != 0
    assert not (bare / ".venv/.installed-requirements").exists()


def test_etcd_runs_the_build_that_the_demo_uses(bare):
    (bare / ".venv/bin").mkdir(parents=True)
    program(bare, "../.venv/bin/python", 'echo "python $*"')
    (bare / ".venv/.installed-requirements").touch()

    assert make(bare, "etcd").stdout == "python -m etcdpanel.up.etcd_build\n"

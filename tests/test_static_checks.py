"""The checks of `make check` pass; tests/test_types.py has the slow one."""

import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.quick

ROOT = Path(__file__).resolve().parent.parent
BIN = Path(sys.executable).parent
CHECKS = {
    "lint": [BIN / "ruff", "check", "."],
    "format": [BIN / "ruff", "format", "--check", "."],
    "imports": [BIN / "lint-imports", "--no-logo", "--no-cache"],
    "templates": [BIN / "djlint", "--quiet", "--lint", "templates"],
    "migrations": [
        *(sys.executable, "manage.py", "makemigrations"),
        *("--check", "--dry-run"),
    ],
}


def assert_succeeds(command):
    done = subprocess.run(
        command, cwd=ROOT, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize("gate", CHECKS)
def test_static_check_passes(gate):
    assert_succeeds(CHECKS[gate])

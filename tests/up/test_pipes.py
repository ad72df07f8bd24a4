"""Commands whose output goes to a closed pipe, as with `| head`."""

import os
import subprocess
import sys

import pytest

from etcdpanel.home import ROOT


@pytest.fixture
def unread(tmp_path):
    """Return a function that runs a command into a closed pipe: (exit code, stderr)."""
    reader, writer = os.pipe()
    os.close(reader)

    def run(*arguments, **environment):
        done = subprocess.run(
            [sys.executable, *arguments],
            env={**os.environ, "ETCDPANEL_HOME": str(tmp_path), **environment},
            cwd=ROOT,
            stdout=writer,
            stderr=subprocess.PIPE,
            text=True,
            check=False,
        )
        return done.returncode, done.stderr

    yield run
    os.close(writer)


@pytest.mark.parametrize("unbuffered", ["", "1"])
def test_command_succeeds_quietly_with_a_closed_pipe(unread, unbuffered):
    how = {"PYTHONUNBUFFERED": unbuffered}
    assert unread("manage.py", "migrate", **how) == (0, "")
    assert unread("manage.py", "list_stores", **how) == (0, "")
    assert unread("-m", "etcdpanel.up", "stop", **how) == (0, "")

"""A place that breaks when a file is there breaks once, whoever passes it."""

import os
import signal
import subprocess
import sys

import pytest

from clusters.engine import failpoints

PLACE = "create_volume.before_call"


@pytest.fixture
def file(tmp_path, monkeypatch):
    file = tmp_path / "now"
    monkeypatch.setitem(failpoints._ARMED, PLACE, f"raise@{file}")
    return file


def passes():
    try:
        failpoints.trigger_failpoint("create_volume", "before_call")
    except failpoints.InjectedError:
        return False
    return True


def test_nothing_breaks_while_the_file_is_not_there(file):
    assert passes()


def test_each_time_that_the_file_comes_it_breaks_once(file):
    for _ in range(2):
        file.touch()
        assert [passes(), passes()] == [False, True]


def test_without_a_file_it_breaks_once_in_a_process(monkeypatch):
    monkeypatch.setitem(failpoints._ARMED, PLACE, "raise")
    assert [passes(), passes()] == [False, True]
    assert PLACE not in failpoints._ARMED


@pytest.mark.parametrize(
    ("mode", "ends"), [("kill", 0), ("kill:group", -signal.SIGKILL)]
)
def test_it_kills_one_process_or_all_of_its_group(mode, ends):
    """A parent that waits for its child, as a worker for one of its pool."""
    lines = (
        "import os, sys",
        "from clusters.engine import failpoints",
        "child = os.fork()",
        "child or failpoints.reach('create_volume', 'before_call')",
        "sys.exit(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) != -9)",
    )
    parent = subprocess.run(
        [sys.executable, "-c", "\n".join(lines)],
        env={**os.environ, "ETCDPANEL_FAILPOINTS": f"{PLACE}={mode}"},
        start_new_session=True,
        timeout=60,
        check=False,
    )
    assert parent.returncode == ends

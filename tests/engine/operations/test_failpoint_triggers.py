"""A failpoint fires once per process, or once each time its trigger file appears."""

import os
import signal
import subprocess
import sys

import pytest

from clusters.engine import failpoints

FAILPOINT = "create_volume.before_call"


@pytest.fixture
def file(tmp_path, monkeypatch):
    file = tmp_path / "now"
    monkeypatch.setitem(failpoints._ARMED, FAILPOINT, f"raise@{file}")
    return file


def passes():
    try:
        failpoints.trigger_failpoint("create_volume", "before_call")
    except failpoints.InjectedError:
        return False
    return True


def test_failpoint_does_not_fire_without_its_file(file):
    assert passes()


def test_failpoint_fires_once_each_time_the_file_appears(file):
    for _ in range(2):
        file.touch()
        assert [passes(), passes()] == [False, True]


def test_failpoint_without_a_trigger_file_fires_once(monkeypatch):
    monkeypatch.setitem(failpoints._ARMED, FAILPOINT, "raise")
    assert [passes(), passes()] == [False, True]
    assert FAILPOINT not in failpoints._ARMED


@pytest.mark.parametrize(
    ("mode", "ends"), [("kill", 0), ("kill:group", -signal.SIGKILL)]
)
def test_kill_mode_kills_the_process_or_its_group(mode, ends):
    """The parent waits for its child, as a worker does for a pool process."""
    lines = (
        "import os, sys",
        "from clusters.engine import failpoints",
        "child = os.fork()",
        "child or failpoints.trigger_failpoint('create_volume', 'before_call')",
        "sys.exit(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) != -9)",
    )
    parent = subprocess.run(
        [sys.executable, "-c", "\n".join(lines)],
        env={**os.environ, "ETCDPANEL_FAILPOINTS": f"{FAILPOINT}={mode}"},
        start_new_session=True,
        timeout=60,
        check=False,
    )
    assert parent.returncode == ends
